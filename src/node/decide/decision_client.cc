#include "node/decide/decision_client.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

// An unanswered request is first repeated after this long, perhaps to another leader.
constexpr Duration kAskAgain = base::milliseconds(200);
// A leader that moved is first asked for at this pace.
constexpr Duration kLookAgain = base::milliseconds(20);

// What a bucket's queue is owed shows only in the wait. It counts as a debt.
Tokens level_behind_queue(const PendingDecision& pending, const DecisionReply& reply, Rate rate) {
  const Tokens cost = pending.request.cost;
  if (reply.verdict != Verdict::kRefused || reply.remaining != Tokens{} ||
      pending.terms.reserved > 0 || reply.retry_after == Duration::max()) {
    return reply.remaining;
  }
  return std::min(Tokens{}, cost - rate.over(reply.retry_after - reply.retry_after / 50));
}

}  // namespace

DecisionClient::DecisionClient(const NodeContext& node, const Parts& parts)
    : node_(node),
      limits_(parts.limits),
      keys_(parts.keys),
      reservations_(parts.reservations),
      slots_(parts.slots),
      regions_(parts.regions),
      advances_(parts.advances),
      implicit_(node.config.key_seed),
      unheard_(node.config.shards) {
  reservations_.on_overdraft(std::bind_front(&DecisionClient::charge, this));
  slots_.on_overdraft(std::bind_front(&DecisionClient::charge, this));
}

// ---- requests ----

bool DecisionClient::resolve(const Question& question, Ticket ticket, Instant now, Decision& out) {
  if (regions_.is_regional(question.spec, question.implicit != nullptr)) [[unlikely]] {
    return resolve_regional(question, ticket, now, out);
  }
  return local_.decide_as_owner(question, now, out) || decide_elsewhere(question, ticket, now, out);
}

[[gnu::noinline]] bool DecisionClient::resolve_regional(const Question& question, Ticket ticket,
                                                        Instant now, Decision& out) {
  if (advances_.may_decide(question) && advances_.ask(question, now)) {
    advances_.take(question, now, out);
    return true;
  }
  return local_.decide_as_owner(question, now, out) || decide_elsewhere(question, ticket, now, out);
}

[[gnu::noinline]] bool DecisionClient::decide_elsewhere(const Question& question, Ticket ticket,
                                                        Instant now, Decision& out) {
  if (local_.decide_from_leases(question, now, out)) {
    return true;
  }
  PendingDecision pending = pending_for(question, now);
  pending.client = ticket;
  pending.may_use_leases = LocalDecisions::may_use_leases(question) && !question.spec.ban.enabled();
  const auto refusal = begin(std::move(pending), now);
  if (refusal) {
    out = *refusal;
  }
  return refusal.has_value();
}

[[gnu::noinline]] bool DecisionClient::refuse_for_good(const ServedLimit& served,
                                                       const AcquireRequest& request, Ticket ticket,
                                                       Instant now, Decision& out) {
  const bucket::LimitSpec& spec = served.config.spec;
  // The refusal is certain: what is left is a courtesy.
  const AcquireRequest look{.limit = request.limit, .key = request.key, .cost = {}, .peek = true};
  const bool decided = resolve(
      {.spec = spec, .keys = served.keys, .request = look, .never = true, .patience = kAskAgain},
      ticket, now, out);
  if (decided && out.verdict != Verdict::kNever) {
    out = *refusal_for_good(spec, request);
  }
  return decided;
}

bool DecisionClient::acquire(ServedLimit& served, const AcquireRequest& request, Ticket ticket,
                             Instant now, Decision& out) {
  const bucket::LimitSpec& spec = served.config.spec;
  if (!never_fits(spec, request)) [[likely]] {
    if (!request.peek && (request.queueing == nullptr || !request.queueing->is_retry)) {
      served.demand->offer(request.cost, now.slow);
    }
    if (spec.has_only_ceilings()) [[unlikely]] {
      out.verdict = Verdict::kAdmitted;
      out.exempt = true;
    } else if (!resolve({.spec = spec, .keys = served.keys, .request = request}, ticket, now,
                        out)) {
      return false;
    }
  } else if (spec.shadow || spec.blocked()) {
    out = *refusal_for_good(spec, request);
  } else {
    return refuse_for_good(served, request, ticket, now, out);
  }
  const bool takes_nothing = (spec.shadow && cast_shadow(out)) || spec.has_only_ceilings();
  if (takes_nothing && request.reserve && !request.peek) {
    out.reservation =
        reservations_.give_out({.bucket = {}, .request = {}, .reserved = request.cost}, now);
  }
  if (!request.peek) {
    count(served, out, request.cost, request.key, request.wait > Duration::zero(), now);
  }
  return true;
}

bool DecisionClient::pause(const ServedLimit& served, const PauseRequest& request, Ticket ticket,
                           Instant now, Decision& out) {
  const AcquireRequest look{.limit = request.limit, .key = request.key, .cost = {}, .peek = true};
  const BanAsk block{.block = std::min(request.lasts, served.config.spec.max_pause)};
  PendingDecision pending = pending_for(
      {.spec = served.config.spec, .keys = served.keys, .request = look, .ban = &block}, now);
  pending.client = ticket;
  keys_.doubt(pending.request.ledger.key);
  const auto refusal = begin(std::move(pending), now);
  out = refusal.value_or(out);
  return refusal.has_value();
}

std::optional<Decision> DecisionClient::acquire_part(ServedLimit& served,
                                                     const AcquireRequest& request,
                                                     const PartId& part, Instant now) {
  const bucket::LimitSpec& spec = served.config.spec;
  if (auto refusal = refusal_for_good(spec, request)) {
    return refusal;
  }
  return begin_part({.spec = spec, .keys = served.keys, .request = request}, part, now);
}

bool DecisionClient::take_part_here(ServedLimit& served, const AcquireRequest& request, Instant now,
                                    Decision& out, SettlementRequest& kept) {
  const bucket::LimitSpec& spec = served.config.spec;
  if (spec.shadow || request.peek || never_fits(spec, request) ||
      !local_.decide_as_owner({.spec = spec, .keys = served.keys, .request = request}, now, out,
                              &kept)) {
    return false;
  }
  count(served, out, request.cost, request.key, request.wait > Duration::zero(), now);
  return true;
}

std::optional<Decision> DecisionClient::look_at_part(const ServedLimit& served,
                                                     const AcquireRequest& request,
                                                     const PartId& part, Instant now) {
  const bucket::LimitSpec& spec = served.config.spec;
  if (auto refusal = refusal_for_good(spec, request)) {
    return refusal;
  }
  const AcquireRequest look = look_for(spec, request);
  static constexpr BanAsk kCounts{.counts = true};
  const Question question{.spec = spec,
                          .keys = served.keys,
                          .request = look,
                          .ban = spec.ban.enabled() && !request.peek ? &kCounts : nullptr};
  if (Decision decision;
      question.ban == nullptr && local_.decide_as_owner(question, now, decision)) {
    return decision;
  }
  return begin_part(question, part, now);
}

std::optional<Decision> DecisionClient::begin_part(const Question& question, const PartId& part,
                                                   Instant now) {
  PendingDecision pending = pending_for(question, now);
  pending.multi = part.multi;
  pending.part = part.index;
  pending.request.ticket = part.ticket;
  pending.is_last = !pending.request.reserve;
  return begin(std::move(pending), now);
}

void DecisionClient::abandon(Ticket ticket, Instant now) {
  if (const auto found = pending_of_.find(ticket); found != pending_of_.end()) {
    cancel(found->second, now);
  }
}

void DecisionClient::cancel(Ticket request, Instant now) {
  if (!pending_.contains(request)) {
    const auto renamed = pending_of_.find(request);
    if (renamed == pending_of_.end()) {
      return;  // it travels with another part
    }
    request = renamed->second;
  }
  const PendingDecision& pending = pending_.at(request);
  if (pending.request.charge) {
    return;  // it was used, whoever waits for the answer
  }
  if (pending.has_room && pending.wait_until <= pending.begun) {
    while (!given_up_.empty() && given_up_.begin()->second.begun + kPendingPatience < now.slow) {
      given_up_.erase(given_up_.begin());
    }
    given_up_.emplace(request, pending);
  }
  const auto call_off = [&](const PendingDecision& part) {
    if (part.refundable() && part.may_be_charged()) {
      COVERED("a client went away while its acquire was decided");
      reservations_.call_off(part.settlement(), false, now);
    }
  };
  call_off(pending);
  std::ranges::for_each(pending.others, call_off);
  pending_of_.erase(pending.client);
  take_out(request);
}

DecisionClient::Pendings::node_type DecisionClient::take_out(Ticket ticket) {
  auto node = pending_.extract(ticket);
  due_.erase(ticket);
  counts_.remove(node.mapped().request.shard);
  return node;
}

// ---- asked of leaders ----

PendingDecision DecisionClient::pending_for(const Question& question, Instant now) {
  const auto& [spec, keys, request, implicit, never, patience, ban, pass] = question;
  const KeyHash key = keys.hash(request.key);
  PendingDecision pending{.request = {.ledger = {.limit = spec.name, .key = key},
                                      .cost = request.cost,
                                      .priority = std::string(request.priority),
                                      .peek = request.peek,
                                      .implicit = implicit != nullptr ? implicit->spec : nullptr,
                                      .reserve = request.reserve && !request.peek,
                                      .charge = request.charge,
                                      .is_hold = request.is_hold},
                          .begun = now.slow,
                          .deadline = now.slow + patience,
                          .retry_at = now.slow,
                          .look_again = now.slow,
                          .wait_until = now.slow,
                          .user = request.user,
                          .key = std::string(request.key),
                          .terms = DecisionTerms::of(spec, request, never)};
  pending.request.shard = keys.home(key, node_.config.shards);
  pending.request.seed_generation = node_.config.key_seed.generation;
  pending.request.ban = ban != nullptr ? *ban : BanAsk();
  if (spec.needs_key_text() || ban != nullptr) {
    pending.request.key_text = request.key.substr(0, bucket::kKeyMax);
  }
  if (request.wait > Duration::zero()) {
    pending.wait_until = now.slow + request.wait;
    pending.deadline = std::max(pending.deadline, pending.wait_until + kPendingPatience);
  }
  if (may_queue(request)) {
    pending.request.queue.set(
        {.arrival = request.queueing->arrival, .group = request.queueing->group});
  }
  pending.regional = regions_.is_regional(spec, implicit != nullptr);
  pending.in_memory = bucket::kind_of(spec) == bucket::LimitKind::kInMemory;
  name(pending, question);
  if (spec.has_slots()) {
    slots_.prepare(pending, spec, request, now);
  }
  return pending;
}

std::optional<Decision> DecisionClient::begin(PendingDecision&& pending, Instant now) {
  // What may have to be called off needs room to remember that.
  const ShardId shard = pending.request.shard;
  const bool refundable =
      pending.refundable() || std::ranges::any_of(pending.others, &PendingDecision::refundable);
  if (counts_.is_full(shard) || (refundable && reservations_.full(shard))) {
    return Decision{.verdict = Verdict::kTooManyWaiting};
  }
  Unheard& unheard = unheard_.at(shard.value());
  unheard.since = std::min(unheard.since, now.slow);
  if (now.slow >= unheard.counted_from + kPendingPatience) {
    unheard = {.since = unheard.since, .counted_from = now.slow};
  }
  pending.has_room = now.slow - kAskAgain - 3 * limits_.peers().farthest() < unheard.since;
  if (pending.has_room) {
    node_.outbox.backpressure().enter(now.slow, InRoom(pending).age);
  } else if (!pending.request.charge &&
             (++unheard.count > kUnheardMax ||
              (pending.wait_until <= pending.begun && limits_.is_leaderless(shard)))) {
    COVERED("a shard that decides nothing is sent no more requests");
    return pending.unanswered_decision();
  }
  if (pending.multi == 0) {
    pending.request.ticket = node_.outbox.new_ticket();
    pending_of_[pending.client] = pending.request.ticket;
  }
  const Ticket ticket = pending.request.ticket;
  pending.asked = now.fast;
  counts_.add(shard);
  ask(pending_.emplace(ticket, std::move(pending)).first->second, now);
  return std::nullopt;
}

DecisionClient::InRoom::InRoom(const PendingDecision& pending)
    : begun(pending.begun),
      age(pending.request.slot.wanted && pending.wait_until > begun ? Backpressure::kAgeOfWaiters
                                                                    : Duration::zero()),
      shard(pending.request.shard),
      logged(pending.request.strict),
      in_memory(pending.in_memory) {}

void DecisionClient::note_reply(PendingDecision& pending, NodeId from, const DecisionReply& reply,
                                Instant now) {
  const bool decided = !reply.elsewhere && !reply.unknown;
  if (decided) {
    unheard_[pending.request.shard.value()] = {};
    pending.misses = 0;
  }
  if (std::exchange(pending.has_room, false)) {
    const bool was_queued = reply.slots.allowed > 0 && reply.slots.free == 0 &&
                            pending.wait_until > pending.begun &&
                            reply.verdict != Verdict::kTooManyWaiting;
    InRoom request(pending);
    request.logged = request.logged || reply.logged;
    leave_room(request, from, decided && !was_queued, now);
  }
}

void DecisionClient::leave_room(const InRoom& request, NodeId from, bool tells_load, Instant now) {
  node_.outbox.backpressure().leave(request.begun - request.age, now.slow);
  if (tells_load) {
    unheard_[request.shard.value()] = {};
    // A commit may have gone to another region, however near its leader is.
    const Duration far =
        request.in_memory ? limits_.peers().distance(from) : limits_.peers().farthest();
    node_.outbox.backpressure().note_delay(now.slow - request.begun - 3 * far, request.logged);
  }
}

void DecisionClient::ask(PendingDecision& pending, Instant now) {
  pending.look_again = now.slow + kLookAgain;
  const std::uint32_t silent = std::min(pending.unanswered, 2U);
  if (auto report = *pending.request.report; report && pending.unanswered > 0) {
    report->uncharged = false;  // a leader may have counted an earlier copy, and crashed
    pending.request.report.set(report);
  }
  pending.note_copy({.sender = node_.config.boot.low, .number = ++copies_},
                    node_.outbox.term_of(pending.request.shard), now.slow);
  pending.request.slot.wait = limits_.draining()
                                  ? Duration::zero()
                                  : std::max(Duration::zero(), pending.wait_until - now.slow);
  pending.request.ban.wait = std::max(Duration::zero(), pending.wait_until - now.slow);
  ask_at(pending, now.slow + kAskAgain + silent * kAskAgain / 2);
  DecisionRequest copy = pending.request;
  copy.others.reserve(pending.others.size());
  for (PendingDecision& other : pending.others) {
    ++other.unanswered;
    other.request.attempt = copy.attempt;
    other.request.ban.wait = std::max(Duration::zero(), other.wait_until - now.slow);
    copy.others.push_back(other.request);
  }
  node_.outbox.send_to_leader(pending.request.shard, std::move(copy));
}

void DecisionClient::ask_at(PendingDecision& pending, TimePoint at) {
  pending.retry_at = at;
  due_.set(pending.request.ticket, std::min(at, pending.deadline));
}

// A handover between regions takes most of a request's patience, and the next leader may yet need a
// recall and a commit.
void DecisionClient::await_new_leader(PendingDecision& pending, Instant now) const {
  if (!pending.is(State::kPresumingFull) && !pending.terms.never) {
    pending.deadline = std::max(
        pending.deadline,
        std::min(now.slow + 5 * limits_.peers().farthest(), pending.begun + 2 * kPendingPatience));
  }
}

void DecisionClient::new_leader(ShardId shard, Instant now) {
  for (auto& [ticket, pending] : pending_) {
    if (pending.request.shard == shard) {
      await_new_leader(pending, now);
      ask_at(pending, std::min(pending.retry_at, std::max(now.slow, pending.look_again)));
    }
  }
}

void DecisionClient::ask_again(PendingDecision& pending, NodeId from, const DecisionReply& reply,
                               Instant now) {
  if (reply.round.number != 0) {
    node_.outbox.note_term(pending.request.shard, reply.round.term);
    pending.dated = false;  // it is still wanted, whatever the leader makes of the clocks
    pending.end_round();
    return ask_at(pending, now.slow);
  }
  // Its leader may only want to be asked again: the limit is decided otherwise now, or has got
  // patterns that this node has not heard of.
  if (reply.leader == from && !reply.unknown) {
    pending.add_key_text();
  }
  const bool pointed = reply.leader != from &&
                       node_.outbox.leaders().redirected(pending.request.shard, from, reply.leader);
  // One hint is followed at once; hints that lead nowhere must not chase each other.
  const bool at_once = pointed && !pending.pointed;
  if (pointed) {
    await_new_leader(pending, now);
  }
  pending.pointed = at_once;
  const Duration pause =
      at_once ? Duration::zero() : kLookAgain * std::min(1 + pending.misses / 4, 5U);
  ask_at(pending, std::min(pending.retry_at, now.slow + pause));
}

void DecisionClient::on(NodeId from, const DecisionReply& reply, Instant now) {
  const auto found = pending_.find(reply.ticket);
  if (found == pending_.end()) {
    if (const auto request = given_up_.extract(reply.ticket)) {
      leave_room(request.mapped(), from, !reply.elsewhere && !reply.unknown, now);
    }
    return;
  }
  PendingDecision& pending = found->second;
  note_reply(pending, from, reply, now);
  if (pending.request.slot.wanted && !slots_.heard(pending, reply, now)) {
    return ask_at(pending, now.slow);
  }
  if (!reply.unknown) {
    pending.note_answer(reply);
  }
  if (pending.is_outdated(reply)) {
    return;
  }
  if (reply.elsewhere || reply.unknown) {
    return ask_again(pending, from, reply, now);
  }
  if (reply.declined && pending.tries_again(reply)) {
    disband(pending, now);
    return ask_at(pending, now.slow + kLookAgain);
  }
  if (!pending.others.empty()) {
    return finish_jointly(reply.ticket, from, reply, now);
  }
  bool repeats = false;
  Decision decision = decision_from(pending, from, reply, repeats, now);
  if (pending.may_use_leases && pending.unanswered == 0 && decision.verdict == Verdict::kRefused &&
      decision.why() == Reason::kEmpty && use_leases(pending, decision, now)) {
    return;
  }
  settle_refusal(pending, reply, decision, now);
  finish(reply.ticket, std::move(decision), !repeats, now);
}

Decision DecisionClient::decision_from(PendingDecision& pending, NodeId from,
                                       const DecisionReply& reply, bool& repeats, Instant now) {
  Decision decision;
  fill_decision(decision, pending.terms, reply, wall_clock_, node_.config.rules.drift, now);
  repeats = pending.note_call(reply, decision);
  if (pending.terms.source == Source::kHome && !pending.request.slot.wanted &&
      !pending.request.queue && !reply.is_held_up &&
      (reply.verdict == Verdict::kRefused
           ? !(pending.regional && pending.request.peek)
           : reply.verdict == Verdict::kAdmitted && !pending.regional)) {
    keys_.heard(pending.request.ledger.key,
                {.level = level_behind_queue(pending, reply, decision.rate),
                 .asked = pending.asked,
                 .took = now.fast - pending.asked,
                 .own = reply.own,
                 .cost = pending.request.cost,
                 // What a class never gets, others may.
                 .never = decision.verdict == Verdict::kNever && !pending.terms.never &&
                          pending.terms.reserved == 0,
                 .banned_for = reply.banned_for,
                 .reason = reply.reason,
                 .retry_after = pending.terms.reserved == 0 ? reply.retry_after : Duration::max()});
  }
  if (pending.regional) {
    advances_.complete(pending.request.ledger.key, now, decision);
  }
  decision.decided_by = from == node_.config.id ? NodeId() : from;
  return decision;
}

void DecisionClient::settle_refusal(const PendingDecision& pending, const DecisionReply& reply,
                                    Decision& decision, Instant now) {
  // No copy of a closed round is charged, and a call-off would also hit its next request.
  const bool is_closed = reply.round.number != 0;
  const bool asks_again = is_free_use(pending.terms, decision) || pending.wait_until > now.slow;
  if (!decision.admitted() &&
      !(is_closed && decision.refused() && !pending.slot.is_slot() && asks_again)) {
    settle_doubt(pending, decision, now, is_closed);
  }
}

// The tokens that the owner lacks may be in this node's leases.
bool DecisionClient::use_leases(PendingDecision& pending, const Decision& refusal, Instant now) {
  const DecisionRequest& request = pending.request;
  if (const auto paid = keys_.pay(request.ledger.key, request.cost, now)) {
    COVERED("a request that its owner refused is paid from a lease");
    finish(request.ticket,
           {.verdict = Verdict::kAdmitted,
            .source = Source::kBorrowed,
            .remaining = paid->remaining,
            .burst = refusal.burst,
            .rate = refusal.rate,
            .valid_until = paid->valid_until},
           true, now);
    return true;
  }
  if (!keys_.give_back(request.ledger.key, request.cost - refusal.remaining, now)) {
    return false;
  }
  COVERED("leases go back to their owner for a large cost");
  pending.may_use_leases = false;
  pending.end_round();
  ask_at(pending, now.slow + base::milliseconds(3));  // the leases must arrive first
  return true;
}

// Not admitted, and yet some copy of the request may be charged: that is called off where it can
// be. The refund may be lost, so the client must not ask again either way.
void DecisionClient::settle_doubt(const PendingDecision& pending, Decision& decision, Instant now,
                                  bool closed) {
  if (!pending.may_be_charged()) {
    return;
  }
  if (pending.refundable()) {
    COVERED("a request that came to nothing may still be charged: it is called off");
    reservations_.call_off(pending.settlement(), false, now);
    decision.called_off = true;
  }
  // Clients take both as not charged.
  if (decision.verdict == Verdict::kNoRights ||
      (decision.verdict == Verdict::kTooManyWaiting && !closed)) {
    COVERED("nobody knows whether a request was charged");
    decision.verdict = Verdict::kUncertain;
  }
}

void DecisionClient::count(ServedLimit& served, const Decision& decision, Tokens cost,
                           std::string_view key, bool may_wait, Instant now) {
  if (may_wait && decision.verdict == Verdict::kRefused) {
    return;
  }
  served.count(decision, cost);
  const bool refused = decision.verdict == Verdict::kRefused ||
                       decision.verdict == Verdict::kNever || decision.source == Source::kShadow;
  if (refused && !decision.overdraft && !key.empty()) {
    limits_.refused_keys().note(served.config.spec.name, served.keys.hash(key), key, now.slow);
  }
}

void DecisionClient::count_free_use(PendingDecision&& pending, Decision told, Instant now) {
  COVERED("a request that takes no tokens is counted as use");
  pending.client = pending.multi != 0 ? pending.request.ticket : pending.client;
  pending.count_only(std::move(told), node_.outbox.new_ticket(), now.slow + kPendingPatience);
  // An earlier copy may have been called off under its id.
  if (pending.slot.is_slot()) {
    SlotClient::prepare_counted(pending);
  } else if (!pending.clients_id && !pending.settles && !pending.named) {
    pending.request.id = nodes_id({reservations_.new_secret(), reservations_.new_secret()});
  }
  const Ticket ticket = pending_of_[pending.client] = pending.request.ticket;
  counts_.add(pending.request.shard);
  ask(pending_.emplace(ticket, std::move(pending)).first->second, now);
}

void DecisionClient::finish(PendingDecision& pending, Decision decision, bool ours, Instant now) {
  if (pending.told) {
    pending.state = decision.admitted() ? State::kCounted : State::kCounting;
    decision = std::move(*pending.told);
  } else if (is_free_use(pending.terms, decision) &&
             !(pending.is(State::kPresumingFull) && pending.unanswered > 0)) {
    return count_free_use(std::move(pending), std::move(decision), now);
  }
  pending_of_.erase(pending.client);
  if (pending.terms.shadow) {
    cast_shadow(decision);
  }
  ServedLimit* const served = limits_.find(pending.request.ledger.limit);
  if (served != nullptr && !pending.request.peek && !pending.request.report) {
    count(*served, decision, pending.request.cost, pending.key, pending.wait_until > pending.begun,
          now);
  } else if (pending.request.implicit && !pending.request.peek) {
    limits_.throttled().count(decision, pending.request.cost, pending.key, now.slow);
  }
  if (pending.slot.is_slot() && decision.admitted()) {
    decision.reservation = SlotClient::id_for(pending, decision);
  }
  if (pending.multi != 0) {
    part_done_(pending, std::move(decision), ours, now);
    return;
  }
  if (pending.settles) {
    return finish_settlement(pending, decision, now);
  }
  if (pending.request.reserve && decision.admitted() && !pending.slot.is_slot()) {
    pending.request.former_id = decision.repeated ? pending.request.former_id : KeyHash{};
    decision.reservation = reservations_.give_out(pending.reservation_for(decision),
                                                  pending.kept_as, pending.user, now);
  }
  node_.outbox.answer(Answer{.ticket = pending.client, .decision = std::move(decision)});
}

void DecisionClient::give_up(PendingDecision& pending, Instant now) {
  std::vector<PendingDecision> others = std::exchange(pending.others, {});
  Decision decision = pending.unanswered_decision();
  settle_doubt(pending, decision, now);
  finish(pending, std::move(decision), true, now);
  for (PendingDecision& other : others) {
    give_up(other, now);
  }
}

void DecisionClient::run(Instant now) {
  if (limits_.draining() && !advances_.empty()) {
    advances_.settle_all(now);
  }
  while (const auto ticket = due_.pop(now.slow)) {
    PendingDecision& pending = pending_.at(*ticket);
    if (now.slow < pending.deadline) {
      ask(pending, now);
      continue;
    }
    COVERED("no leader decided in time");
    give_up(take_out(*ticket).mapped(), now);
  }
}

}  // namespace brigade::node
