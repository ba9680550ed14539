#include "node/decide/multi_acquires.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
#include "node/decide/joint_plan.h"
#include "node/decide/quotas/quota_requests.h"
#include "node/types/capped_totals.h"

namespace brigade::node {
namespace {

constexpr std::uint8_t kRetakesMax = 8;
constexpr std::size_t kTexts = 6;  // limit, key, priority, id, slot name and call of each request
// How long a refusal waits for the other limits, which only refine its retry time.
constexpr Duration kOtherPartsTimeout = base::milliseconds(200);

// The limit said no, as opposed to nobody deciding.
bool is_refusal(const Decision& decision) {
  return decision.refused() || decision.verdict == Verdict::kNever;
}

Duration wait_of(const Decision& decision) {
  return decision.verdict == Verdict::kNever ? Duration::max() : decision.retry_after;
}

// The part of a limit with only ceilings. It is neither local nor remote: nothing is taken for it.
Decision free_part() {
  return {.verdict = Verdict::kAdmitted, .exempt = true};
}

bool is_free_part(const Decision& part) {
  return part.exempt && part.source == Source::kLocal;
}

// A look that nobody answered tells nothing.
void keep_look(Decision& part, Decision look) {
  if (look.admitted() || is_refusal(look)) {
    part = std::move(look);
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

}  // namespace

MultiAcquires::MultiAcquires(LocalLimits& limits, DecisionClient& decisions,
                             ReservationClient& reservations, SlotClient& slots, Outbox& outbox,
                             std::function<bool()> keeps_calls)
    : limits_(limits),
      decisions_(decisions),
      reservations_(reservations),
      slots_(slots),
      advances_(decisions.advances()),
      outbox_(outbox),
      keeps_calls_(std::move(keeps_calls)) {
  decisions_.on_part([this](const PendingDecision& pending, Decision decision, bool ours,
                            Instant now) { on_part(pending, std::move(decision), ours, now); });
}

std::optional<Decision> MultiAcquires::begin(std::span<const AcquireRequest> requests,
                                             Acquire& multi, Instant now) {
  if (requests.empty() || requests.size() > kLimitsMax) {
    return Decision{.verdict = Verdict::kBadRequest};
  }
  multi.texts.reserve(requests.size() * kTexts);
  multi.requests.reserve(requests.size());
  multi.ledgers.reserve(requests.size());
  multi.remote.reserve(requests.size());
  multi.decisions.resize(requests.size());
  for (std::size_t i = 0; i < requests.size(); ++i) {
    ServedLimit* const served = limits_.find(requests[i].limit);
    if (const auto refusal = limits_.refusal(served, requests[i])) {
      return Decision{.verdict = *refusal, .refused_by = static_cast<std::uint32_t>(i)};
    }
    AcquireRequest copy = requests[i];
    copy.limit = multi.texts.emplace_back(copy.limit);
    copy.key = multi.texts.emplace_back(copy.key);
    copy.priority = multi.texts.emplace_back(copy.priority);
    copy.id = multi.texts.emplace_back(copy.id);
    copy.slot_name = multi.texts.emplace_back(copy.slot_name);
    // A second part with the same name would be taken for a copy of the first.
    const bool is_twin = std::ranges::any_of(multi.requests, [&](const AcquireRequest& other) {
      return other.call == copy.call && other.limit == copy.limit && other.key == copy.key;
    });
    copy.call = multi.texts.emplace_back(is_twin ? std::string_view() : copy.call);
    const bool here = !served->has_owner;
    multi.ledgers.push_back({.limit = std::string(here ? copy.limit : ""), .key = {}});
    if (served->config.spec.has_only_ceilings()) {
      multi.decisions[i] = free_part();
      offer(multi, *served, copy, now);
    } else {
      (here ? multi.local : multi.remote).push_back(i);
    }
    if (copy.queueing != nullptr) {
      multi.queueing.reserve(requests.size());
      copy.queueing = &multi.queueing.emplace_back(*copy.queueing);
    }
    multi.requests.push_back(copy);
  }
  std::sort(multi.remote.begin(), multi.remote.end(), [&](std::size_t a, std::size_t b) {
    return std::pair(multi.requests[a].limit, a) < std::pair(multi.requests[b].limit, b);
  });
  multi.accounts.resize(requests.size());
  multi.tickets.resize(requests.size());
  multi.taken_at.resize(multi.queueing.size(), base::kNever);
  multi.begun = multi.borrows_from = now.slow;
  return std::nullopt;
}

std::optional<std::size_t> MultiAcquires::find_hopeless(Acquire& multi) {
  for (const std::size_t i : multi.remote) {
    const AcquireRequest& request = multi.requests[i];
    const bucket::LimitSpec& spec = limits_.find(request.limit)->config.spec;
    if (auto refusal = spec.shadow ? std::nullopt : refusal_for_good(spec, request)) {
      multi.decisions[i] = *std::move(refusal);
      return i;
    }
  }
  return std::nullopt;
}

AcquireRequest MultiAcquires::with_earlier(const Acquire& multi, std::size_t at) {
  AcquireRequest sum = multi.requests[at];
  for (const AcquireRequest& earlier : std::span(multi.requests).first(at)) {
    if (earlier.limit == sum.limit && !earlier.peek && sum.cost > Tokens{}) {
      sum.cost = std::min(sum.cost + earlier.cost, Tokens::micro(Tokens::kMaxMicro));
    }
  }
  return sum;
}

std::optional<std::size_t> MultiAcquires::find_short(Acquire& multi, Instant now) {
  for (const std::size_t i : multi.local) {
    SharedLimit* const limit = limits_.bucket(multi.ledgers[i]);
    const AcquireRequest request = with_earlier(multi, i);
    if (limit == nullptr || limit->is_short(request, now)) {
      const bool admitted = take_local(multi, i, request, now);
      BRIGADE_CHECK(!admitted);
      return i;
    }
  }
  return std::nullopt;
}

bool MultiAcquires::can_undo_locals(const Acquire& multi) const {
  return std::ranges::all_of(multi.local, [&](std::size_t i) {
    return limits_.bucket(multi.ledgers[i])->can_undo(with_earlier(multi, i));
  });
}

std::optional<std::size_t> MultiAcquires::take_locals(Acquire& multi, Instant now) {
  for (const std::size_t i : multi.local) {
    if (!take_local(multi, i, multi.requests[i], now)) {
      give_back_locals(multi);
      return i;
    }
  }
  // While the others are asked for, minting goes on: what is kept for a give-back must not come on
  // top of it.
  for (const std::size_t i : multi.local) {
    if (multi.requests[i].reserve || !multi.remote.empty()) {
      multi.decisions[i].reservation =
          reservations_.reserve(multi.ledgers[i], multi.decisions[i], multi.requests[i].cost, now);
    }
  }
  return std::nullopt;
}

bool MultiAcquires::take_local(Acquire& multi, std::size_t at, const AcquireRequest& request,
                               Instant now) {
  Decision& decision = multi.decisions[at] = {.verdict = Verdict::kNoRights};
  if (SharedLimit* const limit = limits_.bucket(multi.ledgers[at])) {
    limit->acquire(request, now, decision, multi.offered[at]);
    multi.offered.set(at);
    multi.accounts[at] = decision.admitted() ? limit->share().account() : Account{};
  }
  return decision.admitted();
}

void MultiAcquires::settle_here(Acquire& multi, std::size_t at, Tokens actual) {
  reservations_.settle_here(std::exchange(multi.decisions[at].reservation, ReservationId{}),
                            actual);
}

void MultiAcquires::give_back_locals(Acquire& multi) {
  for (const std::size_t i : multi.local) {
    if (multi.decisions[i].reservation.sequence != 0) {
      settle_here(multi, i, Tokens{});
    } else if (SharedLimit* limit =
                   multi.accounts[i] ? limits_.bucket(multi.ledgers[i]) : nullptr) {
      limit->undo(multi.decisions[i], multi.accounts[i], multi.requests[i].cost);
    }
    multi.accounts[i] = Account{};
  }
}

void MultiAcquires::give_back(Acquire& multi, Instant now) {
  give_back_locals(multi);
  for (const Acquire::Part& part : multi.parts) {
    if (part.ours || part.call != 0) {
      COVERED("an acquire of several limits gives back what it took elsewhere");
      reservations_.call_off(part.settle, true, now);
      slots_.release(part.settle.id);
    }
  }
  multi.parts.clear();
}

void MultiAcquires::close(Acquire::Part& part, Instant now) {
  part.settle.call.number = part.call;
  if (part.is_reserved) {
    reservations_.close(std::move(part.settle), part.cost, part.asked_once, now);
  }
}

Decision MultiAcquires::admit(Ticket ticket, Acquire& multi, Instant now) {
  const bool may_expire = std::ranges::any_of(
      multi.decisions, [](const Decision& one) { return one.valid_until != base::kNever; });
  for (const std::size_t i : multi.local) {
    if (!multi.requests[i].reserve) {
      settle_here(multi, i, multi.requests[i].cost);
    }
  }
  for (Acquire::Part& part : multi.parts) {
    const std::size_t i = part.index;
    part.cost = multi.requests[i].cost;
    if (multi.decisions[i].reservation.is_slot()) {
      continue;  // it stays open until its client settles it
    }
    if (multi.requests[i].reserve) {
      part.settle.holder = 0;
      multi.decisions[i].reservation = reservations_.give_out(
          {.bucket = {}, .request = std::move(part.settle), .reserved = part.cost}, part.call, now);
    } else if (part.ours && may_expire && part.call != 0) {
      unclosed_.try_emplace(ticket, Unclosed{.admitted = now.slow})
          .first->second.parts.push_back(std::move(part));
    } else if (part.ours) {
      close(part, now);
    }
  }
  for (std::size_t i = 0; i < multi.decisions.size(); ++i) {
    const bool is_free = is_free_part(multi.decisions[i]) && !multi.requests[i].peek;
    if (ServedLimit* const served = is_free ? limits_.find(multi.requests[i].limit) : nullptr) {
      count_capped(*served, multi.decisions[i], multi.requests[i].cost);
    }
    if (multi.requests[i].reserve && (is_free || multi.decisions[i].source == Source::kShadow) &&
        multi.decisions[i].reservation.sequence == 0) {
      multi.decisions[i].reservation = reservations_.give_out(
          {.bucket = {}, .request = {}, .reserved = multi.requests[i].cost}, now);
    }
  }
  return sum_up(multi);
}

Decision MultiAcquires::sum_up(Acquire& multi) {
  Decision sum = multi.decisions.front();
  std::optional<Tokens> least;
  for (const Decision& one : multi.decisions) {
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
  sum.each = std::move(multi.decisions);
  return sum;
}

std::optional<Decision> MultiAcquires::refuse(Ticket ticket, Acquire& multi, std::size_t at,
                                              Instant now) {
  multi.refused_by = at;
  if (!is_refusal(multi.decisions[at])) {
    cancel_in_flight(multi, now);
    return sum_up_refusal(multi, now);
  }
  multi.answer_by = now.slow + kOtherPartsTimeout + 2 * limits_.peers().farthest();
  for (std::size_t i = 0; i < multi.decisions.size(); ++i) {
    if (multi.decisions[i].admitted()) {
      undo_remaining(multi.decisions[i], multi.requests[i]);
    } else if (i != at && multi.tickets[i] == 0 &&
               (!multi.locals_due || multi.ledgers[i].limit.empty())) {
      look_at(ticket, multi, i, now);
    }
  }
  return multi.in_flight == 0 ? std::optional(sum_up_refusal(multi, now)) : std::nullopt;
}

void MultiAcquires::look_at(Ticket ticket, Acquire& multi, std::size_t at, Instant now) {
  AcquireRequest request = multi.requests[at];
  const ServedLimit* const served = limits_.find(request.limit);
  Decision look;
  if (!limits_.refusal(served, request) && !served->config.spec.shadow) {
    if (served->has_owner) {
      const DecisionClient::PartId id{.multi = ticket, .index = at, .ticket = outbox_.new_ticket()};
      auto decided = decisions_.look_at_part(*served, request, id, now);
      multi.tickets[at] = decided ? 0 : id.ticket;
      multi.in_flight += decided ? 0 : 1;
      look = std::move(decided).value_or(Decision{});
    } else {
      request.peek = true;
      (void)served->shared->acquire(request, now, look);
    }
  }
  keep_look(multi.decisions[at], std::move(look));
}

void MultiAcquires::cancel_in_flight(Acquire& multi, Instant now) {
  for (Ticket& ticket : multi.tickets) {
    if (ticket != 0) {
      decisions_.cancel(std::exchange(ticket, 0), now);
    }
  }
  multi.in_flight = 0;
}

Decision MultiAcquires::sum_up_refusal(const Acquire& multi, Instant now) {
  std::size_t at = *multi.refused_by;
  for (std::size_t i = 0; i < multi.decisions.size() && is_refusal(multi.decisions[at]); ++i) {
    const Decision& part = multi.decisions[i];
    at = is_refusal(part) && wait_of(part) > wait_of(multi.decisions[at]) ? i : at;
  }
  Decision refusal = multi.decisions[at];
  refusal.refused_by = static_cast<std::uint32_t>(at);
  refusal.each = multi.decisions;
  for (Decision& one : refusal.each) {
    refusal.repeated = refusal.repeated || one.repeated;
    if (one.admitted()) {
      one.verdict = Verdict::kRefused;  // it had enough, but nothing was kept
      one.reservation = {};
    }
  }
  if (multi.requests.front().repeatable) {
    const EarlierTries earlier = earlier_tries(limits_, multi.requests, multi.decisions);
    refusal.repeated = earlier.are_billed;
    for (const std::size_t i : earlier.may_be_billed) {
      if (!earlier.are_billed && is_refusal(refusal)) {
        decisions_.withdraw(*limits_.find(multi.requests[i].limit), multi.requests[i], now);
      }
    }
  }
  return refusal;
}

std::optional<Decision> MultiAcquires::advance(Ticket ticket, Acquire& multi, Instant now) {
  const bool has_asked = multi.next > 0 || !multi.advanced.empty();
  auto short_at = find_short(multi, now);
  multi.locals_due = !short_at && !has_asked && !multi.remote.empty() && !can_undo_locals(multi);
  if (multi.locals_due) {
    // If an owner refuses, these had enough, whatever has become of their leases by then.
    for (const std::size_t i : multi.local) {
      look_at(ticket, multi, i, now);
      multi.decisions[i].verdict = Verdict::kRefused;
    }
  } else if (!short_at) {
    short_at = take_locals(multi, now);
  }
  if (short_at) {
    return wait_or_refuse(ticket, multi, *short_at, now);
  }
  multi.asking = true;
  multi.taken = now.fast;
  if (!has_asked) {
    find_advanced(multi, now);
    plan_asking(multi, now);
    plan_last(multi);
    if (const auto refused = ask_jointly(ticket, multi, now)) {
      give_back(multi, now);
      return refuse(ticket, multi, *refused, now);
    }
  }
  return ask_next(ticket, multi, now);
}

std::optional<Decision> MultiAcquires::wait_or_refuse(Ticket ticket, Acquire& multi, std::size_t at,
                                                      Instant now) {
  const AcquireRequest request = with_earlier(multi, at);
  SharedLimit* const limit = limits_.bucket(multi.ledgers[at]);
  if (auto refusal = limits_.refusal(limits_.find(request.limit), request)) {
    COVERED("an acquire of several limits waits while its node drains, or a limit is deleted");
    multi.decisions[at] = {.verdict = *refusal};
  } else if (limits_.find(request.limit)->config.spec.has_only_ceilings()) {
    std::erase(multi.local, at);  // it has lost its rate meanwhile
    multi.decisions[at] = free_part();
    return advance(ticket, multi, now);
  } else if (limit != nullptr && multi.decisions[at].verdict != Verdict::kNever) {
    // At its turn it waits for the refill, unless it has taken other limits already.
    const Duration loan_wait = limit->loan_wait(request, limits_.peers());
    const bool waits = request.queueing != nullptr && request.queueing->has_turn && multi.next == 0;
    const TimePoint patience = multi.begun + (waits ? request.wait : Duration::zero());
    const TimePoint until = std::max(patience, multi.borrows_from + loan_wait);
    const bool hopeful = limit->hopeful(request, limits_.peers(), now) ||
                         (waits && limit->least_wait(request, now) <= patience - now.slow);
    if (now.slow < until && hopeful && !limit->holds_back(request, now)) {
      // A wish outlasts its request, and other nodes lack what is borrowed for it.
      limit->wish(request, std::min(until, now.slow + loan_wait), round_);
      return std::nullopt;
    }
    const bool may_wait = request.wait > Duration::zero() && multi.decisions[at].refused();
    add_to_total(limit->share().totals().refused, may_wait ? Tokens{} : request.cost);
  }
  give_back(multi, now);
  return refuse(ticket, multi, at, now);
}

std::vector<ReservationId> MultiAcquires::keeping(Ticket ticket) const {
  std::vector<ReservationId> kept;
  const auto found = acquires_.find(ticket);
  if (found != acquires_.end() && found->second.asking && !found->second.locals_due &&
      !found->second.refused_by) {
    for (const Decision& one : found->second.decisions) {
      kept.push_back(one.reservation);
    }
  }
  return kept;
}

void MultiAcquires::find_advanced(Acquire& multi, Instant now) {
  std::erase_if(multi.remote, [&](std::size_t i) {
    const AcquireRequest& request = multi.requests[i];
    const ServedLimit* const served = limits_.find(request.limit);
    if (served == nullptr || !served->config.spec.regional) {
      return false;
    }
    const Question question{.spec = served->config.spec, .keys = served->keys, .request = request};
    const auto is_same = [&](std::size_t other) {
      return multi.requests[other].limit == request.limit &&
             multi.requests[other].key == request.key;
    };
    const bool is_covered = advances_.may_decide(question) && advances_.ask(question, now) &&
                            std::ranges::none_of(multi.advanced, is_same);
    if (is_covered) {
      multi.advanced.push_back(i);
    }
    return is_covered;
  });
}

bool MultiAcquires::take_advanced(Acquire& multi, Instant now) {
  const std::vector<std::size_t> parts = std::exchange(multi.advanced, {});
  const auto is_covered = [&](std::size_t i) {
    const ServedLimit* const served = limits_.find(multi.requests[i].limit);
    return served != nullptr &&
           advances_.covers(
               {.spec = served->config.spec, .keys = served->keys, .request = multi.requests[i]},
               now);
  };
  if (!std::ranges::all_of(parts, is_covered)) {
    COVERED("an advance ends while the other limits of its request are asked");
    multi.remote.insert(multi.remote.end(), parts.begin(), parts.end());
    return false;
  }
  for (const std::size_t i : parts) {
    const AcquireRequest& request = multi.requests[i];
    ServedLimit& served = *limits_.find(request.limit);
    advances_.take({.spec = served.config.spec, .keys = served.keys, .request = request}, now,
                   multi.decisions[i]);
    count_capped(served, multi.decisions[i], request.cost);
  }
  return true;
}

// A caller that one limit keeps refusing must not hold tokens of the others, so buckets that
// refused recently go first. A request that may be tried again asks one by one, and those last that
// it would least like to give back: the ones whose turn it has, and quotas.
void MultiAcquires::plan_asking(Acquire& multi, Instant now) const {
  std::vector<std::size_t>& remote = multi.remote;
  multi.parts.reserve(remote.size());
  if (!refusals_.empty(now.slow)) {
    const auto others = std::stable_partition(remote.begin(), remote.end(), [&](std::size_t i) {
      const ServedLimit* const served = limits_.find(multi.requests[i].limit);
      return served != nullptr &&
             refusals_.contains(served->keys.hash(multi.requests[i].key), now.slow);
    });
    multi.one_by_one = static_cast<std::size_t>(others - remote.begin());
  }
  if (multi.queueing.empty()) {
    return;
  }
  const auto rank = [&](std::size_t i) {
    const ServedLimit* const served = limits_.find(multi.requests[i].limit);
    const bool is_quota = served != nullptr && served->config.spec.has_windows();
    return std::tuple(is_quota, is_quota && multi.requests[i].wait == Duration::zero(),
                      multi.queueing[i].has_turn);
  };
  std::ranges::stable_sort(remote, {}, rank);
  if (!remote.empty() && rank(remote.back()) != std::tuple(false, false, false)) {
    multi.one_by_one = remote.size();
  }
}

// Its verdict is then the request's, so it costs one entry, and a refused request none. One that
// has refused lately, or whose request may wait, keeps its place.
void MultiAcquires::plan_last(Acquire& multi) const {
  std::vector<std::size_t>& remote = multi.remote;
  const auto is_strict = [&](std::size_t i) {
    const ServedLimit* const served = limits_.find(multi.requests[i].limit);
    return served != nullptr && source_of(served->config.spec) == Source::kStrict;
  };
  if (multi.locals_due || !multi.advanced.empty() ||
      std::ranges::count_if(remote, is_strict) != 1) {
    return;
  }
  const auto found = std::ranges::find_if(remote, is_strict);
  const AcquireRequest& request = multi.requests[*found];
  const ServedLimit& served = *limits_.find(request.limit);
  const bool is_first = std::cmp_less(found - remote.begin(), multi.one_by_one);
  // Without a reservation, only a call that its owner keeps frees a client's id again.
  if (!is_first && can_be_asked_last(served.config.spec) && !served.config.spec.shadow &&
      (request.id.empty() || keeps_calls_())) {
    multi.last = *found;
    std::rotate(found, found + 1, remote.end());
  }
}

std::optional<std::size_t> MultiAcquires::ask_jointly(Ticket ticket, Acquire& multi, Instant now) {
  const auto plan = decisions_.has_one_owner() && !multi.locals_due && multi.advanced.empty()
                        ? plan_jointly(limits_, multi.requests, multi.remote)
                        : std::nullopt;
  if (!plan) {
    return std::nullopt;
  }
  std::vector<DecisionClient::JointPart>& parts = joint_parts_;
  parts.clear();
  for (const std::size_t i : multi.remote) {
    parts.push_back({.served = limits_.find(multi.requests[i].limit),
                     .request = multi.requests[i],
                     .id = {.multi = ticket, .index = i}});
    parts.back().request.reserve = plan->reserves[i];
    if (i == plan->strict) {
      std::swap(parts.front(), parts.back());
    }
  }
  if (std::optional<std::size_t> refused; !plan->strict && take_jointly(multi, refused, now)) {
    return refused;
  }
  for (DecisionClient::JointPart& part : parts) {
    part.id.ticket = outbox_.new_ticket();
  }
  if (decisions_.acquire_jointly(parts, now)) {
    for (const DecisionClient::JointPart& part : parts) {
      offer(multi, *part.served, part.request, now);
      multi.tickets[part.id.index] = part.id.ticket;
    }
    multi.next = multi.in_flight = parts.size();
  }
  return std::nullopt;
}

bool MultiAcquires::take_jointly(Acquire& multi, std::optional<std::size_t>& refused, Instant now) {
  const auto passes = [&](const DecisionClient::JointPart& part) {
    Decision& trial = multi.decisions[part.id.index];
    if (decisions_.try_jointly(part, now, trial) && !trial.admitted()) {
      refused = part.id.index;
    }
    return trial.admitted();
  };
  const auto stopped = std::ranges::find_if_not(joint_parts_, passes);
  if (stopped != joint_parts_.end()) {
    for (const DecisionClient::JointPart& part : std::span(joint_parts_.begin(), stopped)) {
      multi.decisions[part.id.index] = {};
    }
    if (refused) {
      offer(multi, *stopped->served, stopped->request, now);
    }
    return refused.has_value();
  }
  for (const DecisionClient::JointPart& part : joint_parts_) {
    Decision& decision = multi.decisions[part.id.index];
    SettlementRequest kept;
    offer(multi, *part.served, part.request, now);
    decisions_.take_jointly(part, now, decision, kept);
    if (!decision.admitted()) [[unlikely]] {
      refused = part.id.index;  // its trial had found a reservation that another part has displaced
    } else if (part.request.reserve && decision.source != Source::kShadow) {
      keep(multi, part.id.index, std::move(kept));
    }
  }
  multi.next = joint_parts_.size();
  return true;
}

void MultiAcquires::keep(Acquire& multi, std::size_t at, SettlementRequest kept) {
  const std::uint64_t call = kept.call.number;
  multi.parts.push_back({.index = at,
                         .settle = std::move(kept),
                         .ours = !multi.decisions[at].repeated,
                         .call = call});
}

void MultiAcquires::offer(const Acquire& multi, ServedLimit& served, const AcquireRequest& request,
                          Instant now) {
  const bool is_new =
      multi.retakes == 0 && (request.queueing == nullptr || !request.queueing->is_retry);
  if (is_new && !request.peek && served.demand) {
    served.demand->offer(request.cost, now.slow);
  }
}

std::optional<Decision> MultiAcquires::ask_next(Ticket ticket, Acquire& multi, Instant now) {
  do {
    while (multi.next < multi.remote.size() &&
           (multi.in_flight == 0 ||
            (multi.next > multi.one_by_one && multi.remote[multi.next] != multi.last))) {
      const std::size_t at = multi.remote[multi.next++];
      if (!ask(ticket, multi, at, now)) {
        give_back(multi, now);
        return refuse(ticket, multi, at, now);
      }
    }
    for (std::size_t i = 0; i < multi.taken_at.size(); ++i) {
      multi.taken_at[i] =
          multi.decisions[i].admitted() ? std::min(multi.taken_at[i], now.slow) : base::kNever;
    }
    if (multi.in_flight == 0 && retake_stale(multi, now)) {
      return ask_next(ticket, multi, now);
    }
    if (multi.in_flight == 0 && multi.locals_due) {
      COVERED("borrowed tokens are taken after the other limits have admitted");
      multi.asking = false;
      multi.borrows_from = now.slow;
      return advance(ticket, multi, now);
    }
  } while (multi.in_flight == 0 && !take_advanced(multi, now));
  return multi.in_flight == 0 ? std::optional(admit(ticket, multi, now)) : std::nullopt;
}

// A turn keeps its tokens aside until the answer, and a quota does not refill meanwhile.
bool MultiAcquires::retake_stale(Acquire& multi, Instant now) {
  std::bitset<kLimitsMax> stale;
  for (std::size_t i = 0; i < multi.taken_at.size(); ++i) {
    const ServedLimit* const served = limits_.find(multi.requests[i].limit);
    const Decision& part = multi.decisions[i];
    stale[i] = served != nullptr && !served->config.spec.has_windows() && part.admitted() &&
               part.source != Source::kShadow && !part.exempt && !multi.requests[i].peek &&
               multi.requests[i].id.empty() && !multi.queueing[i].has_turn &&
               multi.taken_at[i] < now.slow &&
               (now.slow - multi.taken_at[i]) / (1 << multi.retakes) > multi.queueing[i].fresh_for;
  }
  if (stale.none() || multi.retakes == kRetakesMax) {
    return false;
  }
  COVERED("a request that may wait takes a limit again, because another took long");
  ++multi.retakes;
  if (std::ranges::any_of(multi.local, [&](std::size_t i) { return stale[i]; })) {
    give_back_locals(multi);
    multi.locals_due = true;
    for (const std::size_t i : multi.local) {
      undo_remaining(multi.decisions[i], multi.requests[i]);
      multi.decisions[i].verdict = Verdict::kRefused;
    }
  }
  std::erase_if(multi.parts, [&](const Acquire::Part& part) {
    if (stale[part.index]) {
      multi.taken_at[part.index] = base::kNever;
      reservations_.call_off(part.settle, true, now);
      slots_.release(part.settle.id);
      multi.decisions[part.index] = {};
      multi.remote.push_back(part.index);
    }
    return stale[part.index];
  });
  return true;
}

bool MultiAcquires::ask(Ticket ticket, Acquire& multi, std::size_t at, Instant now) {
  AcquireRequest request = multi.requests[at];
  ServedLimit* const served = limits_.find(request.limit);
  if (served == nullptr) {
    COVERED("one of several limits is deleted while the others are asked");
    multi.decisions[at] = {.verdict = *limits_.refusal(nullptr, request)};
    return false;
  }
  offer(multi, *served, request, now);
  const bool is_last = at == multi.last && can_be_asked_last(served->config.spec);
  request.reserve = request.reserve || !is_last;  // so that it can be given back
  Decision& here = multi.decisions[at];
  if (SettlementRequest kept; decisions_.take_part_here(*served, request, now, here, kept)) {
    if (here.admitted()) {
      multi.taken = now.fast;
      keep(multi, at, std::move(kept));
    } else if (is_refusal(here)) {
      refusals_.add(served->keys.hash(request.key), now.slow);
    }
    return here.admitted();
  }
  const DecisionClient::PartId id{.multi = ticket, .index = at, .ticket = outbox_.new_ticket()};
  auto refusal = decisions_.acquire_part(*served, request, id, now);
  if (!refusal) {
    multi.tickets[at] = id.ticket;
    ++multi.in_flight;
    return true;
  }
  multi.decisions[at] = *std::move(refusal);
  if (!served->config.spec.shadow || !cast_shadow(multi.decisions[at])) {
    return false;
  }
  count_capped(*served, multi.decisions[at], request.cost);
  return true;
}

std::optional<Decision> MultiAcquires::acquire(std::span<const AcquireRequest> requests,
                                               Ticket ticket, Instant now) {
  Acquire multi;
  if (auto refusal = begin(requests, multi, now)) {
    return refusal;
  }
  const auto hopeless = find_hopeless(multi);
  auto decided = hopeless ? refuse(ticket, multi, *hopeless, now) : advance(ticket, multi, now);
  if (!decided) {
    acquires_.emplace(ticket, std::move(multi));
  }
  return decided;
}

void MultiAcquires::on_part(const PendingDecision& pending, Decision decision, bool ours,
                            Instant now) {
  const auto found = acquires_.find(pending.multi);
  if (found == acquires_.end()) {
    return;
  }
  Acquire& multi = found->second;
  const std::size_t at = pending.part;
  multi.tickets[at] = 0;
  --multi.in_flight;
  if (is_refusal(decision)) {
    refusals_.add(pending.request.ledger.key, now.slow);
  }
  if (decision.admitted() &&
      (decision.source != Source::kShadow || pending.is(PendingDecision::State::kCounted)) &&
      !pending.request.peek && pending.refundable()) {
    multi.parts.push_back({.index = at,
                           .settle = pending.settlement(),
                           .ours = ours,
                           .asked_once = pending.unanswered == 0,
                           .call = pending.kept_as,
                           .is_reserved = pending.request.reserve});
  }
  std::optional<Decision> decided;
  if (multi.refused_by) {
    if (!multi.parts.empty()) {
      COVERED("one of several limits admits after another has refused");
      undo_remaining(decision, multi.requests[at]);
      give_back(multi, now);
    }
    keep_look(multi.decisions[at], std::move(decision));
    decided = multi.in_flight == 0 ? std::optional(sum_up_refusal(multi, now)) : std::nullopt;
  } else if (decision.admitted()) {
    multi.decisions[at] = std::move(decision);
    // Its owner may have taken it long before the log let the reply leave.
    if (pending.is_joint && pending.request.reserve && !multi.taken_at.empty()) {
      multi.taken_at[at] = pending.begun;
    }
    decided = ask_next(found->first, multi, now);
  } else {
    COVERED("an acquire of several limits gives back what it took here");
    multi.decisions[at] = std::move(decision);
    give_back(multi, now);
    decided = refuse(found->first, multi, at, now);
  }
  if (decided) {
    outbox_.answer(Answer{.ticket = found->first, .decision = std::move(*decided)});
    acquires_.erase(found);
  }
}

void MultiAcquires::abandon(Ticket ticket, Instant now) {
  if (const auto found = acquires_.find(ticket); found != acquires_.end()) {
    cancel_in_flight(found->second, now);
    give_back(found->second, now);
    acquires_.erase(found);
  } else if (const auto withdrawn = unclosed_.extract(ticket)) {
    for (const Acquire::Part& part : withdrawn.mapped().parts) {
      reservations_.call_off(part.settle, true, now);
    }
  }
}

void MultiAcquires::end_wait(Ticket ticket) {
  if (const auto found = acquires_.find(ticket); found != acquires_.end()) {
    for (AcquireRequest& request : found->second.requests) {
      request.wait = Duration::zero();
    }
  }
}

void MultiAcquires::prove(Acquire& multi, Instant now) {
  for (Decision& one : multi.decisions) {
    if (now.fast > multi.taken && now.fast < one.valid_until) {
      one.valid_until = base::kNever;
    }
  }
}

void MultiAcquires::run(Instant now) {
  ++round_;
  for (auto it = unclosed_.begin(); it != unclosed_.end();) {
    if (now.slow > it->second.admitted) {
      std::ranges::for_each(it->second.parts, [&](Acquire::Part& part) { close(part, now); });
      it = unclosed_.erase(it);
    } else {
      ++it;
    }
  }
  for (auto it = acquires_.begin(); it != acquires_.end();) {
    Acquire& multi = it->second;
    const bool timed_out = now.slow >= multi.answer_by;
    prove(multi, now);
    if (!timed_out && (multi.asking || multi.refused_by)) {
      ++it;
      continue;
    }
    if (timed_out) {
      cancel_in_flight(multi, now);
    }
    auto decided = timed_out ? sum_up_refusal(multi, now) : advance(it->first, multi, now);
    if (decided) {
      outbox_.answer(Answer{.ticket = it->first, .decision = std::move(*decided)});
      it = acquires_.erase(it);
    } else {
      ++it;
    }
  }
}

TimePoint MultiAcquires::next_deadline(Instant now) const {
  TimePoint next = unclosed_.empty() ? base::kNever : now.slow + Duration(1);
  for (const auto& [ticket, multi] : acquires_) {
    const bool taking = !multi.asking && !multi.refused_by;
    next = std::min(next, taking ? now.slow + base::milliseconds(2) : multi.answer_by);
  }
  return next;
}

}  // namespace brigade::node
