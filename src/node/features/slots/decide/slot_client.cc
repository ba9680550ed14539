#include "node/features/slots/decide/slot_client.h"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>

#include "base/coverage.h"
#include "base/endian.h"

namespace brigade::node {
namespace {

// In the sequence of an id: the admission took no slot, because of `shadow` or `exempt`.
constexpr std::uint64_t kShadowSlot = ReservationId::kSlot >> 1U;
// The same, but its cost is counted as use, and so it is settled at the owner.
constexpr std::uint64_t kCountedSlot = kShadowSlot >> 1U;
constexpr std::uint64_t kShardBits = 0xffff'ffff;

// A client waits longer than an election takes. The settlement goes on without it.
constexpr Duration kSlotClientPatience = base::seconds(3);
constexpr Duration kSlotSettlementLasts = base::seconds(60);
constexpr Duration kSlotSettleAgain = base::milliseconds(200);
constexpr Duration kSlotFirstPause = base::milliseconds(10);
constexpr Duration kSlotClientPause = base::milliseconds(80);
constexpr Duration kSlotLongestPause = base::seconds(1);

KeyHash hash_of_numbers(std::initializer_list<std::uint64_t> numbers, std::string_view text = {}) {
  std::string bytes;
  for (const std::uint64_t number : numbers) {
    base::append_le(bytes, number);
  }
  return base::hash_key(bytes.append(text), 0);
}

// Only who knows the secret, and is the same user, can compute it.
KeyHash slot_of(const ReservationId& id) {
  return nodes_id(hash_of_numbers({id.node, id.boot, id.sequence, id.secret, id.user}));
}

// `key` is the hash of the limit and the key or tenant.
KeyHash name_of_slot(const KeyHash& key, std::uint64_t user, std::string_view name) {
  return hash_of_numbers({key.high, key.low, user}, name);
}

}  // namespace

SlotClient::SlotClient(const NodeContext& node, LocalLimits& limits,
                       ReservationClient& reservations, std::function<bool()> is_last_process)
    : node_(node),
      limits_(limits),
      reservations_(reservations),
      is_last_process_(std::move(is_last_process)),
      held_(node.config, node.started) {}

// ---- acquires ----

void SlotClient::prepare(PendingDecision& pending, const bucket::LimitSpec& spec,
                         const AcquireRequest& request, Instant now) {
  DecisionRequest& ask = pending.request;
  const KeyHash key = ask.ledger.key;
  if (spec.has_tenants()) {
    ask.ledger.key = KeySpace::whole(base::HashedName(spec.name));
    ask.shard = ShardMap::home_of(spec.name, node_.config.shards);
    ask.slot.tenant = key.high;
  }
  if (request.charge) {
    return;  // its work is over, so it needs no slot
  }
  ask.slot.wanted = true;
  ask.slot.boot = held_.boot();
  if (request.peek) {
    return;
  }
  ask.reserve = true;
  marked_.insert(ask.shard);
  pending.slot = {.node = node_.config.id.value(),
                  .boot = node_.config.boot.low,
                  .sequence = ReservationId::kSlot | ask.shard.value(),
                  .secret = reservations_.new_secret(),
                  .user = request.user};
  ask.id = slot_of(pending.slot);
  if (!request.slot_name.empty()) {
    ask.slot.name = name_of_slot(key, request.user, request.slot_name);
  }
  const auto patience = pressure_.patience(ask.ledger.key, now.slow);
  if (patience && pending.wait_until <= now.slow) {
    // A grant may wait for a commit, which a refusal does not.
    pending.deadline =
        std::min(pending.deadline, now.slow + *patience + 3 * limits_.peers().farthest());
    pending.state = PendingDecision::State::kPresumingFull;
  }
}

void SlotClient::prepare_counted(PendingDecision& pending) {
  pending.slot.sequence |= kCountedSlot;
  pending.request.id = slot_of(pending.slot);
}

bool SlotClient::heard(PendingDecision& pending, const DecisionReply& reply, Instant now) {
  const DecisionRequest& request = pending.request;
  if (request.peek) {
    return true;
  }
  if (reply.verdict == Verdict::kRefused && reply.slots.allowed > 0 &&
      pending.wait_until <= pending.begun) {
    pressure_.refused(request.ledger.key, now.slow - pending.begun, now.slow);
  }
  if (reply.verdict != Verdict::kAdmitted) {
    return true;
  }
  if (reply.slots.allowed == 0) {
    COVERED("a limit has lost its slots, and a request gets a plain reservation");
    pending.slot = {};
    return true;
  }
  pressure_.granted(request.ledger.key);
  return reply.exempt || held_.add(request, reply.slots, now.slow);
}

ReservationId SlotClient::id_for(const PendingDecision& pending, const Decision& decision) {
  ReservationId id = pending.slot;
  const bool is_free = decision.source == Source::kShadow || decision.exempt;
  id.sequence |= is_free && !pending.is(PendingDecision::State::kCounted) ? kShadowSlot : 0;
  return id;
}

// ---- settlements ----

std::optional<SettleVerdict> SlotClient::address(const SettleRequest& request,
                                                 SlotSettleRequest& out) {
  const ReservationId& id = request.id;
  if (id.is_slot()) {
    if ((id.sequence & (request.renews ? kShadowSlot | kCountedSlot : kShadowSlot)) != 0) {
      return SettleVerdict::kSettled;
    }
    if ((id.sequence & kShardBits) >= node_.config.shards) {
      return SettleVerdict::kUnknown;
    }
    // Where no limit ever had slots, the leader may run a program that knows none. But this node
    // may also have just started.
    if (!limits_.has_seen_slots()) {
      return request.renews ? SettleVerdict::kNoWay : SettleVerdict::kUnknown;
    }
    out.shard = ShardId(static_cast<std::uint32_t>(id.sequence & kShardBits));
    out.id = slot_of(id);
    return std::nullopt;
  }
  const ServedLimit* const served = limits_.find(request.limit);
  if (served == nullptr) {
    const bool starting = limits_.refusal(nullptr, {.limit = request.limit}) == Verdict::kNoRights;
    return starting ? SettleVerdict::kNoWay : SettleVerdict::kUnknown;
  }
  const bucket::LimitSpec& spec = served->config.spec;
  if (!spec.has_slots() || request.slot_name.empty()) {
    return SettleVerdict::kUnknown;
  }
  const KeyHash key = served->keys.hash(request.key);
  out.shard = served->keys.home(spec.per_key ? key : KeyHash{}, node_.config.shards);
  out.id = name_of_slot(key, id.user, request.slot_name);
  out.named = true;
  return std::nullopt;
}

std::optional<SettleReply> SlotClient::settle(const SettleRequest& request, Ticket ticket,
                                              Instant now) {
  if (request.actual && *request.actual < Tokens{}) {
    return SettleReply{.verdict = SettleVerdict::kBadRequest};
  }
  Settlement settlement{.act = !request.renews         ? Act::kSettle
                               : is_orphan(request.id) ? Act::kRenewOrphan
                                                       : Act::kRenew,
                        .request = {.all_used = !request.actual,
                                    .actual = request.actual.value_or(Tokens{}),
                                    .outcome = request.outcome},
                        .client = ticket};
  if (const auto verdict = address(request, settlement.request)) {
    // An admission that took no slot has none to lose.
    return SettleReply{.verdict = *verdict,
                       .hold = request.renews ? bucket::kHoldMax : Duration::zero()};
  }
  if (counts_.is_full(settlement.request.shard)) {
    return SettleReply{.verdict = SettleVerdict::kNoWay};
  }
  settlement.held = request.renews ? std::nullopt : held_.erase(settlement.request.id);
  if (settlement.held) {
    marked_.insert(settlement.request.shard);
  }
  // Nobody would confirm it, and waiting would hold up the client's other requests.
  const auto holder = node_.members.peers().find(NodeId(request.id.node));
  const bool is_in_vain = settlement.act == Act::kRenew && holder != node_.members.peers().end() &&
                          !holder->second.live;
  settlement.client = is_in_vain ? 0 : ticket;
  begin(std::move(settlement), now);
  return is_in_vain ? std::optional(SettleReply{.verdict = SettleVerdict::kNoWay}) : std::nullopt;
}

bool SlotClient::is_orphan(const ReservationId& id) const {
  const auto holder = node_.members.peers().find(NodeId(id.node));
  return holder == node_.members.peers().end() ? id.node != node_.config.id.value()
                                               : holder->second.guest && !holder->second.live;
}

void SlotClient::begin(Settlement settlement, Instant now) {
  const Ticket ticket = settlement.request.ticket = node_.outbox.new_ticket();
  settlement.begun = now.slow;
  settlement.pause = kSlotFirstPause;
  node_.outbox.backpressure().enter(now.slow);
  counts_.add(settlement.request.shard);
  ask(settlements_.emplace(ticket, std::move(settlement)).first->second, now);
}

// Protocol S13. Each shard first hears of the slots that have ended.
void SlotClient::trim_marks(Instant now) {
  for (const ShardId shard : std::exchange(marked_, {})) {
    if (counts_.of(shard) + reservations_.settling(shard) > 0) {
      marked_.insert(shard);
    } else if (!limits_.is_leaderless(shard)) {
      begin({.act = Act::kTrimMarks, .request = {.shard = shard}}, now);
    }
  }
}

void SlotClient::ask(Settlement& settlement, Instant now) {
  const Duration longest = settlement.client != 0 ? kSlotClientPause : kSlotLongestPause;
  due_.set(settlement.request.ticket,
           now.slow + kSlotSettleAgain + settlement.pause - kSlotFirstPause);
  settlement.pause = std::min(2 * settlement.pause, longest);
  const SlotSettleRequest& request = settlement.request;
  if (settlement.act == Act::kTrimMarks) {
    node_.outbox.send_to_leader(
        request.shard,
        LastMarksRequest{.shard = request.shard, .ticket = request.ticket, .boot = held_.boot()});
  } else if (settlement.act != Act::kSettle) {
    node_.outbox.send_to_leader(
        request.shard,
        SlotRenewRequest{.shard = request.shard,
                         .ticket = request.ticket,
                         .id = request.id,
                         .disowns = settlement.act == Act::kRenewOrphan,
                         .cost = request.all_used ? std::nullopt : std::optional(request.actual)});
  } else {
    node_.outbox.send_to_leader(request.shard, request);
  }
}

void SlotClient::on(NodeId from, const SlotSettleReply& reply, Instant now) {
  const auto found = settlements_.find(reply.ticket);
  if (found == settlements_.end()) {
    return;
  }
  if (reply.elsewhere || reply.unknown) {
    if (reply.leader != from) {  // else it leads, and is not ready yet
      node_.outbox.leaders().redirected(found->second.request.shard, from, reply.leader);
    }
    due_.set(reply.ticket, now.slow + found->second.pause);
    return;
  }
  node_.outbox.backpressure().leave(found->second.begun, now.slow);
  due_.erase(reply.ticket);
  counts_.remove(found->second.request.shard);
  finish(settlements_.extract(found).mapped(), reply, now);
}

void SlotClient::finish(const Settlement& settlement, const SlotSettleReply& reply, Instant now) {
  SettleReply told = reply.reply;
  // A new leader has not heard of the slot yet, or its limit was deleted meanwhile.
  const bool forgotten = settlement.held && told.verdict == SettleVerdict::kUnknown;
  const LedgerId& ledger = forgotten ? settlement.held->ledger : reply.ledger;
  ServedLimit* const served = limits_.find(ledger.limit);
  if (forgotten) {
    told.verdict = SettleVerdict::kSettled;
    if (served != nullptr && served->config.spec.has_tokens() &&
        served->config.spec.per_key != KeySpace::is_whole(ledger.key)) {
      told.overdraft = std::max(Tokens{}, settlement.request.actual - settlement.held->slot.cost);
    }
  }
  if (served != nullptr) {
    served->admitted -= std::min(served->admitted, told.refunded);
  }
  if (served != nullptr && told.overdraft > Tokens{} &&
      needs_charge(reply.excess, served->config.spec.takes_excess())) {
    charge_({.request = {.shard = settlement.request.shard,
                         .ledger = ledger,
                         .key_text = reply.key_text},
             .client = {.node = node_.config.id, .ticket = settlement.client},
             .reply = told},
            now);
  } else if (settlement.client != 0) {
    node_.outbox.answer(SettleAnswer{.ticket = settlement.client, .reply = told});
  }
}

// ---- messages and turns ----

void SlotClient::on(NodeId from, const SlotsQuery& query, Instant now) {
  if (query.shard.value() < node_.config.shards) {
    node_.outbox.send(from, held_.report(query, now.slow));
  }
}

void SlotClient::on(const SlotsEnded& ended) {
  for (const KeyHash& id : ended.ids) {
    held_.erase(id);
  }
}

void SlotClient::on(const SlotRenewed& renewed, Instant now) {
  const HeldSlots::Renewal result = held_.renew(renewed, now.slow);
  if (result != HeldSlots::Renewal::kOutdated) {
    const SettleReply listed{.verdict = SettleVerdict::kSettled, .hold = renewed.hold};
    node_.outbox.send(
        renewed.asked_by,
        SlotSettleReply{.ticket = renewed.ticket,
                        .reply = result == HeldSlots::Renewal::kListed ? listed : SettleReply()});
  }
}

void SlotClient::run(Instant now) {
  held_.expire(now.slow);
  while (const auto ticket = due_.pop(now.slow)) {
    Settlement& settlement = settlements_.at(*ticket);
    const Duration lasted = now.slow - settlement.begun;
    if (settlement.client != 0 && lasted >= kSlotClientPatience) {
      COVERED("nobody answered the settlement of a slot in time");
      node_.outbox.answer(SettleAnswer{.ticket = std::exchange(settlement.client, 0),
                                       .reply = {.verdict = SettleVerdict::kNoWay}});
    }
    if (lasted < (settlement.act == Act::kSettle ? kSlotSettlementLasts : kSlotClientPatience)) {
      ask(settlement, now);
    } else {
      counts_.remove(settlement.request.shard);
      settlements_.erase(*ticket);
    }
  }
  if (limits_.draining() && is_last_process_()) {
    trim_marks(now);
  }
}

}  // namespace brigade::node
