// The second half of a request's way, at the leader of its bucket's shard. decide/request_path.cc
// has the first half.
//
//   in:   repeat -> ban -> change -> advance -> refill -> queue -> take
//   out:  queue -> ban -> advance -> repeat -> send
//
// On the way in, each stage may answer the request, hold it, or note something in its Screening:
//
//   repeat   Sends back a late or doubled copy, so that no request is charged twice.
//   ban      Notes that the key is banned or paused.
//   change   Holds the request while its limit is being changed.
//   advance  Holds it while other regions return the tokens that it needs.
//   refill   Holds it for a moment if a crash has just emptied its bucket.
//   queue    Notes that earlier requests come first, and gives it a place if it may wait. A banned
//            request passes this stage by, so it gets no place and delays nobody.
//   take     Asks the key's slots, the owner's bucket or counter, or for a strict limit the log.
//            A strict request skips change, advance and refill: the log puts it in order.
//
// A request that is banned or behind a queue still reaches the take, but only peeks there. So it
// takes no tokens and no slot, whatever its bucket has, and its answer can tell the true level and
// wait. On the way out, conclude() has the queue and the ban turn that answer into their refusals.
//
// A held request begins again from the first stage, with its Screening. The parts of a joint
// request each go this way twice in one step, as a trial and then in earnest (protocol 6.30).
#include "node/leader/owner_path.h"

#include <bit>
#include <map>
#include <ranges>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"

namespace brigade::node {
namespace {

Wait wait_for_log(const OwnerRequest& request) {
  const bucket::LimitSpec* const spec = request.spec();
  const bool is_quota = request.found.table != nullptr || (spec != nullptr && spec->has_windows());
  return is_quota ? Wait::kCounters : Wait::kLog;
}

bool has_part(std::uint32_t parts, std::size_t part) {
  return ((parts >> part) & 1U) != 0;
}

// The positions of the bits that are set.
auto parts_in(std::uint32_t parts) {
  return std::views::iota(std::size_t{0}, static_cast<std::size_t>(std::bit_width(parts))) |
         std::views::filter([parts](std::size_t part) { return has_part(parts, part); });
}

// The reply to the first part is also the whole one, and keeps those to the others.
void set_part(DecisionReply& whole, std::size_t part, DecisionReply&& reply) {
  DecisionReply& place = part_at(whole, part);
  reply.others = std::move(place.others);
  place = std::move(reply);
}

Tokens kept_from(const OwnerRequest& request) {
  return request.spec()->kept_from(request.asked.priority, request.spec()->burst);
}

}  // namespace

// ---- arriving and waiting ----

// A request of a closed round is sent back, unless a copy of it is already held here. Its node
// would then begin a new round, and ignore the answer to the held copy.
void OwnerPath::on(NodeId from, const DecisionRequest& asked, Instant now) {
  if (parts_.repeated.awaits_log(asked.ticket)) {
    return;  // the answer to the earlier copy will do
  }
  if (asked.advance && !parts_.advances.is_new(asked)) {
    return;
  }
  if ((parts_.repeated.is_overdue(asked, now.slow) || parts_.repeated.is_closed(asked)) &&
      !waiting_.has_round_of(from, asked)) {
    return send(from, parts_.repeated.round_sent_back(asked));
  }
  if (asked.attempt_age > Duration::zero()) {
    first_refill_.open(now.slow);
  }
  decide_or_hold(from, HeldRequest::of(asked, now.slow), now);
}

OwnerRequest OwnerPath::open(NodeId from, const HeldRequest& held, std::size_t part) const {
  const DecisionRequest& asked = part_at(held.request, part);
  return {asked, from, context_.store.engine_of(asked.ledger, asked.key_text, asked.only_counts),
          held.screening_of(part)};
}

void OwnerPath::decide_or_hold(NodeId from, HeldRequest held, Instant now) {
  waiting_.remove(from, held.request.ticket);  // the same request waits once
  OwnerRequest request = open(from, held, 0);
  for (std::size_t part = 1; part <= held.request.others.size(); ++part) {
    request.others.push_back(open(from, held, part));
  }
  if (const Hold reason = advance(request, now)) {
    held.keep(request);
    waiting_.add(*reason, from, std::move(held));
  }
}

void OwnerPath::resume(Wait reason, Instant now, const KeyHash* key) {
  HeldRequests taken = waiting_.take(reason, now.slow, key);
  // Oldest first, or one node's newer requests could use up every chunk that the log grants.
  std::multimap<TimePoint, HeldRequests::value_type*> by_age;
  for (auto& one : taken) {
    by_age.emplace(one.second.since, &one);
  }
  for (const auto& [since, one] : by_age) {
    decide_or_hold(one->first.first, std::move(one->second), now);
  }
}

void OwnerPath::send_back(std::initializer_list<Wait> reasons) {
  HeldRequests all;
  for (const Wait reason : reasons) {
    all.merge(waiting_.take_all(reason));
  }
  for (const auto& [who, held] : all) {
    send(who.first, parts_.rotation.not_here<DecisionReply>(who.second, false));
  }
}

// ---- the way in ----

OwnerPath::Hold OwnerPath::advance(OwnerRequest& request, Instant now) {
  const DecisionRequest& asked = request.asked;
  Logged logged = 0;
  for (std::size_t i = 0; i <= request.others.size(); ++i) {
    const OwnerRequest& part = part_at(request, i);
    // The log may have forgotten a request that the owner has charged.
    logged |= part.found.is_strict() && !parts_.owned.has_charged(part.asked.ticket) ? 1U << i : 0U;
  }
  std::optional<DecisionReply> early;
  if (!can_decide(request)) {
    early = {.ticket = asked.ticket, .verdict = Verdict::kNoRights};
    parts_.repeated.note(asked, *early);
  } else if (parts_.rotation.under_way()) {
    return wait_for_log(request);
  } else if (early = parts_.repeated.screen(request, parts_.sessions.stamp(now.slow)); !early) {
    parts_.bans.screen(request, now);
    early = request.others.empty() ? std::nullopt : screen_others(request, logged, now);
  }
  if (early) {
    send(request.from, *std::move(early));
    return std::nullopt;
  }
  return logged != 0 ? take_from_log(request, logged, now) : take_from_owner(request, now);
}

bool OwnerPath::can_decide(const OwnerRequest& request) const {
  const DecisionRequest& asked = request.asked;
  const ConfigRecord* const advanced =
      asked.advance ? context_.store.limit(asked.ledger.limit) : nullptr;
  return decides_keys_of(asked.seed_generation) &&
         !((asked.only_counts || asked.report) && request.found.table == nullptr) &&
         (advanced == nullptr || advanced->spec.exempt ||
          bucket::kind_of(advanced->spec) != bucket::LimitKind::kStrict);
}

std::optional<DecisionReply> OwnerPath::screen_others(const OwnerRequest& request, Logged logged,
                                                      Instant now) const {
  bool has_changed = SlotServer::decides(request) ||
                     (logged > 1 && context_.store.meta().version < kJointTakesVersion);
  for (const std::size_t i : parts_in(logged)) {
    has_changed = has_changed || !part_at(request.asked, i).strict;
  }
  for (const OwnerRequest& other : request.others) {
    if (auto reply = parts_.repeated.screen(other, parts_.sessions.stamp(now.slow))) {
      reply->ticket = request.asked.ticket;
      return reply;
    }
    has_changed = has_changed || SlotServer::decides(other);
  }
  if (!has_changed) {
    return std::nullopt;
  }
  return DecisionReply{.ticket = request.asked.ticket,
                       .verdict = Verdict::kNoRights,
                       .declined = true,
                       .strict = has_part(logged, 0) || request.asked.strict};
}

OwnerPath::Hold OwnerPath::screen(OwnerRequest& request, Instant now) {
  const DecisionRequest& asked = request.asked;
  if (parts_.owned.changing(asked.ledger.limit, asked.ledger.key)) {
    return Wait::kChange;
  }
  if (!asked.advance && parts_.advances.holds_back(request, now)) {
    return Wait::kRecall;
  }
  if (first_refill_.is_open(now.slow) && awaits_refill(request, now)) {
    COVERED("a request waits for the refill of a bucket that a crash has emptied");
    return Wait::kRefill;
  }
  return asked.advance || parts_.queues.screen(request, now) ? Hold() : Wait::kQueue;
}

bool OwnerPath::awaits_refill(const OwnerRequest& request, Instant now) {
  const DecisionRequest& asked = request.asked;
  const bucket::LimitSpec* const spec = request.spec();
  if (spec == nullptr || bucket::kind_of(*spec) != bucket::LimitKind::kInMemory || spec->shadow ||
      request.peeks() || asked.charge || asked.advance ||
      (asked.queue && asked.ban.wait > Duration::zero())) {
    return false;
  }
  const auto trial = parts_.owned.decide(request, now, Pass::kTrial);
  return trial && trial->verdict == Verdict::kRefused &&
         first_refill_.holds(asked.ledger.key, trial->retry_after, spec->rate.time_for(asked.cost),
                             now.slow);
}

// ---- the take ----

OwnerPath::Hold OwnerPath::take_from_owner(OwnerRequest& request, Instant now) {
  const DecisionRequest& asked = request.asked;
  parts_.owned.want(now);
  if (!parts_.owned.in_authority(now)) {
    return wait_for_log(request);
  }
  if (!request.others.empty()) {
    DecisionReply reply;
    const Hold reason = take_jointly(request, 0, false, now, reply);
    if (!reason) {
      send_decision(request.from, std::move(reply), parts_.owned.until(), now);
    }
    return reason;
  }
  if (const Hold reason = screen(request, now)) {
    return reason;
  }
  if (asked.advance && parts_.queues.has(asked.ledger.key)) {
    send(request.from, DecisionReply{.ticket = asked.ticket});
    return std::nullopt;
  }
  const bool is_slot = SlotServer::decides(request);
  if (is_slot && parts_.slots.repeats_grant(asked, now)) {
    return std::nullopt;
  }
  auto reply = is_slot ? parts_.slots.decide(request, parts_.memory.claim_slot(request), now)
               : asked.advance ? parts_.advances.give(request, now)
                               : parts_.owned.decide(request, now);
  if (!reply) {
    return wait_for_log(request);
  }
  conclude(request, *reply, false, now);
  is_slot ? parts_.slots.answer(request, *std::move(reply), now)
          : send_decision(request.from, *std::move(reply), parts_.owned.until(), now);
  return std::nullopt;
}

OwnerPath::Hold OwnerPath::screen_for_log(OwnerRequest& request, Logged logged, Instant now) {
  for (const std::size_t i : parts_in(logged)) {
    OwnerRequest& part = part_at(request, i);
    request.waits_at = i;
    if (i > 0) {
      parts_.bans.screen(part, now);
    }
    if (!parts_.owned.quotas().is_logged(part.found, part.asked.ledger.key, now)) {
      parts_.owned.want(now);
      return wait_for_log(part);
    }
    if (!parts_.queues.screen(part, now)) {
      return Wait::kQueue;
    }
  }
  request.waits_at = 0;
  return std::nullopt;
}

OwnerPath::Hold OwnerPath::take_from_log(OwnerRequest& request, Logged logged, Instant now) {
  const DecisionRequest& asked = request.asked;
  if (const Hold reason = screen_for_log(request, logged, now)) {
    return reason;
  }
  Requester requester{.node = request.from, .ticket = asked.ticket, .logged = logged};
  if (!request.others.empty()) {
    DecisionReply others;
    if (const Hold reason = take_beside_log(request, logged, now, others)) {
      return reason;
    }
    requester.others = std::make_shared<const DecisionReply>(std::move(others));
  }
  if (!parts_.repeated.begin_logging(request)) {
    return std::nullopt;  // it is asked again
  }
  if (logged != 1 || request.screening.ban != Screening::Ban::kUnconcerned || asked.queue ||
      request.screening.held_back) {
    HeldRequest watched{.request = asked, .since = now.slow};
    watched.keep(request);
    requester.watched = std::make_shared<const HeldRequest>(std::move(watched));
  }
  const std::optional<UseReport>& report = *asked.report;
  const std::int64_t window = report ? parts_.owned.quotas().window_before(
                                           *request.found.table, asked.ledger.key, report->age, now)
                                     : 0;
  std::vector<StrictTake> takes;
  takes.reserve(static_cast<std::size_t>(std::popcount(logged)));
  for (const std::size_t i : parts_in(logged)) {
    const OwnerRequest& part = part_at(request, i);
    takes.push_back(parts_.strict.take_for(part, kept_from(part), context_.store,
                                           !parts_.memory.claim_strict_key(part), window));
  }
  parts_.strict.decide(std::move(requester), std::move(takes), now.slow);
  return std::nullopt;
}

OwnerPath::Hold OwnerPath::take_beside_log(OwnerRequest& request, Logged logged, Instant now,
                                           DecisionReply& out) {
  const bool has_others = std::cmp_less_equal(std::popcount(logged), request.others.size());
  if (has_others) {
    parts_.owned.want(now);
    if (!parts_.owned.in_authority(now)) {
      return wait_for_log(request);
    }
  }
  bool fits = has_others;
  bool is_held_back = false;  // by a ban or a queue, of which the log knows nothing
  for (const std::size_t i : parts_in(logged)) {
    const OwnerRequest& part = part_at(request, i);
    is_held_back = is_held_back || part.peeks();
    fits = fits && parts_.strict.surely_fits(part, kept_from(part), context_.store,
                                             parts_.sessions.stamp(now.slow));
  }
  if (const Hold reason = take_jointly(request, logged, !fits, now, out)) {
    return reason;
  }
  for (const std::size_t i : parts_in(logged)) {
    OwnerRequest& part = part_at(request, i);
    if (bool& spared = part_at(out, i).spared; (spared || is_held_back) && !part.peeks()) {
      spared = part.screening.is_spared = part.screening.refusal_counts_towards_ban = true;
    }
  }
  return std::nullopt;
}

OwnerPath::Hold OwnerPath::take_jointly(OwnerRequest& request, Logged logged, bool in_doubt,
                                        Instant now, DecisionReply& out) {
  out.others.resize(request.others.size());
  const Logged of_owner = ~logged & (~Logged{0} >> (31 - request.others.size()));
  // Whether its trial lets the other parts be taken, if it is enforced.
  const auto passes = [&](const OwnerRequest& part, const DecisionReply& trial) {
    return trial.verdict == Verdict::kAdmitted &&
           (!part.peeks() || parts_.owned.has_charged(part.asked.ticket));
  };
  bool is_refused = false;
  for (const std::size_t i : parts_in(of_owner)) {
    OwnerRequest& part = part_at(request, i);
    parts_.bans.screen(part, now);
    const Hold reason = screen(part, now);
    auto trial = reason ? std::nullopt : parts_.owned.decide(part, now, Pass::kTrial);
    if (!trial) {
      COVERED("a joint request waits for one of its parts");
      request.waits_at = i;
      return reason.value_or(wait_for_log(part));
    }
    is_refused = is_refused || !(passes(part, *trial) || part.asked.is_excused(trial->verdict));
    set_part(out, i, *std::move(trial));
  }
  const bool spares = is_refused || (in_doubt && context_.rules.bug != Bug::kHeldForRefusal);
  for (const std::size_t i : parts_in(of_owner)) {
    OwnerRequest& part = part_at(request, i);
    DecisionReply& reply = part_at(out, i);
    const bool has_passed = passes(part, reply);
    const bool is_charged = parts_.owned.has_charged(part.asked.ticket);
    if (spares && (has_passed || part.asked.is_excused(reply.verdict)) && !is_charged) {
      COVERED("a part of a joint request is spared");
      reply.spared = part.screening.is_spared = true;
    } else if (has_passed && !is_charged) {
      set_part(
          out, i,
          parts_.owned.decide(part, now, Pass::kAfterTrial)
              .value_or(DecisionReply{.ticket = part.asked.ticket, .verdict = Verdict::kNoRights}));
    }
    conclude(part, reply, false, now);
  }
  for (const std::size_t i : parts_in(logged)) {
    part_at(out, i).spared = is_refused;
  }
  out.round.number = is_refused ? request.asked.round.number : out.round.number;
  return std::nullopt;
}

// ---- the way out ----

void OwnerPath::conclude(const OwnerRequest& request, DecisionReply& reply, bool is_strict,
                         Instant now) {
  const DecisionRequest& asked = request.asked;
  // No ban may begin behind a Handover, where it would reach no other leader. Nor is it a key's
  // fault if a crash has blocked its slots.
  const bool is_excused =
      parts_.rotation.under_way() ||
      (reply.reason == Reason::kNoSlot && parts_.slots.is_short_by_unknown(asked.ledger.key));
  parts_.queues.review(request, reply);
  // A block may have begun since the screening.
  if (reply.retry_after == Duration::max()) [[unlikely]] {
    parts_.queues.tell_block(asked.ledger.limit, asked.ledger.key, asked.charge, reply, now);
  }
  // A ban that began after another copy was charged does not take that admission back.
  if (!asked.advance && (!reply.again || reply.verdict != Verdict::kAdmitted)) {
    parts_.bans.review(request, reply, is_excused, now);
  }
  parts_.advances.review(request, reply, now);
  if (!is_strict && is_clients(asked.id)) {  // `again` then says that another request has paid
    reply.again = reply.call != 0 && reply.call != asked.call.number;
  }
  parts_.repeated.note(asked, reply);
  context_.totals.decided += asked.advance ? 0 : 1;
}

void OwnerPath::decided_strictly(std::span<const Requester> requests,
                                 std::span<const StrictAnswer> answers, bool is_logged,
                                 Instant now) {
  for (const Requester& to : requests) {
    const auto takes = static_cast<std::size_t>(std::popcount(to.logged));
    if (takes > answers.size()) {
      return;
    }
    reply_strictly(to, answers.first(takes), is_logged, now);
    answers = answers.subspan(takes);
  }
}

void OwnerPath::reply_strictly(const Requester& to, std::span<const StrictAnswer> answers,
                               bool is_logged, Instant now) {
  static const DecisionRequest kUnwatched;  // no review has anything to say of it
  const auto open_part = [&](std::size_t i) {
    return to.watched ? open(to.node, *to.watched, i) : OwnerRequest(kUnwatched);
  };
  if (std::ranges::contains(answers, Applied::kNotStrict, &StrictAnswer::applied) ||
      std::ranges::any_of(parts_in(to.logged), [&](std::size_t i) {
        return parts_.bans.was_screened_early(open_part(i));
      })) {
    return send(to.node, parts_.rotation.not_here<DecisionReply>(to.ticket, false));
  }
  DecisionReply whole = to.others ? *to.others : DecisionReply();
  std::uint64_t round = whole.round.number;
  auto answer = answers.begin();
  for (const std::size_t i : parts_in(to.logged)) {
    OwnerRequest part = open_part(i);
    if (answer->spared && !part.peeks()) {
      part.screening.is_spared = part_at(whole, i).spared = true;
    }
    DecisionReply reply =
        StrictBatches::reply_to(i == 0 ? to.ticket : part.asked.ticket, *answer++);
    reply.spared = part_at(whole, i).spared;
    conclude(part, reply, true, now);
    const bool has_taken = reply.verdict == Verdict::kAdmitted && !part.peeks();
    const auto attempt = i == 0      ? parts_.repeated.note_logged(reply)
                         : has_taken ? std::optional(part.asked.attempt)
                                     : std::nullopt;
    if (attempt && !reply.spared && (!reply.again || reply.call != 0)) {
      parts_.owned.note_charge(reply, *attempt, now);
    }
    round = std::max(round, reply.round.number);
    set_part(whole, i, std::move(reply));
  }
  whole.round.number = round;
  if (!to.others) {
    return send(to.node, std::move(whole));
  }
  // A commit proves that this node still led when it took the other parts.
  send_decision(to.node, std::move(whole), is_logged ? base::kNever : parts_.owned.until(), now);
}

void OwnerPath::send_decision(NodeId to, DecisionReply&& reply, base::TimePoint expires,
                              Instant now) {
  const bool is_early = context_.rules.bug == Bug::kJointReplyEarly && !reply.others.empty();
  if (is_early || !parts_.owned.quotas().withhold(to, reply, now.slow)) {
    send(to, std::move(reply), expires);
  }
}

// ---- the short way ----

// A refusal that counts is left to a turn, which can propose the ban that it may begin.
[[gnu::noinline]] std::optional<DecisionReply> OwnerPath::decide_beside_bans(const KeyRequest& take,
                                                                             Instant now) {
  const ConfigRecord* policy = context_.store.policy_of(take.limit, take.key, take.text);
  const bool subject = !take.charge && (policy == nullptr || BanGate::applies_to(policy->spec));
  const Duration left = subject ? parts_.bans.left_of(take.key, now) : Duration::zero();
  const bool banned = left > Duration::zero();
  KeyRequest screened = take;
  screened.peek = take.peek || banned;
  screened.reserve = take.reserve && !banned;
  auto reply = parts_.owned.decide(screened, now);
  const bucket::LimitSpec* const spec = policy != nullptr ? &policy->spec : take.implicit;
  const bool counts = subject && !screened.peek && (spec == nullptr || spec->ban.enabled());
  if (!reply || (counts && reply->verdict == Verdict::kRefused)) {
    return std::nullopt;
  }
  if (banned) {
    parts_.bans.overrule(take.limit.text, *reply, left);
  }
  return reply;
}

}  // namespace brigade::node
