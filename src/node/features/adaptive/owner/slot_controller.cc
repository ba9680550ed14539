#include "node/features/adaptive/owner/slot_controller.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace brigade::node {
namespace {

// A cohort spans this part of the time after which its slots stop counting.
constexpr std::int64_t kCohortsPerLifetime = 16;
constexpr std::size_t kCohortsMax = 2 * kCohortsPerLifetime;
// A slot is late after this part of that time. Younger ones are overtaken in the usual course.
constexpr std::int64_t kLatesPerLifetime = 3;
// So many overdue slots may stop counting for each one that has leaked. It is more than one,
// because refusals hide how many slots would have leaked.
constexpr double kAbandonedPerLeak = 2;
// A request is a straggler after this many allowed latencies.
constexpr std::int64_t kStraggling = 6;

}  // namespace

adapt::Settings slot_settings(const bucket::LimitSpec& spec) {
  return {.unit = adapt::Unit::kSlots,
          .floor = static_cast<double>(std::min(spec.adapt.min_slots, spec.in_flight)),
          .ceiling = static_cast<double>(spec.in_flight),
          .acceptable_latency = spec.adapt.latency,
          .shadow = spec.shadow};
}

void SlotController::configure(const adapt::Settings& settings, std::optional<double> pin,
                               base::TimePoint now) {
  controller_.configure(settings, now);
  controller_.pin(pin, now);
}

void SlotController::asked(bool admitted_at_once, base::TimePoint now) {
  adapt::Tally request;
  (admitted_at_once ? request.admitted : request.refused) = 1;
  request.in_flight_sum = counted();
  observe(now, request);
}

std::vector<SlotController::Cohort>::iterator SlotController::cohort_of(base::TimePoint taken) {
  const auto later = std::ranges::upper_bound(cohorts_, taken, {}, &Cohort::first);
  return later == cohorts_.begin() ? cohorts_.end() : std::prev(later);
}

void SlotController::opened(base::TimePoint taken) {
  if (wants_scout() && taken >= stalled_since_) {
    scout_ = taken;
  }
  stalled_since_.reset();
  const base::Duration width =
      controller_.abandoned_after().value_or(base::seconds(1)) / kCohortsPerLifetime;
  if (cohorts_.empty() || (taken - cohorts_.back().first > width && taken > cohorts_.back().last &&
                           cohorts_.size() < kCohortsMax)) {
    cohorts_.push_back({.first = taken, .last = taken, .open = 0});
  }
  cohorts_.front().first = std::min(cohorts_.front().first, taken);
  Cohort& cohort = *cohort_of(taken);
  cohort.last = std::max(cohort.last, taken);
  ++cohort.open;
  ++recent_;
  watch_.peak = std::max(watch_.peak, counted());
}

void SlotController::closed(base::TimePoint taken) {
  if (scout_ == taken) {
    scout_.reset();
  }
  if (const auto cohort = cohort_of(taken); cohort != cohorts_.end() && taken <= cohort->last) {
    --recent_;
    if (--cohort->open == 0) {
      cohorts_.erase(cohort);
      stalled_since_.reset();  // until advance() has looked at the others
    }
  } else if (abandoned_ > 0) {
    --abandoned_;
  }
}

void SlotController::expired(base::TimePoint taken, base::Duration hold, base::TimePoint now) {
  const auto lifetime = controller_.abandoned_after();
  if (!lifetime || !overtaken(taken, *lifetime)) {
    return;
  }
  const base::Duration since_last = now + hold - std::exchange(leaks_end_, now + hold);
  const double holds = adapt::to_seconds(since_last) / std::max(adapt::to_seconds(hold), 1e-9);
  leaks_ = leaks_ * std::exp(-std::max(holds, 0.0)) + 1;
}

void SlotController::measure(base::TimePoint taken, bucket::Outcome outcome, base::TimePoint now) {
  if (taken < measures_from_) {
    return;
  }
  adapt::Tally result;
  switch (outcome) {
    case bucket::Outcome::kOk:
      result.add_ok(now - taken);
      if (now - taken < controller_.abandoned_after().value_or(base::Duration::max())) {
        answered_ = now;
        scout_.reset();
      }
      break;
    case bucket::Outcome::kOverload:
      result.overload = 1;
      if (const base::TimePoint until = taken + controller_.unloaded_latency(); until > now) {
        cooling_.push(until);
      }
      break;
    case bucket::Outcome::kLeft: {
      // A visitor who left counts as overload only after a long wait. Otherwise visitors could
      // throttle a site by hanging up.
      const base::Duration allowed = controller_.status(now).allowed_latency;
      result.overload = allowed > base::Duration::zero() && now - taken > 2 * allowed ? 1 : 0;
      break;
    }
    case bucket::Outcome::kIgnore:
      break;
  }
  // Ignores very slow requests that began before the limit was last lowered. They outnumber the few
  // new ones, and would lower it again and again.
  if (taken >= cut_at_ || now - taken <= kStraggling * controller_.status(now).allowed_latency) {
    observe(now, result);
  }
}

void SlotController::observe(base::TimePoint now, const adapt::Tally& tally) {
  const double before = controller_.limit();
  controller_.observe(now, tally);
  if (controller_.limit() < before) {
    cut_at_ = now;
  }
}

bool SlotController::overtaken(base::TimePoint taken, base::Duration lifetime) const {
  return answered_ >= taken + lifetime / kLatesPerLifetime;
}

std::uint32_t SlotController::abandonable(bool were_overtaken) const {
  const std::uint32_t most =
      (were_overtaken ? allowed() : 0) + static_cast<std::uint32_t>(kAbandonedPerLeak * leaks_);
  return most - std::min(most, abandoned_);
}

base::TimePoint SlotController::first_abandoned(base::Duration lifetime) const {
  const bool may = !cohorts_.empty() && abandonable(overtaken(cohorts_.front().last, lifetime)) > 0;
  return may ? cohorts_.front().last + lifetime : base::kNever;
}

void SlotController::advance(base::TimePoint now) {
  while (!cooling_.empty() && cooling_.top() <= now) {
    cooling_.pop();
  }
  const auto lifetime = controller_.abandoned_after();
  leaks_ = now < leaks_end_ ? leaks_ : 0;
  while (lifetime && first_abandoned(*lifetime) <= now) {
    Cohort& oldest = cohorts_.front();
    const std::uint32_t count =
        std::min(oldest.open, abandonable(overtaken(oldest.last, *lifetime)));
    recent_ -= count;
    abandoned_ += count;
    oldest.open -= count;
    if (oldest.open == 0) {
      cohorts_.erase(cohorts_.begin());
    }
  }
  controller_.suspect_stall(abandonable(true) == 0);
  const bool stalled = lifetime && !cohorts_.empty() && cohorts_.back().last + *lifetime <= now;
  stalled_since_ = stalled ? std::optional(stalled_since_.value_or(now)) : std::nullopt;
}

std::optional<double> SlotController::binding_cap() const {
  if (!watch_.cap || controller_.pinned()) {
    return std::nullopt;
  }
  // Without any outcome the controller is still at its first value, which means nothing.
  const double cap = controller_.settings().bounded(watch_.cap->most);
  return cap < controller_.limit() || !controller_.has_outcomes() ? std::optional(cap)
                                                                  : std::nullopt;
}

std::uint32_t SlotController::allowed() const {
  return static_cast<std::uint32_t>(std::ceil(binding_cap().value_or(controller_.limit())));
}

adapt::Status SlotController::status(base::TimePoint now) const {
  adapt::Status status = controller_.status(now);
  status.limit = allowed();
  if (binding_cap()) {
    status.reason = watch_.cap->reason;
    status.since_move = std::max(base::Duration::zero(), now - watch_.cap->since);
  }
  return status;
}

bool SlotController::at_floor() const {
  if (const auto cap = binding_cap()) {
    return *cap <= controller_.settings().floor && watch_.cap->reason != adapt::Reason::kStart;
  }
  return controller_.at_floor();
}

base::TimePoint SlotController::next_release() const {
  const auto lifetime = controller_.abandoned_after();
  const base::TimePoint cooled = cooling_.empty() ? base::kNever : cooling_.top();
  if (!lifetime || cohorts_.empty()) {
    return cooled;
  }
  return std::min({cooled, first_abandoned(*lifetime),
                   stalled_since_ ? base::kNever : cohorts_.back().last + *lifetime});
}

}  // namespace brigade::node
