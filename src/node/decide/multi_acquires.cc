#include "node/decide/multi_acquires.h"

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
#include "node/decide/open_request.h"
#include "node/decide/take_plan.h"
#include "node/features/quotas/decide/quota_requests.h"

namespace brigade::node {
namespace {

constexpr std::uint8_t kRetakesMax = 8;
// How long a refusal waits for the other limits, which only refine its retry time.
constexpr Duration kOtherPartsTimeout = base::milliseconds(200);

// The limit said no, as opposed to nobody deciding.
bool is_refusal(const Decision& decision) {
  return decision.refused() || decision.verdict == Verdict::kNever;
}

Duration wait_of(const Decision& decision) {
  return decision.verdict == Verdict::kNever ? Duration::max() : decision.retry_after;
}

// The part of a limit with only ceilings. Nothing is taken for it.
Decision free_part() {
  return {.verdict = Verdict::kAdmitted, .exempt = true};
}

bool is_free_part(const Decision& part) {
  return part.exempt && part.source == Source::kLocal;
}

// A look that nobody answered tells nothing.
void keep_look(RequestPart& part, Decision look) {
  if (look.admitted() || is_refusal(look)) {
    part.take.decision = std::move(look);
  }
}

// Reports the level of an admitted part as it is once its tokens are back.
void undo_remaining(Decision& part, const AcquireRequest& request) {
  const bool taken = part.source != Source::kShadow && !request.peek;
  const bool only_slots = part.slots > 0 && part.rate == Rate{};
  const Tokens back = only_slots ? Tokens::whole(1) : request.cost;
  part.remaining = std::min(part.burst, part.remaining + (taken ? back : Tokens{}));
  part.free_slots = std::min(part.slots, part.free_slots + (taken ? 1 : 0));
  part.reservation = {};
  part.called_off = taken;
}

auto shares_in(OpenRequest& open) {
  return std::views::filter(
      open.parts, [](const RequestPart& part) { return part.take.from == PartTake::From::kShare; });
}

std::span<const RequestPart> parts_before(const OpenRequest& open, const RequestPart& part) {
  return {open.parts.data(), &part};
}

// The part, with the costs of the earlier parts of the same spread limit.
AcquireRequest with_earlier(const OpenRequest& open, const RequestPart& part) {
  AcquireRequest sum = part.request;
  for (const RequestPart& earlier : parts_before(open, part)) {
    if (earlier.request.limit == sum.limit && !earlier.request.peek && sum.cost > Tokens{}) {
      sum.cost = std::min(sum.cost + earlier.request.cost, Tokens::micro(Tokens::kMaxMicro));
    }
  }
  return sum;
}

// The lists keep their memory.
void restart(Taking& taking, Instant now) {
  BRIGADE_CHECK(taking.held.empty() && taking.in_flight == 0);
  taking.owned.clear();
  taking = {.owned = std::move(taking.owned),
            .held = std::move(taking.held),
            .begun = now.slow,
            .borrows_from = now.slow};
}

void count_demand(const OpenRequest& open, ServedLimit& served, const AcquireRequest& request,
                  Instant now) {
  const bool is_new =
      open.taking.retakes == 0 && (request.queueing == nullptr || !request.queueing->is_retry);
  if (is_new && !request.peek && served.demand) {
    served.demand->offer(request.cost, now.slow);
  }
}

void hold_at_owner(OpenRequest& open, RequestPart& part, Hold::AtOwner&& owned) {
  part.take.hold = Hold(std::move(owned));
  open.taking.held.push_back(&part);
}

// The same where this node is the owner.
void hold_here(OpenRequest& open, RequestPart& part, SettlementRequest&& kept) {
  const std::uint64_t call = kept.call.number;
  hold_at_owner(open, part,
                {.settle = std::move(kept), .ours = !part.take.decision.repeated, .call = call});
}

void await_reply(OpenRequest& open, const DecisionClient::PartId& id) {
  open.parts[id.index].take.message = id.ticket;
  ++open.taking.in_flight;
}

// A clock that was read after the take, and before its rights ended, proves it.
void prove_takes(OpenRequest& open, Instant now) {
  for (RequestPart& part : open.parts) {
    if (now.fast > open.taking.taken && now.fast < part.take.decision.valid_until) {
      part.take.decision.valid_until = base::kNever;
    }
  }
}

Decision sum_up_admission(const OpenRequest& open) {
  Decision sum = open.parts.front().take.decision;
  sum.each.reserve(open.parts.size());
  std::optional<Tokens> least;
  for (const RequestPart& part : open.parts) {
    const Decision& one = sum.each.emplace_back(part.take.decision);
    if (!is_free_part(one)) {
      least = std::min(least.value_or(one.remaining), one.remaining);
    }
    sum.valid_until = std::min(sum.valid_until, one.valid_until);
    sum.repeated = sum.repeated || one.repeated;
    if (one.source != Source::kLocal) {
      sum.source = one.source;
    }
  }
  sum.verdict = Verdict::kAdmitted;
  sum.remaining = least.value_or(Tokens{});
  return sum;
}

}  // namespace

MultiAcquires::MultiAcquires(LocalLimits& limits, DecisionClient& decisions,
                             ReservationClient& reservations, SlotClient& slots, Outbox& outbox)
    : limits_(limits),
      decisions_(decisions),
      reservations_(reservations),
      advances_(decisions.advances()),
      outbox_(outbox),
      holds_(limits, reservations, slots) {
  decisions_.on_part([this](const PendingDecision& pending, Decision decision, bool ours,
                            Instant now) { on_part(pending, std::move(decision), ours, now); });
}

std::optional<Decision> MultiAcquires::acquire(OpenRequest& open, Instant now) {
  if (auto refusal = begin(open, now)) {
    return refusal;
  }
  const RequestPart* const hopeless = find_hopeless(open);
  auto decided = hopeless != nullptr ? refuse(open, *hopeless, now) : advance(open, now);
  if (!decided) {
    under_way_.emplace(open.ticket, &open);
  }
  return decided;
}

std::optional<Decision> MultiAcquires::begin(OpenRequest& open, Instant now) {
  restart(open.taking, now);
  for (RequestPart& part : open.parts) {
    AcquireRequest& request = part.request;
    ServedLimit* const served = limits_.find(request.limit);
    if (const auto refusal = limits_.refusal(served, request)) {
      return Decision{.verdict = *refusal, .refused_by = open.index_of(part)};
    }
    // A second part with the same name would be taken for a copy of the first.
    const auto is_twin = [&](const RequestPart& earlier) {
      const AcquireRequest& other = earlier.request;
      return other.call == request.call && other.limit == request.limit && other.key == request.key;
    };
    if (std::ranges::any_of(parts_before(open, part), is_twin)) {
      request.call = {};
    }
    if (open.waiter) {
      part.take = {};  // it may have been tried before
    }
    if (served->config.spec.has_only_ceilings()) {
      part.take.decision = free_part();
      count_demand(open, *served, request, now);
    } else if (served->has_owner) {
      part.take.from = PartTake::From::kOwner;
      open.taking.owned.push_back(&part);
    } else {
      part.take.from = PartTake::From::kShare;
    }
  }
  std::ranges::sort(open.taking.owned, {},
                    [](const RequestPart* part) { return std::pair(part->request.limit, part); });
  return std::nullopt;
}

const RequestPart* MultiAcquires::find_hopeless(OpenRequest& open) {
  for (RequestPart* const part : open.taking.owned) {
    const bucket::LimitSpec& spec = limits_.find(part->request.limit)->config.spec;
    if (auto refusal = spec.shadow ? std::nullopt : refusal_for_good(spec, part->request)) {
      part->take.decision = *std::move(refusal);
      return part;
    }
  }
  return nullptr;
}

// ---- shares ----

std::optional<Decision> MultiAcquires::advance(OpenRequest& open, Instant now) {
  Taking& taking = open.taking;
  BRIGADE_CHECK(taking.phase == Taking::Phase::kShares);
  const bool has_asked = taking.asked > 0 || !taking.advanced.empty();
  const bool come_last = open.waiter && !has_asked && shares_come_last(open, limits_);
  if (RequestPart* const lacking = come_last ? nullptr : find_short(open, now)) {
    return wait_or_refuse(open, *lacking, now);
  }
  const auto can_undo = [&](const RequestPart& part) {
    return limits_.share_of(part.request.limit)->can_undo(with_earlier(open, part));
  };
  if (come_last ||
      (!has_asked && !taking.owned.empty() && !std::ranges::all_of(shares_in(open), can_undo) &&
       !(open.waiter && shares_come_first(open, limits_, refusals_, now)))) {
    taking.phase = Taking::Phase::kOwnersFirst;
    // If an owner refuses, these had enough, whatever has become of their leases by then.
    for (RequestPart& part : shares_in(open)) {
      look_at(open, part, now);
      part.take.decision.verdict = Verdict::kRefused;
    }
  } else if (RequestPart* const refused = take_shares(open, now)) {
    return wait_or_refuse(open, *refused, now);
  } else {
    taking.phase = Taking::Phase::kOwners;
  }
  taking.taken = now.fast;
  return has_asked ? ask_next(open, now) : ask_owners(open, now);
}

RequestPart* MultiAcquires::find_short(OpenRequest& open, Instant now) {
  for (RequestPart& part : shares_in(open)) {
    SharedLimit* const limit = limits_.share_of(part.request.limit);
    const AcquireRequest request = with_earlier(open, part);
    if (limit == nullptr || limit->is_short(request, now)) {
      const bool admitted = take_share(part, request, now);
      BRIGADE_CHECK(!admitted);
      return &part;
    }
  }
  return nullptr;
}

RequestPart* MultiAcquires::take_shares(OpenRequest& open, Instant now) {
  for (RequestPart& part : shares_in(open)) {
    if (!take_share(part, part.request, now)) {
      give_back_shares(open, now);
      return &part;
    }
  }
  for (RequestPart& part : shares_in(open)) {
    if (must_reserve(open, part, AskedAs::kShare, limits_)) {
      part.take.decision.reservation =
          reservations_.reserve(limits_.share_of(part.request.limit)->ledger(), part.take.decision,
                                part.request.cost, now);
    }
  }
  return nullptr;
}

bool MultiAcquires::take_share(RequestPart& part, const AcquireRequest& request, Instant now) {
  Decision& decision = part.take.decision = {.verdict = Verdict::kNoRights};
  if (SharedLimit* const limit = limits_.share_of(request.limit)) {
    limit->acquire(request, now, decision, std::exchange(part.take.is_offered, true));
    if (decision.admitted()) {
      part.take.hold = Hold(Hold::InShare{.account = limit->share().account()});
    }
  }
  return decision.admitted();
}

std::optional<Decision> MultiAcquires::wait_or_refuse(OpenRequest& open, RequestPart& part,
                                                      Instant now) {
  Taking& taking = open.taking;
  const AcquireRequest request = with_earlier(open, part);
  Decision& decision = part.take.decision;
  SharedLimit* const limit = limits_.share_of(request.limit);
  if (auto refusal = limits_.refusal(limits_.find(request.limit), request)) {
    COVERED("an acquire of several limits waits while its node drains, or a limit is deleted");
    decision = {.verdict = *refusal};
  } else if (limits_.find(request.limit)->config.spec.has_only_ceilings()) {
    part.take.from = PartTake::From::kNowhere;  // it has lost its rate meanwhile
    decision = free_part();
    return advance(open, now);
  } else if (limit != nullptr && decision.verdict != Verdict::kNever) {
    // At its turn it waits for the refill, unless it has taken other limits already.
    const Duration loan_wait = limit->loan_wait(request, limits_.peers());
    const bool waits = part.queue.queueing.has_turn && taking.asked == 0;
    const TimePoint patience = taking.begun + (waits ? request.wait : Duration::zero());
    const TimePoint until =
        std::max(patience, (waits ? taking.begun : taking.borrows_from) + loan_wait);
    const bool hopeful = limit->hopeful(request, limits_.peers(), now) ||
                         (waits && limit->least_wait(request, now) <= patience - now.slow);
    if (now.slow < until && hopeful && !limit->holds_back(request, now) &&
        !limits_.is_alone(*limit, request, decision, now)) {
      // A wish outlasts its request, and other nodes lack what is borrowed for it.
      limit->wish(request, std::min(until, now.slow + loan_wait), round_);
      if (waits) {
        taking.borrows_from = now.slow;  // its other limits have yet to ask for a loan
      }
      return std::nullopt;
    }
    limit->count_refused(request, decision);
  }
  return refuse(open, part, now);
}

// ---- owners ----

std::optional<Decision> MultiAcquires::ask_owners(OpenRequest& open, Instant now) {
  find_advanced(open, now);
  plan_order(open, limits_, refusals_, now);
  if (RequestPart* const last = part_to_ask_last(open, limits_)) {
    std::erase(open.taking.owned, last);
    open.taking.last = open.taking.owned.emplace_back(last);
  }
  const bool is_joint = decisions_.has_one_owner() && can_ask_jointly(open, limits_) &&
                        (strict_parts(open, limits_) < 2 || decisions_.log_decides_jointly());
  const RequestPart* const refused = is_joint ? ask_jointly(open, now) : nullptr;
  return refused != nullptr ? refuse(open, *refused, now) : ask_next(open, now);
}

void MultiAcquires::find_advanced(OpenRequest& open, Instant now) {
  std::erase_if(open.taking.owned, [&](RequestPart* part) {
    const AcquireRequest& request = part->request;
    const ServedLimit* const served = limits_.find(request.limit);
    if (served == nullptr || !served->config.spec.regional) {
      return false;
    }
    const Question question{.spec = served->config.spec, .keys = served->keys, .request = request};
    const auto is_same = [&](const RequestPart* other) {
      return other->request.limit == request.limit && other->request.key == request.key;
    };
    const bool is_covered = advances_.may_decide(question) && advances_.ask(question, now) &&
                            std::ranges::none_of(open.taking.advanced, is_same);
    if (is_covered) {
      open.taking.advanced.push_back(part);
    }
    return is_covered;
  });
}

bool MultiAcquires::take_advanced(OpenRequest& open, Instant now) {
  const std::vector<RequestPart*> parts = std::exchange(open.taking.advanced, {});
  const auto is_covered = [&](const RequestPart* part) {
    const ServedLimit* const served = limits_.find(part->request.limit);
    return served != nullptr &&
           advances_.covers(
               {.spec = served->config.spec, .keys = served->keys, .request = part->request}, now);
  };
  if (!std::ranges::all_of(parts, is_covered)) {
    COVERED("an advance ends while the other limits of its request are asked");
    open.taking.owned.insert(open.taking.owned.end(), parts.begin(), parts.end());
    return false;
  }
  for (RequestPart* const part : parts) {
    ServedLimit& served = *limits_.find(part->request.limit);
    advances_.take({.spec = served.config.spec, .keys = served.keys, .request = part->request}, now,
                   part->take.decision);
    served.count(part->take.decision, part->request.cost);
  }
  return true;
}

const RequestPart* MultiAcquires::ask_jointly(OpenRequest& open, Instant now) {
  std::vector<DecisionClient::JointPart>& parts = joint_parts_;
  parts.clear();
  bool has_strict = false;
  for (const RequestPart* const part : open.taking.owned) {
    parts.push_back({.served = limits_.find(part->request.limit),
                     .request = part->request,
                     .id = {.multi = open.ticket, .index = open.index_of(*part)}});
    parts.back().request.reserve = must_reserve(open, *part, AskedAs::kJoint, limits_);
    parts.back().request.is_hold = !part->request.reserve;
    if (source_of(parts.back().served->config.spec) == Source::kStrict) {
      has_strict = true;
      std::swap(parts.front(), parts.back());
    }
  }
  if (const RequestPart* refused = nullptr; !has_strict && take_jointly(open, refused, now)) {
    return refused;
  }
  for (DecisionClient::JointPart& part : parts) {
    part.id.ticket = outbox_.new_ticket();
  }
  if (decisions_.acquire_jointly(parts, now)) {
    for (const DecisionClient::JointPart& part : parts) {
      count_demand(open, *part.served, part.request, now);
      await_reply(open, part.id);
    }
    open.taking.asked = parts.size();
  }
  return nullptr;
}

bool MultiAcquires::take_jointly(OpenRequest& open, const RequestPart*& refused, Instant now) {
  const auto passes = [&](const DecisionClient::JointPart& joint) {
    RequestPart& part = open.parts[joint.id.index];
    if (decisions_.try_jointly(joint, now, part.take.decision) && !part.take.decision.admitted()) {
      refused = &part;
    }
    return part.take.decision.admitted();
  };
  const auto stopped = std::ranges::find_if_not(joint_parts_, passes);
  if (stopped != joint_parts_.end()) {
    for (const DecisionClient::JointPart& joint : std::span(joint_parts_.begin(), stopped)) {
      open.parts[joint.id.index].take.decision = {};
    }
    if (refused != nullptr) {
      count_demand(open, *stopped->served, stopped->request, now);
    }
    return refused != nullptr;
  }
  for (const DecisionClient::JointPart& joint : joint_parts_) {
    RequestPart& part = open.parts[joint.id.index];
    SettlementRequest kept;
    count_demand(open, *joint.served, joint.request, now);
    decisions_.take_jointly(joint, now, part.take.decision, kept);
    if (!part.take.decision.admitted()) [[unlikely]] {
      refused = &part;  // its trial had found a reservation that another part has displaced
    } else if (joint.request.reserve && part.take.decision.source != Source::kShadow) {
      hold_here(open, part, std::move(kept));
    }
  }
  open.taking.asked = joint_parts_.size();
  return true;
}

std::optional<Decision> MultiAcquires::ask_next(OpenRequest& open, Instant now) {
  Taking& taking = open.taking;
  while (taking.asked < taking.owned.size() &&
         (taking.in_flight == 0 ||
          (taking.asked > taking.one_by_one && taking.owned[taking.asked] != taking.last))) {
    RequestPart& part = *taking.owned[taking.asked++];
    if (!ask(open, part, now)) {
      return refuse(open, part, now);
    }
  }
  for (RequestPart& part : open.parts) {
    PartTake& take = part.take;
    take.taken_at = take.decision.admitted() ? std::min(take.taken_at, now.slow) : base::kNever;
  }
  if (taking.in_flight > 0) {
    return std::nullopt;
  }
  if (open.waiter && retake_stale(open, now)) {
    return ask_next(open, now);
  }
  if (taking.phase == Taking::Phase::kOwnersFirst) {
    COVERED("borrowed tokens are taken after the other limits have admitted");
    taking.phase = Taking::Phase::kShares;
    taking.borrows_from = now.slow;
    return advance(open, now);
  }
  return take_advanced(open, now) ? admit(open, now) : ask_next(open, now);
}

// A turn keeps its tokens aside until the answer, and a quota does not refill meanwhile.
bool MultiAcquires::retake_stale(OpenRequest& open, Instant now) {
  Taking& taking = open.taking;
  const auto is_stale = [&, retakes = taking.retakes](const RequestPart& part) {
    const ServedLimit* const served = limits_.find(part.request.limit);
    const Decision& told = part.take.decision;
    const Queueing& queueing = part.queue.queueing;
    return served != nullptr && !served->config.spec.has_windows() && told.admitted() &&
           told.source != Source::kShadow && !told.exempt && !part.request.peek &&
           part.request.id.empty() && !queueing.has_turn && part.take.taken_at < now.slow &&
           (now.slow - part.take.taken_at) / (1 << retakes) > queueing.fresh_for;
  };
  if (taking.retakes == kRetakesMax || std::ranges::none_of(open.parts, is_stale)) {
    return false;
  }
  COVERED("a request that may wait takes a limit again, because another took long");
  ++taking.retakes;
  if (std::ranges::any_of(shares_in(open), is_stale)) {
    give_back_shares(open, now);
    taking.phase = Taking::Phase::kOwnersFirst;
    for (RequestPart& part : shares_in(open)) {
      undo_remaining(part.take.decision, part.request);
      part.take.decision.verdict = Verdict::kRefused;
    }
  }
  std::erase_if(taking.held, [&](RequestPart* part) {
    if (!is_stale(*part)) {
      return false;
    }
    holds_.give_back(*part, now);
    part->take = {.from = PartTake::From::kOwner};
    taking.owned.push_back(part);
    return true;
  });
  return true;
}

bool MultiAcquires::ask(OpenRequest& open, RequestPart& part, Instant now) {
  AcquireRequest request = part.request;
  Decision& decision = part.take.decision;
  ServedLimit* const served = limits_.find(request.limit);
  if (served == nullptr) {
    COVERED("one of several limits is deleted while the others are asked");
    decision = {.verdict = *limits_.refusal(nullptr, request)};
    return false;
  }
  count_demand(open, *served, request, now);
  request.reserve = must_reserve(open, part, AskedAs::kAlone, limits_);
  request.is_hold = !part.request.reserve;
  if (SettlementRequest kept; decisions_.take_part_here(*served, request, now, decision, kept)) {
    if (decision.admitted()) {
      open.taking.taken = now.fast;
      hold_here(open, part, std::move(kept));
    } else if (is_refusal(decision)) {
      refusals_.add(served->keys.hash(request.key), now.slow);
    }
    return decision.admitted();
  }
  const DecisionClient::PartId id{
      .multi = open.ticket, .index = open.index_of(part), .ticket = outbox_.new_ticket()};
  auto refusal = decisions_.acquire_part(*served, request, id, now);
  if (!refusal) {
    await_reply(open, id);
    return true;
  }
  decision = *std::move(refusal);
  if (!served->config.spec.shadow || !cast_shadow(decision)) {
    return false;
  }
  served->count(decision, request.cost);
  return true;
}

void MultiAcquires::on_part(const PendingDecision& pending, Decision decision, bool ours,
                            Instant now) {
  const auto found = under_way_.find(pending.multi);
  if (found == under_way_.end()) {
    return;
  }
  OpenRequest& open = *found->second;
  RequestPart& part = open.parts[pending.part];
  part.take.message = 0;
  --open.taking.in_flight;
  if (is_refusal(decision)) {
    refusals_.add(pending.request.ledger.key, now.slow);
  }
  if (decision.admitted() &&
      (decision.source != Source::kShadow || pending.is(PendingDecision::State::kCounted)) &&
      !pending.request.peek && pending.refundable()) {
    hold_at_owner(open, part,
                  {.settle = pending.settlement(),
                   .ours = ours,
                   .asked_once = pending.unanswered == 0,
                   .call = pending.kept_as,
                   .is_reserved = pending.request.reserve});
  }
  std::optional<Decision> decided;
  if (open.taking.phase == Taking::Phase::kRefusing) {
    if (!part.take.hold.empty()) {
      COVERED("one of several limits admits after another has refused");
      undo_remaining(decision, part.request);
      give_back(open, now);
    }
    keep_look(part, std::move(decision));
    decided = open.taking.in_flight == 0 ? std::optional(sum_up_refusal(open, now)) : std::nullopt;
  } else if (decision.admitted()) {
    part.take.decision = std::move(decision);
    // Its owner may have taken it long before the log let the reply leave.
    if (pending.is_joint && pending.request.reserve) {
      part.take.taken_at = pending.begun;
    }
    decided = ask_next(open, now);
  } else {
    COVERED("an acquire of several limits gives back what it took here");
    part.take.decision = std::move(decision);
    decided = refuse(open, part, now);
  }
  if (decided) {
    outbox_.answer(Answer{.ticket = open.ticket, .decision = std::move(*decided)});
    under_way_.erase(found);
  }
}

// ---- the end ----

Decision MultiAcquires::admit(OpenRequest& open, Instant now) {
  for (RequestPart& part : shares_in(open)) {
    holds_.spend(open, part, now);
  }
  for (RequestPart* const part : open.taking.held) {
    holds_.spend(open, *part, now);
  }
  open.taking.held.clear();
  for (RequestPart& part : open.parts) {
    const AcquireRequest& request = part.request;
    Decision& decision = part.take.decision;
    const bool is_free = is_free_part(decision) && !request.peek;
    if (ServedLimit* const served = is_free ? limits_.find(request.limit) : nullptr) {
      served->count(decision, request.cost);
    }
    if (request.reserve && (is_free || decision.source == Source::kShadow) &&
        decision.reservation.sequence == 0) {
      decision.reservation =
          reservations_.give_out({.bucket = {}, .request = {}, .reserved = request.cost}, now);
    }
  }
  return sum_up_admission(open);
}

void MultiAcquires::give_back_shares(OpenRequest& open, Instant now) {
  for (RequestPart& part : shares_in(open)) {
    holds_.give_back(part, now);
  }
}

void MultiAcquires::give_back(OpenRequest& open, Instant now) {
  give_back_shares(open, now);
  for (RequestPart* const part : open.taking.held) {
    holds_.give_back(*part, now);
  }
  open.taking.held.clear();
}

std::optional<Decision> MultiAcquires::refuse(OpenRequest& open, const RequestPart& refused,
                                              Instant now) {
  give_back(open, now);
  Taking& taking = open.taking;
  const bool has_seen_shares =
      std::exchange(taking.phase, Taking::Phase::kRefusing) == Taking::Phase::kOwnersFirst;
  taking.refused = &refused;
  if (!is_refusal(refused.take.decision)) {
    cancel_in_flight(open, now);
    return sum_up_refusal(open, now);
  }
  taking.answer_by = now.slow + kOtherPartsTimeout + 2 * limits_.peers().farthest();
  for (RequestPart& part : open.parts) {
    if (part.take.decision.admitted()) {
      undo_remaining(part.take.decision, part.request);
    } else if (&part != &refused && part.take.message == 0 &&
               !(has_seen_shares && part.take.from == PartTake::From::kShare)) {
      look_at(open, part, now);
    }
  }
  return taking.in_flight == 0 ? std::optional(sum_up_refusal(open, now)) : std::nullopt;
}

void MultiAcquires::look_at(OpenRequest& open, RequestPart& part, Instant now) {
  AcquireRequest request = part.request;
  const ServedLimit* const served = limits_.find(request.limit);
  Decision look;
  if (!limits_.refusal(served, request) && !served->config.spec.shadow) {
    if (served->has_owner) {
      const DecisionClient::PartId id{
          .multi = open.ticket, .index = open.index_of(part), .ticket = outbox_.new_ticket()};
      if (auto decided = decisions_.look_at_part(*served, request, id, now)) {
        look = *std::move(decided);
      } else {
        await_reply(open, id);
      }
    } else {
      request.peek = true;
      (void)served->shared->acquire(request, now, look);
    }
  }
  keep_look(part, std::move(look));
}

void MultiAcquires::cancel_in_flight(OpenRequest& open, Instant now) {
  for (RequestPart& part : open.parts) {
    if (part.take.message != 0) {
      decisions_.cancel(std::exchange(part.take.message, 0), now);
    }
  }
  open.taking.in_flight = 0;
}

Decision MultiAcquires::sum_up_refusal(const OpenRequest& open, Instant now) {
  const RequestPart* longest = open.taking.refused;
  for (const RequestPart& part : open.parts) {
    const Decision& own = part.take.decision;
    const Decision& known = longest->take.decision;
    if (is_refusal(known) && is_refusal(own) && wait_of(own) > wait_of(known)) {
      longest = &part;
    }
  }
  Decision refusal = longest->take.decision;
  refusal.refused_by = open.index_of(*longest);
  refusal.each.reserve(open.parts.size());
  for (const RequestPart& part : open.parts) {
    Decision& one = refusal.each.emplace_back(part.take.decision);
    refusal.repeated = refusal.repeated || one.repeated;
    if (one.admitted()) {
      one.verdict = Verdict::kRefused;  // it had enough, but nothing was kept
      one.reservation = {};
    }
  }
  if (open.parts.front().request.repeatable) {
    const EarlierTries earlier = earlier_tries(limits_, open);
    refusal.repeated = earlier.are_billed;
    for (const AcquireRequest* const request : earlier.may_be_billed) {
      if (!earlier.are_billed && is_refusal(refusal)) {
        decisions_.withdraw(*limits_.find(request->limit), *request, now);
      }
    }
  }
  return refusal;
}

void MultiAcquires::abandon(Ticket ticket, Instant now) {
  if (const auto found = under_way_.extract(ticket)) {
    cancel_in_flight(*found.mapped(), now);
    give_back(*found.mapped(), now);
  } else {
    holds_.withdraw(ticket, now);
  }
}

// ---- turns ----

void MultiAcquires::run(Instant now) {
  ++round_;
  holds_.run(now);
  for (auto it = under_way_.begin(); it != under_way_.end();) {
    OpenRequest& open = *it->second;
    const bool timed_out = now.slow >= open.taking.answer_by;
    prove_takes(open, now);
    if (!timed_out && open.taking.phase != Taking::Phase::kShares) {
      ++it;
      continue;
    }
    if (timed_out) {
      cancel_in_flight(open, now);
    }
    if (auto decided = timed_out ? sum_up_refusal(open, now) : advance(open, now)) {
      outbox_.answer(Answer{.ticket = open.ticket, .decision = std::move(*decided)});
      it = under_way_.erase(it);
    } else {
      ++it;
    }
  }
}

TimePoint MultiAcquires::next_deadline(Instant now) const {
  TimePoint next = holds_.next_deadline(now);
  for (const auto& [ticket, open] : under_way_) {
    const bool borrows = open->taking.phase == Taking::Phase::kShares;
    next = std::min(next, borrows ? now.slow + base::milliseconds(2) : open->taking.answer_by);
  }
  return next;
}

std::vector<ReservationId> MultiAcquires::keeping(Ticket ticket) const {
  std::vector<ReservationId> kept;
  const auto found = under_way_.find(ticket);
  if (found != under_way_.end() && found->second->taking.phase == Taking::Phase::kOwners) {
    for (const RequestPart& part : found->second->parts) {
      kept.push_back(part.take.decision.reservation);
    }
  }
  return kept;
}

}  // namespace brigade::node
