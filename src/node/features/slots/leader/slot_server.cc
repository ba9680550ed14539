#include "node/features/slots/leader/slot_server.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"

namespace brigade::node {
namespace {

// Marks that Raft refused are proposed again after this long.
constexpr Duration kMarkAgain = base::milliseconds(10);
// Unknown slots end by shard time, which only entries advance. A crash loses this much of it.
constexpr Duration kStampUnknownEvery = base::seconds(1);

SlotOwner& taken_over(SlotOwner& owner, const Handover* handover, Instant now) {
  owner.take_over(handover, now.slow);
  return owner;
}

}  // namespace

SlotServer::SlotServer(const LeaderContext& context, OwnedBuckets& buckets,
                       const Handover* handover, Instant now)
    : context_(context),
      buckets_(buckets),
      term_(context.core.term().value()),
      owner_(context.store, context.totals.slots, context.rules.drift, context.rules.bug),
      recovery_(taken_over(owner_, handover, now), context.shard, term_, context.rules.bug) {}

// ---- requests ----

bool SlotServer::repeats_grant(const DecisionRequest& asked, Instant now) {
  const SlotPool* const pool = owner_.pool_with(asked.id);
  if (pool != nullptr && pool->slots().at(asked.id).granted()) {
    COVERED("a request that is repeated gets the same slot");
    send_grant(*pool, pool->slots().at(asked.id), asked.ticket, now);
  }
  return pool != nullptr;
}

std::optional<DecisionReply> SlotServer::decide(const OwnerRequest& request, bool has_memory,
                                                Instant now) {
  const DecisionRequest& asked = request.asked;
  const bucket::LimitSpec& spec = *request.spec();
  if (!has_memory) {
    const Duration wait = spec.has_only_slots() ? Duration::zero()
                                                : buckets_.ahead().room_waits(now).of(
                                                      spec, spec.name, asked.ledger.key);
    return refusal(asked, {.verdict = Verdict::kTooManyKeys, .retry_after = wait}, now);
  }
  if (ended_.contains(asked.id)) {
    COVERED("a late copy of a request takes no slot");
    return refusal(asked, {.verdict = Verdict::kRefused, .is_late = true}, now);
  }
  SlotPool* const pool = owner_.pool_for(asked.ledger, now.slow, asked.key_text);
  if (pool == nullptr || !owner_.has_room_for_slot(*pool)) {
    return refusal(asked, {.verdict = Verdict::kTooManyKeys}, now);
  }
  if (!spec.blocked() && !pool->admits(spec.reserved(asked.priority), asked.slot.tenant)) {
    if (!request.peeks() || request.screening.held_back) {
      pool->count_request(false, now.slow);
    }
    return refusal(asked, {.verdict = Verdict::kRefused}, now);
  }
  return spec.has_only_slots()
             ? DecisionReply{.ticket = asked.ticket, .verdict = Verdict::kAdmitted}
             : buckets_.decide(request, now);
}

void SlotServer::answer(const OwnerRequest& request, DecisionReply reply, Instant now) {
  const DecisionRequest& asked = request.asked;
  if (reply.verdict != Verdict::kAdmitted || asked.peek) {
    return send(request.from, std::move(reply), pool_of(asked.ledger.key), now);
  }
  SlotPool& pool = *owner_.pool_for(asked.ledger, now.slow, asked.key_text);
  pool.count_request(true, now.slow);
  if (asked.slot.wait > Duration::zero()) {
    buckets_.note_charge(reply, asked.attempt, now);  // also if it took no tokens
  }
  const Slot& slot = owner_.take(pool,
                                 {.id = asked.id,
                                  .name = asked.slot.name,
                                  .holder = {.node = request.from, .boot = asked.slot.boot},
                                  .tenant = asked.slot.tenant,
                                  .cost = asked.cost,
                                  .ticket = asked.ticket,
                                  .remaining = reply.remaining},
                                 now.slow);
  if (slot.granted()) {
    send_grant(pool, slot, asked.ticket, now);
  }
}

DecisionReply SlotServer::refusal(const DecisionRequest& request, DecisionReply reply,
                                  Instant now) {
  const LedgerId& ledger = request.ledger;
  const SlotPool* const pool = pool_of(ledger.key);
  reply.ticket = request.ticket;
  reply.reason = reply.verdict == Verdict::kRefused ? Reason::kNoSlot : Reason::kNone;
  reply.again = buckets_.quotas().has_billed(request);
  const bucket::LimitSpec* spec = owner_.spec_of(ledger, request.key_text);
  reply.retry_after = std::max(reply.retry_after,
                               pool != nullptr && spec != nullptr
                                   ? pool->retry_after(spec->reserved(request.priority), now.slow)
                                   : base::milliseconds(1));
  if (spec != nullptr && !spec->has_only_slots()) {
    reply.remaining = buckets_.level(ledger, now, request.key_text);
    reply.window_left = buckets_.quotas().window_left(ledger, now);
    reply.own = {.rate = spec->rate, .size = spec->burst};
  }
  return reply;
}

void SlotServer::send_grant(const SlotPool& pool, const Slot& slot, Ticket ticket, Instant now,
                            bool awaited_mark) {
  DecisionReply reply{.ticket = ticket,
                      .verdict = Verdict::kAdmitted,
                      .remaining = slot.remaining,
                      .logged = awaited_mark};
  const bucket::LimitSpec* spec =
      slot.ticket == 0 ? owner_.spec_of(pool.ledger(), pool.key_text()) : nullptr;
  if (spec != nullptr && !spec->has_only_slots()) {  // a Handover does not say what was left
    reply.remaining = buckets_.level(pool.ledger(), now, pool.key_text());
  }
  reply.slots.hold = std::max(Duration::zero(), slot.ends - now.slow);
  reply.window_left = buckets_.quotas().window_left(pool.ledger(), now);
  send(slot.holder.node, std::move(reply), &pool, now);
}

void SlotServer::describe(const SlotPool& pool, DecisionReply& reply) const {
  reply.slots.allowed = std::max(1U, pool.allowed());
  reply.slots.free = reply.banned_for > Duration::zero() ? 0 : pool.free();
  reply.slots.term = term_;
  const LedgerId& ledger = pool.ledger();
  // Also the limit's own terms: the asking node may not have heard yet that it has a rate.
  const ConfigRecord* own = context_.store.policy_of(ledger.limit, ledger.key, pool.key_text());
  if (own != nullptr && !lacks_text(own, pool.key_text())) {
    reply.own = {.rate = own->spec.rate, .size = own->spec.burst};
  }
}

void SlotServer::send(NodeId to, DecisionReply reply, const SlotPool* pool, Instant now) {
  if (pool != nullptr) {
    describe(*pool, reply);
  }
  const bool expires = reply.verdict == Verdict::kAdmitted;
  if (!buckets_.quotas().withhold(to, reply, now.slow)) {
    send_in_batch(context_.work.sends, to, reply, expires ? buckets_.until() : base::kNever);
  }
}

std::vector<Requester> SlotServer::unanswered() const {
  std::vector<Requester> all;
  for (const auto& [key, pool] : owner_.pools()) {
    for (const auto& [holder, held] : pool.holders()) {
      for (const KeyHash& id : held.unmarked) {
        all.push_back({.node = holder.node, .ticket = pool.slots().at(id).ticket});
      }
    }
  }
  return all;
}

// ---- settlements ----

namespace {

// What renewals have reported, and no rate has taken. A quota's settlement tells that itself.
Tokens untaken_so_far(const Reservation* tokens, const TokenStore& store) {
  return tokens == nullptr || store.has_counters(TableId(tokens->bucket.limit).limit())
             ? Tokens{}
             : tokens->renewed.overdraft;
}

void note_taken(const Settled& settled, SlotSettleReply& reply) {
  if (settled.excess == Excess::kTaken) {
    reply.excess = settled.excess;
    reply.reply.overdraft = settled.overdraft;
  }
}

}  // namespace

bool SlotServer::is_changing(const KeyHash& id, Instant now) const {
  const Reservation* tokens = buckets_.reservations().find(id);
  if (tokens == nullptr) {
    return false;
  }
  return buckets_.holds_refunds(TableId(tokens->bucket.limit).limit(), tokens->bucket.key, now);
}

bool SlotServer::settle(NodeId from, const SlotSettleRequest& request, Instant now) {
  if (const SlotSettleReply* before = settled_.find(request.ticket)) {
    context_.work.sends.push_back({.to = from, .message = *before});
    return true;
  }
  std::vector<KeyHash> ids = request.named ? owner_.named(request.id) : std::vector{request.id};
  if (std::any_of(ids.begin(), ids.end(),
                  [&](const KeyHash& id) { return is_changing(id, now); })) {
    return false;
  }
  std::erase_if(ids, [&](const KeyHash& id) { return owner_.pool_with(id) == nullptr; });
  if (ids.empty() && context_.rules.bug == Bug::kSlotFreedTwice && ended_.contains(request.id)) {
    for (const auto& [key, pool] : owner_.pools()) {
      ids = pool.slots().empty() ? ids : std::vector{pool.slots().begin()->first};
    }
  }
  SlotSettleReply reply{.ticket = request.ticket};
  if (!ids.empty()) {
    end_slots(from, request, ids, reply, now);
  } else if (!request.named) {
    settle_late(request, reply, now);
  }
  // Its holder may still report it.
  if (recovery_.under_way() || reply.reply.verdict == SettleVerdict::kSettled) {
    ended_.add(request.id, now.slow);
  }
  if (reply.reply.verdict == SettleVerdict::kSettled) {
    settled_.add(reply, now.slow);
  }
  context_.work.sends.push_back({.to = from, .message = std::move(reply)});
  return true;
}

bool SlotServer::renew(NodeId from, const SlotRenewRequest& request, Instant now) {
  SlotPool* const pool = owner_.pool_with(request.id);
  if (pool == nullptr &&
      (!recovery_.under_way() || request.disowns || ended_.contains(request.id))) {
    context_.work.sends.push_back(
        {.to = from, .message = SlotSettleReply{.ticket = request.ticket}});
    return true;
  }
  if (pool == nullptr || !pool->slots().at(request.id).granted()) {
    return false;  // its holder may yet report it
  }
  const SlotHolder& holder = pool->slots().at(request.id).holder;
  if (request.disowns && holder.boot != SlotHolder::kNobody &&
      context_.rules.bug != Bug::kOrphanKeepsHolder && !owner_.disown(request.id)) {
    COVERED("the renewal of a guest's slot waits for a mark that nobody answers for");
    return false;
  }
  if (pool->holders().at(holder).has_ending_mark() &&
      context_.rules.bug != Bug::kRenewalOutlastsMark) {
    COVERED("a renewal waits for a mark without an end");
    owner_.want_marks(*pool);
    return false;
  }
  COVERED("a slot is renewed");
  // Any node confirms for a holder that it is not (protocol S11).
  const bool is_orphan = request.disowns || holder.boot == SlotHolder::kNobody;
  context_.work.sends.push_back({.to = is_orphan ? from : holder.node,
                                 .message = SlotRenewed{.shard = context_.shard,
                                                        .term = term_,
                                                        .boot = holder.boot,
                                                        .id = request.id,
                                                        .hold = pool->renew(request.id, now.slow),
                                                        .asked_by = from,
                                                        .ticket = request.ticket}});
  return true;
}

void SlotServer::end_slots(NodeId from, const SlotSettleRequest& request,
                           const std::vector<KeyHash>& ids, SlotSettleReply& reply, Instant now) {
  reply.reply.verdict = SettleVerdict::kSettled;
  const SlotPool& pool = *owner_.pool_with(ids.front());
  reply.ledger = pool.ledger();
  const bucket::LimitSpec* spec = owner_.spec_of(reply.ledger, pool.key_text());
  reply.key_text = key_text_of(reply.ledger);
  for (const KeyHash& id : ids) {
    // Several slots of one name are one request: its outcome and its cost count once.
    const bool first = id == ids.front();
    const Slot slot =
        owner_.settle(id, first ? request.outcome : bucket::Outcome::kIgnore, now.slow);
    const auto actual = first && !request.all_used ? std::optional(request.actual) : std::nullopt;
    const Reservation* const tokens = buckets_.reservations().find(id);
    const Tokens held = tokens != nullptr ? std::max(slot.cost, tokens->held()) : slot.cost;
    const Tokens untaken = untaken_so_far(tokens, context_.store);
    const Settled settled = refund(id, actual, now);
    reply.reply.refunded += settled.refunded;
    if (actual && spec != nullptr && spec->has_tokens()) {
      reply.reply.overdraft = untaken + std::max(Tokens{}, *actual - held);
      // A slot without a cost has no reservation, and a slot may outlast its reservation.
      const bool is_unreserved =
          slot.cost == Tokens{} || now.slow - slot.since >= Reservations::kWindow;
      const bool is_unbilled = is_unreserved && settled.excess != Excess::kBilled &&
                               context_.store.has_counters(reply.ledger.limit);
      reply.excess = is_unbilled ? Excess::kUnbilled : settled.excess;
      note_taken(settled, reply);
    }
    ended_.add(id, now.slow);
    if (request.named || from != slot.holder.node) {
      to_tell_[slot.holder.node].ids.push_back(id);
    }
  }
}

void SlotServer::settle_late(const SlotSettleRequest& request, SlotSettleReply& reply,
                             Instant now) {
  const Reservation* tokens = buckets_.reservations().find(request.id);
  if (ended_.contains(request.id) || (tokens != nullptr && tokens->settled)) {
    reply.reply.verdict = SettleVerdict::kConflict;
  } else if (tokens != nullptr) {
    COVERED("a slot is settled after its hold, and its tokens still count");
    const Tokens actual = request.all_used ? tokens->held() : request.actual;
    reply.ledger = {.limit = std::string(TableId(tokens->bucket.limit).limit()),
                    .key = tokens->bucket.key};
    reply.key_text = key_text_of(reply.ledger);
    reply.reply = {.verdict = SettleVerdict::kSettled,
                   .overdraft = untaken_so_far(tokens, context_.store) + tokens->excess(actual)};
    const Settled settled = refund(request.id, actual, now);
    reply.reply.refunded = settled.refunded;
    reply.excess = settled.excess;
    note_taken(settled, reply);
  }
}

std::string SlotServer::key_text_of(const LedgerId& ledger) const {
  const bucket::LimitSpec* spec = owner_.spec_of(ledger);
  const auto pool = owner_.pools().find(ledger.key);
  const bool may_charge = spec != nullptr && (spec->takes_excess() || spec->has_windows());
  return may_charge && pool != owner_.pools().end() ? pool->second.key_text() : std::string();
}

Settled SlotServer::refund(const KeyHash& id, std::optional<Tokens> actual, Instant now) {
  const Reservation* const made = buckets_.reservations().find(id);
  if (!actual || made == nullptr) {
    if (made != nullptr && made->call.number != 0) {
      buckets_.settle({.id = id, .actual = made->held()}, now);  // its cost is open until then
    }
    buckets_.close(id);
    return {};
  }
  return buckets_.settle({.id = id, .actual = *actual}, now).settled;
}

void SlotServer::call_off(const SettlementRequest& request, Instant now) {
  if (owner_.spec_of(request.ledger) != nullptr) {
    owner_.call_off(request.id);
    ended_.add(request.id, now.slow);
  }
}

void SlotServer::on(NodeId from, const SlotsReport& report, Instant now) {
  const auto ended = [&](const OpenSlot& slot) {
    const bool settled =
        ended_.contains(slot.id) || (slot.name != KeyHash{} && ended_.contains(slot.name));
    if (settled) {
      to_tell_[from].ids.push_back(slot.id);
    }
    return settled;
  };
  recovery_.on(from, report, ended, now.slow);
}

// ---- the log ----

std::optional<MarkSlots> SlotServer::next_marks(ShardTime stamp, Instant now) {
  if (std::exchange(was_refused_, false)) {
    next_marks_ = now.slow + kMarkAgain;
  }
  const bool stamps = owner_.awaits_end() && now.slow >= next_stamp_;
  if (proposed_ || !(stamps || owner_.has_marks_to_log()) || now.slow < next_marks_) {
    return std::nullopt;
  }
  if (MarkSlots command = owner_.next_marks(stamp, now.slow);
      stamps || !command.marks.empty() || !command.learned.empty()) {
    proposed_ = std::move(command);
    next_stamp_ = now.slow + kStampUnknownEvery;
  }
  return proposed_;
}

void SlotServer::applied(Instant now) {
  owner_.applied(std::exchange(proposed_, std::nullopt).value_or(MarkSlots()), now.slow);
}

void SlotServer::refused() {
  owner_.refused(std::exchange(proposed_, std::nullopt).value_or(MarkSlots()));
  was_refused_ = true;
}

// ---- turns ----

void SlotServer::run(Instant now) {
  owner_.run(now.slow);
  if (owner_.may_admit() && buckets_.in_authority(now)) {
    owner_.grant(now.slow, [&](const SlotPool& pool, const Slot& slot) {
      send_grant(pool, slot, slot.ticket, now, true);
    });
  }
  recovery_.run(now.slow, context_.work.sends);
  for (auto& [holder, ended] : to_tell_) {
    context_.work.sends.push_back({.to = holder, .message = std::move(ended)});
  }
  to_tell_.clear();
}

TimePoint SlotServer::next_deadline(Instant now) const {
  if (owner_.may_admit() && buckets_.in_authority(now)) {
    return now.slow;
  }
  const TimePoint stamp = owner_.awaits_end() ? next_stamp_ : base::kNever;
  const TimePoint entry = owner_.has_marks_to_log() ? now.slow : stamp;
  return std::min({owner_.next_deadline(), recovery_.next_deadline(),
                   proposed_ ? base::kNever : std::max({now.slow, entry, next_marks_})});
}

}  // namespace brigade::node
