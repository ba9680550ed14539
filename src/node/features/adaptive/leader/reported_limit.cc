#include "node/features/adaptive/leader/reported_limit.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace brigade::node {
namespace {

// By then every node that is in touch has told a new leader what it remembers.
constexpr base::Duration kRecallWithin = base::seconds(2);
// A signal that has been absent for longer no longer holds the limit down.
constexpr base::Duration kOutcomesCountFor = base::seconds(30);
constexpr base::Duration kSamplesCountFor = base::seconds(10);
// Several watchers must not make the rule move faster than one does.
constexpr base::Duration kShortestSample = base::milliseconds(190);
constexpr base::Duration kUsualSample = base::milliseconds(250);

constexpr double kRequestsInMeanCost = 500;
constexpr double kSmallestMeanCost = 1e-6;
constexpr double kLargestMeanCost = 1e12;
constexpr double kCostTolerance = 0.03;
// Of a pause, a round counts only the time of so many requests at the limit. Otherwise a crowd that
// follows a quiet hour would look like a trickle.
constexpr double kRequestsInPause = 12;

}  // namespace

ReportedLimit::ReportedLimit(const bucket::LimitSpec& spec, std::uint64_t term, base::TimePoint now)
    : settings_(reported_settings(spec)),
      term_(term),
      since_(now),
      present_(first_limit(settings_)),
      moved_at_(now),
      controller_(settings_),
      watchers_(spec.adapt.watch, now),
      watch_rule_(settings_, present_, settings_.first()) {}

void ReportedLimit::configure(const bucket::LimitSpec& spec, std::optional<double> pin,
                              base::TimePoint now) {
  if (spec.adapt.watch != watchers_.service()) {
    watchers_ = ServiceWatchers(spec.adapt.watch, now);
    sampled_at_.reset();
  }
  if (const adapt::Settings settings = reported_settings(spec); settings != settings_) {
    settings_ = settings;
    controller_.configure(in_requests());
    restart_watch_rule();
  }
  if (pin != std::exchange(pin_, pin)) {
    pin_controller();
  }
}

bool ReportedLimit::add(base::NodeId from, const AdaptReport& report, base::TimePoint now) {
  const double before = present_;
  recall(report.known, now);
  if (report.span > base::Duration::zero() && report.tally.plausible()) {
    if (const auto cycle = cycles_.add(from, report, now)) {
      observe(*cycle, now);
    }
  }
  if (report.alarm > 0 && report.alarm < alarm_.part) {
    alarm_ = {
        .part = report.alarm,
        .reason = report.tally.overload > 0 ? adapt::Reason::kOverload : adapt::Reason::kLatency};
  }
  if (!report.samples.empty() && !watchers_.service().empty()) {
    watchers_.add(from, report.samples.back(), now);
    observe_service(now);
  }
  choose(now);
  return present_ != before;
}

// The newest memory of an earlier term replaces what this leader has found out in its first
// moments.
void ReportedLimit::recall(const AdaptMemory& memory, base::TimePoint now) {
  if (memory.term >= term_ || !memory.newer_than(recalled_) || memory.unit != settings_.unit ||
      memory.learned.limit <= 0 || now - since_ > kRecallWithin) {
    return;
  }
  recalled_ = memory;
  present_ = settings_.bounded(memory.learned.limit);
  reason_ = adapt::Reason::kRestored;
  adapt::Learned learned = memory.learned;
  learned.limit = present_ / mean_cost_;
  controller_ = adapt::RateController(in_requests(), learned);
  if (memory.progress && settings_.unit == adapt::Unit::kRate) {
    continue_from(*memory.progress, now);
  }
  pin_controller();
  restart_watch_rule();
  if (settings_.unit == adapt::Unit::kSlots) {
    sampled_at_ = now;  // the cap must not be lifted before this leader's first sample
  }
}

// The rounds and probes of a slow service can last longer than a leader's term.
void ReportedLimit::continue_from(const RateProgress& progress, base::TimePoint now) {
  if (!adapt::RateController::plausible(progress.controller)) {
    return;
  }
  mean_cost_ = std::clamp(progress.mean_cost, kSmallestMeanCost, kLargestMeanCost);
  controller_ = adapt::RateController(in_requests(), progress.controller, now);
}

void ReportedLimit::observe(const ReportCycles::Cycle& cycle, base::TimePoint now) {
  window_.span += cycle.span;
  window_.cost += cycle.admitted_cost;
  window_.traffic.requests += cycle.tally.admitted;
  window_.traffic.used = std::max(window_.traffic.used, cycle.slots);
  window_.traffic.refused = window_.traffic.refused || cycle.tally.refused > 0;
  if (settings_.unit == adapt::Unit::kSlots) {
    return;  // their owners see the outcomes themselves
  }
  alarm_ = {};
  follow_costs(cycle);
  const base::Duration pause =
      std::min(cycle.idle_before, adapt::to_duration(kRequestsInPause * mean_cost_ / present_));
  controller_.report(now, {}, pause);
  controller_.report(now, cycle.tally, cycle.span);
}

// When the mean cost changes, the limit stays the same in tokens.
void ReportedLimit::follow_costs(const ReportCycles::Cycle& cycle) {
  if (cycle.tally.admitted <= 0 || cycle.admitted_cost <= 0) {
    return;
  }
  const double kept = std::exp(-cycle.tally.admitted / kRequestsInMeanCost);
  recent_cost_ = kept * recent_cost_ + cycle.admitted_cost;
  recent_requests_ = kept * recent_requests_ + cycle.tally.admitted;
  const double mean =
      std::clamp(recent_cost_ / recent_requests_, kSmallestMeanCost, kLargestMeanCost);
  if (std::abs(mean / mean_cost_ - 1) > kCostTolerance) {
    const double before = std::exchange(mean_cost_, mean);
    controller_.rescale(in_requests(), before / mean);
  }
}

void ReportedLimit::observe_service(base::TimePoint now) {
  const WatchStatus watch = watchers_.status(now);
  if (watch.state != WatchStatus::State::kSampled ||
      (sampled_at_ && now - *sampled_at_ < kShortestSample)) {
    return;
  }
  const base::Duration span = sampled_at_ ? now - *sampled_at_ : kUsualSample;
  if (!sampled_at_ || span > kSamplesCountFor) {
    restart_watch_rule();
  }
  sampled_at_ = now;
  Window window = std::exchange(window_, {});
  if (settings_.unit == adapt::Unit::kRate && window.span > base::Duration::zero()) {
    window.traffic.used = window.cost / adapt::to_seconds(window.span);
  }
  watch_rule_.observe(watch.load, window.traffic, std::min(span, 2 * kUsualSample));
}

void ReportedLimit::choose(base::TimePoint now) {
  const bool by_outcomes = outcomes_count(now);
  const bool by_samples = sampled_at_ && now - *sampled_at_ <= kSamplesCountFor;
  double limit = settings_.unit == adapt::Unit::kSlots ? settings_.ceiling : present_;
  adapt::Reason reason = adapt::Reason::kSettings;
  if (by_outcomes) {
    limit = rate_by_outcomes();
    reason = alarm_.part < 1 ? alarm_.reason : controller_.status(now).reason;
  }
  if (by_samples && (!by_outcomes || watch_rule_.limit() < limit)) {
    limit = watch_rule_.limit();
    reason = watch_rule_.reason();
    if (!pin_ && reason != adapt::Reason::kStart) {
      reason_ = reason;  // also at the floor, where the limit moves no more
    }
  }
  limit = pin_ ? std::min(*pin_, settings_.ceiling) : settings_.bounded(limit);
  // Converting between tokens and requests leaves a rounding error, which is no move.
  if (std::abs(limit - present_) > 1e-9 * present_) {
    present_ = limit;
    reason_ = pin_ ? adapt::Reason::kOverride : reason;
    moved_at_ = now;
    if (!by_outcomes && settings_.unit == adapt::Unit::kRate) {
      // When outcomes come, their controller starts from here.
      controller_.rescale(in_requests(), present_ / mean_cost_ / controller_.limit());
    }
  }
}

double ReportedLimit::rate_by_outcomes() const {
  return controller_.limit() * mean_cost_ * alarm_.part;
}

bool ReportedLimit::outcomes_count(base::TimePoint now) const {
  if (settings_.unit == adapt::Unit::kSlots) {
    return false;
  }
  if (watchers_.service().empty()) {
    return true;
  }
  const auto since_outcome = controller_.status(now).since_outcome;
  return since_outcome && *since_outcome <= kOutcomesCountFor;
}

void ReportedLimit::restart_watch_rule() {
  watch_rule_ = adapt::WatchRule(settings_, present_, settings_.first());
}

void ReportedLimit::pin_controller() {
  controller_.pin(pin_ ? std::optional(*pin_ / mean_cost_) : std::nullopt);
}

adapt::Settings ReportedLimit::in_requests() const {
  adapt::Settings settings = settings_;
  settings.floor /= mean_cost_;
  settings.ceiling /= mean_cost_;
  return settings;
}

AdaptNotice ReportedLimit::notice_for(base::NodeId node, base::TimePoint now) const {
  const adapt::Status status = controller_.status(now);
  adapt::Learned learned = controller_.learned();
  // A successor must not take a swing of the controller's rate for the limit.
  const bool swings = !pin_ && outcomes_count(now) && present_ > 0.999 * rate_by_outcomes();
  learned.limit = swings ? learned.limit * mean_cost_ : present_;
  if (reason_ == adapt::Reason::kStart) {
    learned = {};  // a successor starts anew too
  }
  std::optional<RateProgress> progress;
  if (const auto state = controller_.state(now); state && swings) {
    progress = RateProgress{.controller = *state, .mean_cost = mean_cost_};
  }
  return {
      .limit = {},
      .present = present_,
      .reason = pin_ ? adapt::Reason::kOverride : reason_,
      .portion = cycles_.portion_of(node),
      .allowed_latency = status.allowed_latency,
      .memory = {.term = term_, .unit = settings_.unit, .learned = learned, .progress = progress}};
}

// At its floor a limit keeps trying small steps up.
bool ReportedLimit::at_floor() const {
  return !pin_ && reason_ != adapt::Reason::kStart && reason_ != adapt::Reason::kProbe &&
         present_ < 1.1 * settings_.floor && present_ < settings_.ceiling;
}

adapt::Status ReportedLimit::status(base::TimePoint now) const {
  adapt::Status status = controller_.status(now);
  status.limit = present_;
  status.reason = reason_;
  status.since_move = now - moved_at_;
  return status;
}

}  // namespace brigade::node
