#include "node/features/waiting/leader/queue_server.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

using Word = QueueNews::Word;
using TurnState = TurnQueue::State;

// A process that is silent for this long loses its places, and so does a request whose wait has
// been over for so long.
constexpr Duration kQueueSilence = base::seconds(1);
// A request whose wait is over keeps its place for so long.
constexpr Duration kLastTryTakes = base::milliseconds(10);
constexpr Duration kTurnRepeated = base::milliseconds(200);
// A queue is looked at this often, in case its tokens came in a way that woke nobody.
constexpr Duration kQueueLooked = base::seconds(1);
constexpr Duration kSupplyUnknown = base::milliseconds(5);
// An adaptive rate changes this often.
constexpr Duration kPaceLooked = base::milliseconds(100);
constexpr Duration kTurnsApart = std::chrono::microseconds(200);
// The places of a handed queue arrive within this time, or five times that between regions.
constexpr Duration kGathering = base::milliseconds(100);
// What a turn at a spread limit takes if the tokens are there, besides two trips to another region.
constexpr Duration kSpreadTurn = base::milliseconds(10);
constexpr Duration kNoticeEvery = base::milliseconds(100);
constexpr Duration kNoticeLasts = base::milliseconds(400);
constexpr QueueArrival kNewcomer{.micros = std::numeric_limits<std::int64_t>::max()};

bool has_spread_queue(const ConfigRecord* policy) {
  return policy != nullptr && bucket::has_shares(bucket::kind_of(policy->spec));
}

// The nodes collect the tokens. Several may do so at once for what a few trips refill.
Tokens spread_turns_cost(const bucket::LimitSpec& spec, Duration farthest) {
  return spec.rate.over(2 * (kSpreadTurn + 2 * farthest));
}

void tell_end_of_block(DecisionReply& reply, Duration left) {
  if (left > Duration::zero() && reply.verdict == Verdict::kRefused &&
      reply.retry_after == Duration::max()) {
    reply.reason = Reason::kBlocked;
    reply.retry_after = reply.banned_for = left;
  }
}

// A mover may have waited only for its tenant's cap. That is no reason to refuse another request.
Duration wait_for_movers(const Movers& movers, const TurnQueue::Entry& entry,
                         const bucket::LimitSpec& spec, bool may_wait, Instant now) {
  return spec.has_tenants() && !may_wait ? Duration::zero() : movers.hold_up(entry, now.slow);
}

TurnQueue::Entry entry_of(const DecisionRequest& request, TurnQueue& line,
                          const bucket::LimitSpec& spec, bool may_wait, Instant now) {
  // The tokens of a request that has lost its place may be promised to later ones.
  const bool has_lost_place =
      !may_wait && request.queue->group == 0 && line.find(request.queue->arrival) == nullptr;
  return {.arrival = request.queue && !has_lost_place ? request.queue->arrival : kNewcomer,
          .priority = request.priority,
          .reserved = spec.reserved(request.priority),
          .tenant = request.slot.tenant,
          .group = request.queue->group,
          .cost = request.cost,
          .until = now.slow + request.ban.wait};
}

// The cost of earlier requests that the bucket's level lacks already.
Tokens taken_before(const TurnQueue& line, const TurnQueue::Entry& entry) {
  return line.taken() + std::min(line.taken_elsewhere(), line.elsewhere_before(entry).cost());
}

}  // namespace

QueueServer::QueueServer(const LeaderContext& context, const Parts& parts, const Handover* handover,
                         Instant now)
    : context_(context),
      buckets_(parts.buckets),
      slots_(parts.slots),
      reported_(parts.reported),
      supply_(context, parts.buckets, parts.bans, parts.sessions),
      numbered_(context.core.term().value() << 32U) {
  slots_.on_change([this](const KeyHash& key) { wake(key); });
  if (handover == nullptr || context.rules.bug == Bug::kQueuesNotHandedOver) {
    return;
  }
  for (const HandedQueue& handed : handover->queues) {
    Queue& queue = queue_of(handed.ledger, {});
    queue.missing = handed.waiting;
    queue.gathers_until = now.slow + kGathering * (context.successors.has_far_voter() ? 5 : 1);
    queue.noticed = has_spread_queue(policy_of(queue)) ? std::optional(0) : std::nullopt;
  }
}

void QueueServer::stop(NodeId successor) {
  for (auto& [process, sender] : senders_) {
    sender.news = {
        .shard = context_.shard, .process = process, .elsewhere = true, .leader = successor};
    context_.work.sends.push_back({.to = sender.node, .message = sender.news});
  }
}

void QueueServer::hand_over(Handover& handover) const {
  std::map<KeyHash, HandedQueue> in_order;
  for (const auto& [key, queue] : queues_) {
    const std::size_t places = queue.line.entries().size();
    // No place stands for the movers, so the next leader awaits them for as long as it may.
    const std::size_t movers = queue.movers.until() > TimePoint{} ? 1 : 0;
    if (const std::size_t count = places + movers + queue.missing; count > 0) {
      in_order[key] = {.ledger = queue.ledger, .waiting = static_cast<std::uint32_t>(count)};
    }
  }
  for (auto one = in_order.begin(); one != in_order.end() && handover.queues.size() < kHandedMax;
       ++one) {
    handover.queues.push_back(one->second);
  }
}

QueueServer::Queue& QueueServer::queue_of(const LedgerId& ledger, std::string_view key_text) {
  const auto [found, is_new] = queues_.try_emplace(ledger.key);
  if (is_new) {
    found->second.ledger = ledger;
    due_.set(ledger.key, TimePoint{});
  }
  if (found->second.key_text.empty()) {
    found->second.key_text = key_text;
  }
  return found->second;
}

const ConfigRecord* QueueServer::policy_of(const Queue& queue) const {
  const ConfigRecord* const policy =
      context_.store.policy_of(queue.ledger.limit, queue.ledger.key, queue.key_text);
  const bool is_known = policy != nullptr && !lacks_text(policy, queue.key_text) &&
                        policy->spec.per_key != KeySpace::is_whole(queue.ledger.key);
  return is_known && !policy->spec.shadow ? policy : nullptr;
}

const SlotPool* QueueServer::pool_of(const Queue& queue, const ConfigRecord* policy, Instant now) {
  const bool has_slots = SlotOwner::has_slots(policy, queue.ledger.key) && !policy->spec.exempt &&
                         !policy->spec.blocked();
  return has_slots ? slots_.pool_for(queue.ledger, now.slow, queue.key_text) : nullptr;
}

// ---- decisions ----

bool QueueServer::is_repeat(const DecisionRequest& request) const {
  const TokenStore& store = context_.store;
  return buckets_.has_charged(request.ticket) || slots_.pool_with(request.id) != nullptr ||
         buckets_.reservations().find(request.id) != nullptr ||
         store.strict().has_admitted(request.id) || store.strict().has_admitted(request.former_id);
}

bool QueueServer::is_full(const Queue& queue, const bucket::LimitSpec& policy) const {
  // A node of 0.4.0 does not say that a request for tokens has waited at another node before.
  const bool counts =
      policy.has_slots() || (context_.store.meta().version >= kSafeDefaultsVersion &&
                             context_.rules.bug != Bug::kRoomAtEachNode);
  // At a spread limit, a request with a turn still waits while its node collects the tokens.
  const std::size_t collecting =
      bucket::has_shares(bucket::kind_of(policy)) ? queue.line.turns().size() : 0;
  return counts && bounds_whole_queue(policy) && context_.rules.bug != Bug::kQueueOverfilled &&
         queue.line.waiting() + collecting >= std::max(1U, policy.queue.max_waiting);
}

TurnQueue::Sum QueueServer::all_before(const Queue& queue, const Entry& entry,
                                       const bucket::LimitSpec& policy) const {
  TurnQueue::Sum ahead = queue.line.ahead_of(entry, policy.has_tenants());
  if (context_.rules.bug == Bug::kStalledCounted) {
    ahead += queue.line.stalled_before(entry);
  }
  return ahead += queue.line.elsewhere_before(entry);
}

std::optional<Duration> QueueServer::refill_for(const Queue& queue, const Entry& entry,
                                                Tokens ahead, const bucket::LimitSpec& policy,
                                                Instant now) {
  return supply_.wait_for({.ledger = queue.ledger,
                           .key_text = queue.key_text,
                           .policy = policy,
                           .priority = entry.priority,
                           .cost = entry.cost,
                           .ahead = ahead},
                          now);
}

Duration QueueServer::pace_behind(const Queue& queue, const Entry& entry,
                                  const TurnQueue::Sum& ahead,
                                  const bucket::LimitSpec& policy) const {
  if (ahead.paced_micro == 0 || !policy.adapts_rate()) {
    return {};
  }
  const double cost = static_cast<double>(ahead.paced_micro + entry.paced.micro()) / Tokens::kMicro;
  return std::max(queue.pace.wait_for(cost, reported_.present_rate(policy)), kTurnsApart);
}

HeldBack QueueServer::shortage(const Queue& queue, const Entry& entry,
                               const bucket::LimitSpec& policy, Instant now) {
  const TurnQueue::Sum ahead = all_before(queue, entry, policy);
  HeldBack lack{.ahead = ahead.cost()};
  if (bucket::has_shares(bucket::kind_of(policy))) {
    // No node knows the level. The first request's tokens may all be there, and the whole burst if
    // nobody lacks any.
    Tokens first = policy.burst;
    queue.line.visit_classes([&](const Entry& one, const auto&, std::size_t) {
      first = one.cost;
      return false;
    });
    lack.wait = policy.rate.time_for(
        lack.ahead > Tokens{} ? std::max(Tokens{}, lack.ahead + entry.cost - first) : Tokens{});
    lack.wait = std::max(lack.wait, pace_behind(queue, entry, ahead, policy));
    return lack;
  }
  const auto wait_behind = [&](Tokens cost) { return refill_for(queue, entry, cost, policy, now); };
  auto wait = wait_behind(lack.ahead);
  // A turn that has taken its cost keeps it aside too, but only until its answer.
  if (const Tokens taken = wait > Duration::zero() ? queue.line.taken() : Tokens{};
      taken > Tokens{} && lack.ahead > Tokens{}) {
    wait =
        std::max(wait_behind(lack.ahead - std::min(taken, lack.ahead)), std::optional(kTurnsApart));
  }
  if (wait == Duration::max()) {
    return {};  // the bucket's own refusal says that
  }
  lack.wait = std::max(wait.value_or(Duration::zero()), pace_behind(queue, entry, ahead, policy));
  const SlotPool* const pool =
      lack.wait == Duration::zero() ? pool_of(queue, policy_of(queue), now) : nullptr;
  if (pool != nullptr && !pool->admits(entry.reserved, entry.tenant, ahead.count)) {
    lack.reason = Reason::kNoSlot;
    lack.wait = pool->retry_after(entry.reserved, now.slow);
  }
  return lack;
}

Tokens QueueServer::backlog(const Queue& queue, bucket::Permille reserved, Instant now) const {
  return context_.rules.bug == Bug::kBacklogUntold
             ? Tokens{}
             : held_.cost_of(queue.ledger.key, reserved, now.slow);
}

Duration QueueServer::retry_after(const Queue& queue, const Entry& entry, const HeldBack& lack,
                                  const bucket::LimitSpec& policy, Instant now) {
  const Tokens held = backlog(queue, entry.reserved, now);
  if (held == Tokens{} || lack.reason == Reason::kNoSlot) {
    return lack.wait;
  }
  const auto wait = refill_for(queue, entry, lack.ahead + held, policy, now);
  // No call that is held now waits for longer than `max_wait`.
  return std::max(lack.wait, std::min(wait.value_or(lack.wait), policy.queue.max_wait));
}

// The log decides a strict take later, perhaps after the entry that ends the block. The take must
// not pass the requests that have waited for that end.
void QueueServer::screen_blocked(OwnerRequest& request, Instant now) {
  const DecisionRequest& asked = request.asked;
  const bool may_pass = request.found.is_strict() && has(asked.ledger.key) && !request.peeks() &&
                        !asked.report && !is_repeat(asked);
  request.screening.refusal_counts_towards_ban |= may_pass;
  request.screening.held_back = {
      .wait = supply_.block_left(asked.ledger.limit, asked.ledger.key, now),
      .reason = Reason::kBlocked,
      .stays_blocked = may_pass};
}

bool QueueServer::screen_closely(OwnerRequest& request, Instant now) {
  const DecisionRequest& asked = request.asked;
  const ConfigRecord* const policy = request.found.policy;
  Screening& screening = request.screening;
  if (!screening.is_behind_queue()) {
    screening.held_back.reset();  // it was held, and the block may have ended
  }
  if (policy == nullptr || asked.charge || asked.only_counts || screening.held_back ||
      screening.is_banned()) {
    return true;
  }
  const bucket::LimitSpec& spec = policy->spec;
  if (spec.blocked()) {
    screen_blocked(request, now);
    return true;
  }
  const bool may_wait = asked.queue && !request.peeks() && asked.ban.wait > Duration::zero();
  if (!(may_wait || has(asked.ledger.key)) || spec.exempt || spec.shadow ||
      has_spread_queue(policy) || (asked.cost == Tokens{} && !asked.slot.wanted) ||
      is_repeat(asked) || context_.rules.bug == Bug::kNewcomerPasses) {
    return true;
  }
  // A bucket that has the tokens gets no queue, which would stop its leases.
  std::optional<Queue> empty;
  Queue& queue = has(asked.ledger.key)
                     ? queue_of(asked.ledger, asked.key_text)
                     : empty.emplace(Queue{.ledger = asked.ledger, .key_text = asked.key_text});
  if (queue.missing > 0) {
    return false;
  }
  if (spec.has_tenants()) {
    give_turns(queue, policy, now);  // only turns keep a slot from another tenant
  }
  const Entry entry = entry_of(asked, queue.line, spec, may_wait, now);
  const Entry* const known = queue.line.find(entry.arrival);
  // Earlier requests of its group may have got their turn at another limit a moment ago.
  if (known != nullptr && known->state == TurnState::kHasTurn &&
      queue.line.elsewhere_before(entry).count == 0) {
    return true;
  }
  HeldBack lack = shortage(queue, entry, spec, now);
  const Duration for_movers = wait_for_movers(queue.movers, entry, spec, may_wait, now);
  lack.wait = std::max(lack.wait, for_movers);
  lack.reason =
      spec.has_only_slots() && for_movers > Duration::zero() ? Reason::kNoSlot : lack.reason;
  if (lack.wait == Duration::zero()) {
    return true;
  }
  const bool is_behind = all_before(queue, entry, spec).count > 0 || for_movers > Duration::zero();
  if (may_wait && (lack.reason == Reason::kNoSlot || lack.wait <= asked.ban.wait) &&
      !is_full(queue, spec)) {
    sender_of(request.from, entry.arrival.process, now);
    queue_of(asked.ledger, asked.key_text).line.put(entry);
    wake(asked.ledger.key);
  }
  if (is_behind) {
    COVERED("a request is refused because others wait before it");
    // A request for several limits may try again, and its refusal then dates its own held calls.
    if (lack.wait > asked.ban.wait && (entry.group == 0 || asked.ban.wait == Duration::zero())) {
      lack.wait = retry_after(queue, entry, lack, spec, now);
    }
    lack.ahead -= std::min(lack.ahead, taken_before(queue.line, entry));
    screening.refusal_counts_towards_ban = !request.peeks();
    screening.held_back = lack;
  }
  return true;
}

void QueueServer::review_closely(const OwnerRequest& request, DecisionReply& reply) {
  const DecisionRequest& asked = request.asked;
  const HeldBack lack = request.screening.held_back.value_or(HeldBack());
  const bool admitted = reply.verdict == Verdict::kAdmitted;
  if (lack.stays_blocked && admitted) {
    reply.verdict = Verdict::kRefused;
    reply.exempt = false;
    reply.remaining = {};
    reply.retry_after = Duration::max();
    tell_end_of_block(reply, std::max(lack.wait, kSupplyUnknown));
  } else if (lack.reason == Reason::kBlocked) {
    tell_end_of_block(reply, lack.wait);
  } else if (request.screening.held_back && (admitted || reply.verdict == Verdict::kRefused)) {
    reply.verdict = Verdict::kRefused;
    reply.reason = lack.reason;
    reply.is_held_up = false;  // refunds go to those who wait
    reply.exempt = false;
    reply.retry_after = std::max(lack.wait, admitted ? Duration::zero() : reply.retry_after);
    reply.remaining = std::min(reply.remaining, std::max(Tokens{}, reply.remaining - lack.ahead));
  } else if (admitted && !request.peeks() && has(asked.ledger.key)) {
    // A request for several limits keeps its turn until its node has answered it. It may also
    // wait here without its node knowing, if a refund reached the log after screen() had looked.
    TurnQueue& line = queues_.at(asked.ledger.key).line;
    const Entry* const entry = line.find(asked.queue->arrival);
    asked.queue->group == 0 || (entry != nullptr && entry->state == TurnState::kWaiting)
        ? line.erase(asked.queue->arrival)
        : line.note_taken(asked.queue->arrival);
    wake(asked.ledger.key);
  }
  // A request for several limits may be refused for good by another, so its node decides.
  reply.has_place = reply.verdict == Verdict::kRefused && reply.reason != Reason::kNoSlot &&
                    asked.queue->group == 0 && asked.ban.wait > Duration::zero() &&
                    reply.retry_after <= asked.ban.wait && has(asked.ledger.key) &&
                    queues_.at(asked.ledger.key).line.find(asked.queue->arrival) != nullptr;
}

void QueueServer::tell_block(std::string_view limit, KeyHash key, bool is_charge,
                             DecisionReply& reply, Instant now) const {
  const ConfigRecord* const policy = context_.store.key_limits().find(key);
  if (policy != nullptr && policy->spec.blocked() && !is_charge) {
    tell_end_of_block(reply, supply_.block_left(limit, key, now));
  }
}

// ---- messages ----

QueueServer::Sender& QueueServer::sender_of(NodeId node, std::uint64_t process, Instant now) {
  const auto [found, is_new] = senders_.try_emplace(process);
  Sender& sender = found->second;
  if (is_new) {
    sender.node = node;
    sender.news = {.shard = context_.shard, .process = process, .era = ++numbered_};
  }
  sender.ends = std::max(sender.ends, now.slow + kQueueSilence);
  return sender;
}

void QueueServer::on(NodeId from, const QueueUpdate& update, Instant now) {
  Sender& sender = sender_of(from, update.process, now);
  if (update.number <= sender.number) {
    return;
  }
  const Duration farthest = std::min(update.farthest, kQueueSilence);
  sender.number = update.number;
  sender.ends = now.slow + kQueueSilence + farthest;
  sender.news.heard.push_back(update.number);
  held_.exchange(update.process, update.held, sender.news.held, now.slow);
  for (const QueuePlace& place : update.places) {
    if (place.id.arrival.process != update.process) {
      continue;
    }
    if (place.state != QueuePlace::State::kGone) {
      take_place(place, farthest, now);
    } else if (place.is_moving()) {
      await_mover(place, now);
    } else if (has(place.id.key)) {
      queues_.at(place.id.key).line.erase(place.id.arrival);
    }
    wake(place.id.key);
  }
}

void QueueServer::follow_renewals(Instant now) {
  std::erase_if(listeners_, [&](const auto& one) { return one.second <= now.slow; });
  std::vector<NodeId> unaware;
  for (const auto& send : context_.work.sends) {
    const auto* const reply = std::get_if<RenewReply>(&send.message);
    if (reply != nullptr && (!reply->live || !reply->limits.empty())) {
      listeners_[send.to] = now.slow + context_.rules.tau;
      unaware.push_back(send.to);
    }
  }
  for (const NodeId node : unaware) {
    for (const auto& [key, notice] : notices_) {
      context_.work.sends.push_back({.to = node, .message = notice});
    }
  }
}

void QueueServer::take_place(const QueuePlace& place, Duration farthest, Instant now) {
  Queue& queue = queue_of({.limit = place.limit, .key = place.id.key}, place.key_text);
  queue.farthest = std::max(queue.farthest, farthest);
  const ConfigRecord* const policy = policy_of(queue);
  const bool waits = place.state == QueuePlace::State::kWaiting;
  const Entry entry{.arrival = place.id.arrival,
                    .state = waits ? TurnState::kWaiting : TurnState::kElsewhere,
                    .priority = place.priority,
                    .reserved = policy != nullptr ? policy->spec.reserved(place.priority) : 0,
                    .tenant = place.tenant,
                    .group = place.group,
                    .cost = place.cost,
                    .paced = place.paced,
                    .until = now.slow + place.wait};
  const Entry* const known = queue.line.find(entry.arrival);
  const bool is_new = known == nullptr;
  if (!is_new && known->state == TurnState::kHasTurn) {
    queue.pace.give_back(known->paced.as_double());
  }
  if (is_new && place.is_accepted && queue.missing > 0) {
    completed_ = --queue.missing == 0 || completed_;
  } else if (is_new && !place.is_accepted && policy != nullptr) {
    if (!lets_in(queue, entry, now)) {
      return;
    }
    if (queue.missing > 0) {
      queue.newcomers.push_back(entry.arrival);
    }
  }
  queue.line.put(entry);
}

bool QueueServer::lets_in(const Queue& queue, const Entry& entry, Instant now) {
  const ConfigRecord* const policy = policy_of(queue);
  if (policy != nullptr && entry.state == TurnState::kWaiting && is_full(queue, policy->spec)) {
    tell(queue, entry.arrival, Word::kFull);
    return false;
  }
  if (policy != nullptr && is_hopeless(queue, entry, policy->spec, now)) {
    COVERED("a request cannot get its turn in time");
    tell(queue, entry.arrival, Word::kHopeless);
    return false;
  }
  return true;
}

void QueueServer::await_mover(const QueuePlace& place, Instant now) {
  Queue& queue = queue_of({.limit = place.limit, .key = place.id.key}, place.key_text);
  queue.line.erase(place.id.arrival);
  // While the queue gathers, the request's next try is held.
  const Duration held =
      queue.missing > 0 ? queue.gathers_until + kSupplyUnknown - now.slow : Duration::zero();
  if (const ConfigRecord* const policy = policy_of(queue)) {
    queue.movers.add(place, policy->spec.reserved(place.priority),
                     std::min(std::max(place.wait, held), kQueueSilence), now.slow);
  }
}

bool QueueServer::is_hopeless(const Queue& queue, const Entry& entry,
                              const bucket::LimitSpec& policy, Instant now) {
  const HeldBack lack = shortage(queue, entry, policy, now);
  return lack.reason != Reason::kNoSlot && lack.wait > entry.until - now.slow &&
         context_.rules.bug != Bug::kHopelessWaits;
}

void QueueServer::end_gathering(Queue& queue, Instant now) {
  completed_ = std::exchange(queue.missing, 0) > 0 || completed_;
  // The newcomers were judged before all earlier places were back, so they come once more.
  std::vector<Entry> newcomers;
  for (const QueueArrival arrival : std::exchange(queue.newcomers, {})) {
    if (const Entry* const entry = queue.line.find(arrival)) {
      newcomers.push_back(*entry);
      queue.line.erase(arrival);
    }
  }
  for (const Entry& entry : newcomers) {
    if (lets_in(queue, entry, now)) {
      queue.line.put(entry);
    }
  }
}

void QueueServer::tell(const Queue& queue, QueueArrival arrival, Word word) {
  senders_.at(arrival.process)
      .news.words.push_back({.id = {.key = queue.ledger.key, .arrival = arrival}, .word = word});
}

void QueueServer::send_away(Queue& queue, QueueArrival arrival) {
  tell(queue, arrival, Word::kHopeless);
  queue.line.erase(arrival);
}

void QueueServer::send_news() {
  for (auto& [process, sender] : senders_) {
    if (QueueNews& news = sender.news; !news.heard.empty() || !news.words.empty()) {
      context_.work.sends.push_back({.to = sender.node, .message = news});
      news.heard.clear();
      news.words.clear();
      news.held.clear();
    }
  }
}

void QueueServer::drop_silent(Instant now) {
  const auto drops = [&](const auto& one) {
    const bool is_silent = one.second.ends <= now.slow;
    if (is_silent) {
      held_.drop(one.first);
    }
    return is_silent;
  };
  if (std::erase_if(senders_, drops) == 0) {
    return;
  }
  for (auto& [key, queue] : queues_) {
    std::vector<QueueArrival> silent;
    for (const auto& [arrival, entry] : queue.line.entries()) {
      if (!senders_.contains(arrival.process)) {
        silent.push_back(arrival);
      }
    }
    for (const QueueArrival arrival : silent) {
      COVERED("a silent node loses its place in a queue");
      queue.line.erase(arrival);
      wake(key);
    }
  }
}

// ---- turns ----

void QueueServer::wake(const KeyHash& key) {
  if (has(key)) {
    due_.set(key, TimePoint{});
  }
}

void QueueServer::applied(const Command& command) {
  if (queues_.empty() || context_.rules.bug == Bug::kWaitersSleep) {
    return;
  }
  if (const auto* batch = std::get_if<StrictBatch>(&command)) {
    for (const StrictSettle& one : batch->settles) {
      wake(one.ledger.key);
    }
  } else if (const auto* bans = std::get_if<ChangeBans>(&command)) {
    for (const KeyHash& key : bans->lifted) {
      wake(key);
    }
    for (const BanRecord& ban : bans->begun) {
      wake(ban.id.key);
    }
  } else if (std::holds_alternative<Configure>(command)) {
    for (const auto& [key, queue] : queues_) {
      due_.set(key, TimePoint{});
    }
  }
}

bool QueueServer::run(Instant now) {
  drop_silent(now);
  while (const auto key = due_.pop(now.slow)) {
    Queue& queue = queues_.at(*key);
    const TimePoint next = serve(queue, now);
    if (queue.line.entries().empty() && queue.missing == 0 && !queue.movers.any(now.slow)) {
      due_.erase(*key);
      notices_.erase(*key);
      queues_.erase(*key);
    } else {
      due_.set(*key, std::max(next, now.slow + kTurnsApart));
    }
  }
  return std::exchange(completed_, false);
}

TimePoint QueueServer::serve(Queue& queue, Instant now) {
  if (!queue.movers.any(now.slow)) {
    queue.movers = {};
  }
  if (queue.missing > 0 && now.slow < queue.gathers_until) {
    return queue.gathers_until;
  }
  end_gathering(queue, now);
  if (std::exchange(queue.gathers_until, {}) != TimePoint{} && !queue.line.entries().empty()) {
    return now.slow;  // the tries that were held get their places first
  }
  for (const TurnState state : {TurnState::kWaiting, TurnState::kHasTurn}) {
    const TimePoint over =
        now.slow - (state == TurnState::kWaiting ? kLastTryTakes : kQueueSilence);
    for (const Entry* one = nullptr;
         (one = queue.line.first_to_end(state)) != nullptr && one->until < over;) {
      queue.line.erase(one->arrival);
    }
  }
  if (queue.line.turns().empty() || now.slow >= queue.repeat_at) {
    queue.repeat_at = now.slow + kTurnRepeated;
    for (const QueueArrival arrival : queue.line.turns()) {
      tell(queue, arrival, Word::kTurn);
    }
  }
  const ConfigRecord* const policy = policy_of(queue);
  const TimePoint turns = give_turns(queue, policy, now);
  const TimePoint stalled = give_stalled_turns(queue, policy, now);
  const TimePoint notices = send_notices(queue, has_spread_queue(policy), now);
  return std::min(
      {turns, stalled, notices, queue.movers.any(now.slow) ? queue.movers.until() : base::kNever,
       queue.line.turns().empty() ? base::kNever : queue.repeat_at,
       context_.rules.bug == Bug::kWaitersSleep ? base::kNever : now.slow + kQueueLooked});
}

TimePoint QueueServer::give_turns(Queue& queue, const ConfigRecord* policy, Instant now) {
  TurnQueue& line = queue.line;
  const SlotPool* const pool = line.waiting() > 0 ? pool_of(queue, policy, now) : nullptr;
  const bool tenants = pool != nullptr && policy->spec.has_tenants();
  const auto standing = [&](const Entry& one) -> std::optional<std::uint32_t> {
    if (pool != nullptr &&
        !pool->admits(one.reserved, one.tenant, line.turns_ahead_of(one, tenants).count)) {
      return std::nullopt;
    }
    return tenants ? pool->slots_of(one.tenant) + line.turns_of(one.tenant) : 0;
  };
  while (const Entry* const next =
             line.turns().size() < kTurnsMax ? line.next(standing) : nullptr) {
    if (queue.movers.hold_up(*next, now.slow) > Duration::zero()) {
      break;
    }
    const TurnQueue::Sum promised = line.turns_ahead_of(*next, tenants);
    const double paced =
        policy != nullptr && policy->spec.adapts_rate() ? next->paced.as_double() : 0;
    const Duration pause =
        paced > 0 ? queue.pace.save_for(paced, reported_.present_rate(policy->spec), now.slow)
                  : Duration::zero();
    if (pause > Duration::zero()) {
      return now.slow + std::min(pause, kPaceLooked);
    }
    std::optional<Duration> wait = Duration::zero();
    if (has_spread_queue(policy)) {
      const Tokens most = spread_turns_cost(policy->spec, queue.farthest);
      // Its node would refuse it while the notice for a higher class stands.
      if (promised.count > 0 &&
          (promised.cost() + next->cost > most || next->reserved > queue.noticed.value_or(1000))) {
        break;
      }
    } else if (policy != nullptr) {
      wait = refill_for(queue, *next, promised.cost(), policy->spec, now);
    }
    if (!wait) {
      return now.slow + kSupplyUnknown;
    }
    if (*wait == Duration::zero() || *wait == Duration::max()) {  // then it hears its refusal
      queue.pace.take(paced);
      tell(queue, next->arrival, Word::kTurn);
      line.give_turn(next->arrival, now.slow);
      continue;
    }
    const TimePoint due = now.slow + std::min(*wait, bucket::kBanTimeMax);
    if (promised.count > 0 || context_.rules.bug == Bug::kHopelessWaits) {
      return due;
    }
    // If the first is served at `due`, no other is served sooner.
    const Entry* const late = next->until < due ? next : line.first_to_end(TurnState::kWaiting);
    if (late->until >= due ||
        (late != next && (tenants || line.elsewhere_before(*late).count > 0))) {
      return due;
    }
    COVERED("a waiting request has become hopeless");
    send_away(queue, late->arrival);
  }
  return base::kNever;
}

Duration QueueServer::stalled_for(const Queue& queue, const Entry& entry,
                                  const ConfigRecord& policy, Instant now) {
  const bucket::LimitSpec& spec = policy.spec;
  const TurnQueue::Sum ahead = all_before(queue, entry, spec);
  const SlotPool* const pool = pool_of(queue, &policy, now);
  if (entry.paced > Tokens{} || queue.movers.any(now.slow) ||
      (pool != nullptr && !pool->admits(entry.reserved, entry.tenant, ahead.count))) {
    return kQueueLooked;
  }
  if (has_spread_queue(&policy)) {
    const bool is_next = queue.line.ahead_of(entry, false).count == 0;
    return is_next && ahead.cost() + entry.cost <= spec.burst ? Duration::zero() : kQueueLooked;
  }
  const Duration wait = refill_for(queue, entry, ahead.cost(), spec, now).value_or(kSupplyUnknown);
  return wait == Duration::max() ? Duration::zero() : wait;  // then it hears its refusal
}

TimePoint QueueServer::give_stalled_turns(Queue& queue, const ConfigRecord* policy, Instant now) {
  Duration soonest = Duration::zero();
  while (soonest == Duration::zero() && queue.line.turns().size() < kTurnsMax) {
    soonest = Duration::max();
    for (const Entry* const first : queue.line.stalled()) {
      const Duration wait =
          policy != nullptr ? stalled_for(queue, *first, *policy, now) : Duration::zero();
      soonest = std::min(soonest, wait);
      if (wait == Duration::zero()) {
        tell(queue, first->arrival, Word::kTurn);
        queue.line.give_turn(first->arrival, now.slow);
      }
    }
  }
  // A wait for more than the burst never ends, however short it looks.
  return soonest >= kQueueLooked ? base::kNever : now.slow + std::max(soonest, kSupplyUnknown);
}

void QueueServer::broadcast(const Queue& queue, const QueueNotice& notice) {
  notices_.erase(queue.ledger.key);
  if (queue.noticed) {
    notices_.emplace(queue.ledger.key, notice);
  }
  std::set<NodeId> told;
  const auto send = [&](NodeId node) {
    if (told.insert(node).second) {
      context_.work.sends.push_back({.to = node, .message = notice});
    }
  };
  for (const auto& [account, session] : context_.store.sessions()) {
    send(session.node);
  }
  for (const auto& [node, until] : listeners_) {
    send(node);
  }
}

// Newcomers are kept out only while a request lacks tokens, so a fast limit stays fast.
TimePoint QueueServer::send_notices(Queue& queue, bool is_spread, Instant now) {
  QueueNotice notice{.limit = queue.ledger.limit};
  TimePoint next = base::kNever;
  queue.line.visit_classes([&](const Entry& first, const TurnQueue::Sum& all,
                               std::size_t without_turn) {
    // A large request that had to queue would be passed when it gets its turn.
    const bool still_lacks = is_spread && queue.noticed && first.reserved >= *queue.noticed &&
                             all.cost() > spread_turns_cost(policy_of(queue)->spec, queue.farthest);
    const TimePoint lacks_from = without_turn > 0 || still_lacks
                                     ? now.slow
                                     : first.turn_from + kSpreadTurn + 2 * queue.farthest;
    if (is_spread && lacks_from <= now.slow && context_.rules.bug != Bug::kNewcomerPasses) {
      notice.lasts = kNoticeLasts;
      notice.reserved = first.reserved;
      notice.cost = all.cost() - first.cost;
      notice.held = backlog(queue, first.reserved, now);
    } else if (is_spread && lacks_from > now.slow) {
      next = std::min(next, lacks_from);
    }
    return notice.lasts == Duration::zero();
  });
  const auto closed =
      notice.lasts > Duration::zero() ? std::optional(notice.reserved) : std::nullopt;
  if (queue.noticed && queue.movers.any(now.slow) && (!closed || closed > queue.noticed)) {
    return next;
  }
  if (std::exchange(queue.noticed, closed) != closed || (closed && now.slow >= queue.notice_at)) {
    notice.number = ++numbered_;
    queue.notice_at = now.slow + kNoticeEvery;
    broadcast(queue, notice);
  }
  return std::min(next, closed ? queue.notice_at : base::kNever);
}

TimePoint QueueServer::next_deadline() const {
  TimePoint next = due_.next();
  for (const auto& [process, sender] : senders_) {
    next = std::min(next, sender.ends);
  }
  return next;
}

void QueueServer::add_waiting(std::map<std::string, SlotsStatus>& by_limit) const {
  for (const auto& [key, queue] : queues_) {
    if (SlotOwner::has_slots(policy_of(queue), key)) {
      by_limit[queue.ledger.limit].waiting += queue.line.waiting();
    }
  }
}

}  // namespace brigade::node
