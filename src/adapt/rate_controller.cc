#include "adapt/rate_controller.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace brigade::adapt {
namespace {

// The rate closes the gap to the slots within half a turn, but no faster than reports can follow.
constexpr double kTurnsToClose = 0.5;
constexpr double kShortestClose = 0.13;
// Of the rate that the slots allow without a queue. Some requests must go on bringing outcomes.
constexpr double kDeepestDip = 0.1;

// Clients that give up leave their requests in the service, where the count misses them. So the
// rate is this part of what the slots allow while many requests fail and the others are slow.
constexpr double kPartWhileTimingOut = 0.2;

// The count may exceed what the throughput needs, or what was tested, by this factor.
constexpr double kRoomToGrow = 1.2;
constexpr double kClearlySlow = 1.3;  // times the allowed latency

constexpr double kFirstOutcomes = 5;
constexpr double kTurnsInUsualRate = 8;
// It takes so many requests to tell that their reports are missing.
constexpr double kFewestMissed = 12;
constexpr double kLatenciesOfSilence = 10;
constexpr double kShortestSilence = 1;  // seconds
// False reports must not overflow the clock.
constexpr base::Duration kLongestSpan = base::seconds(86'400);

Tally delayed(Tally tally) {
  tally.latency_squares += kReportDelay * (2 * tally.latency_sum + kReportDelay * tally.ok);
  tally.latency_sum += kReportDelay * tally.ok;
  return tally;
}

base::Duration undelayed(base::Duration latency) {
  return std::max(base::Duration::zero(), latency - to_duration(kReportDelay));
}

State starting_at(double slots) {
  State state;
  state.limit = slots;
  return state;
}

}  // namespace

RateController::RateController(const Settings& settings)
    : settings_(settings),
      rate_(settings.first()),
      slots_(in_slots(), starting_at(rate_ * unloaded_turn_), clock_),
      usual_rate_(rate_),
      usual_use_(rate_) {}

RateController::RateController(const Settings& settings, const Learned& learned)
    : RateController(settings) {
  if (!learned.plausible()) {
    return;
  }
  rate_ = usual_rate_ = usual_use_ = settings.bounded(learned.limit);
  reason_ = Reason::kRestored;
  in_flight_ = InFlight(rate_, learned.unloaded_latency);
  unloaded_turn_ = in_flight_.turn();
  Learned of_slots = learned;
  of_slots.limit = rate_ * unloaded_turn_;
  if (learned.unloaded_latency > 0) {
    of_slots.unloaded_latency = unloaded_turn_;
    of_slots.variation *= learned.unloaded_latency / unloaded_turn_;
  }
  slots_ = Controller(in_slots(), of_slots, clock_);
}

RateController::RateController(const Settings& settings, const RateState& state,
                               base::TimePoint now)
    : settings_(settings),
      rate_(settings.bounded(state.rate)),
      reason_(state.slots.reason),
      outcome_at_(now - std::min(to_duration(state.slots.since_outcome.value_or(0)), kLongestSpan)),
      in_flight_(state.in_flight),
      unloaded_turn_(state.unloaded_turn),
      slots_(in_slots(), state.slots, clock_),
      usual_rate_(settings.bounded(state.usual_rate)),
      usual_use_(state.usual_use) {}

bool RateController::plausible(const RateState& state) {
  const InFlightState& count = state.in_flight;
  const std::array values = {count.in_service, count.throughput,   count.latency, count.not_due,
                             count.due,        count.reported,     state.rate,    state.usual_rate,
                             state.usual_use,  state.unloaded_turn};
  return std::ranges::all_of(values, [](double value) { return value >= 0 && value < 1e18; }) &&
         state.unloaded_turn > kReportDelay / 2;
}

std::optional<RateState> RateController::state(base::TimePoint now) const {
  if (!outcome_at_ || pinned_ || reason_ == Reason::kSilence) {
    return std::nullopt;
  }
  RateState state{.slots = slots_.state(clock_),
                  .in_flight = in_flight_.state(),
                  .rate = rate_,
                  .usual_rate = usual_rate_,
                  .usual_use = usual_use_,
                  .unloaded_turn = unloaded_turn_};
  // `clock_` stops while the nodes are idle.
  state.slots.since_outcome = to_seconds(now - *outcome_at_);
  return state;
}

// The slots' ceiling leaves room for a queue, so that the rate can reach its own.
Settings RateController::in_slots() const {
  const base::Duration acceptable = settings_.acceptable_latency + to_duration(kReportDelay);
  return {.unit = Unit::kRate,
          .floor = settings_.floor * unloaded_turn_,
          .ceiling = settings_.ceiling * std::max(2 * unloaded_turn_, to_seconds(acceptable)),
          .acceptable_latency = acceptable,
          .shadow = settings_.shadow};
}

void RateController::report(base::TimePoint now, const Tally& tally, base::Duration span) {
  if (!tally.plausible() || span <= base::Duration::zero()) {
    return;
  }
  if (tally.outcomes() > 0) {
    outcome_at_ = now;
  }
  const double due = in_flight_.add(tally, to_seconds(span));
  const double allowed = to_seconds(slots_.status(clock_).allowed_latency);
  tested_.add(in_flight_.requests(), in_flight_.turn() > kClearlySlow * allowed,
              to_seconds(span) / unloaded_turn_);
  notice_stall(tally, due, to_seconds(span));
  follow_baseline(tally);

  // A probe must not take a queue that is still draining for the service's own latency.
  const bool draining =
      in_flight_.requests() > 1.25 * slots_.limit() && in_flight_.throughput() > 1.1 * rate_;
  if (!draining || reason_ != Reason::kProbe) {
    Tally seen = delayed(tally);
    // A refused request has found the limit in full use, also if it came in a batch.
    seen.in_flight_sum = tally.admitted * in_flight_.requests() +
                         tally.refused * std::max(in_flight_.requests(), rate_ * unloaded_turn_);
    clock_ += std::min(span, kLongestSpan);
    // A stall that begins with this report must not let the round raise the limit either.
    MissingReports with_this = missing_;
    with_this.add(due, tally.outcomes() + tally.ignored, 0);
    slots_.suspect_stall(missing_.suggest_stall() || with_this.suggest_stall());
    slots_.observe(clock_, seen, span);
  }
  follow_baseline({});
  if ((outcome_at_ || in_flight_.latency() > 0) && !pinned_) {
    choose();
  }
}

void RateController::notice_stall(const Tally& tally, double due, double span) {
  const double reported = tally.outcomes() + tally.ignored;
  window_.due += due;
  window_.reported += reported;
  window_.length += span;
  if (tally.outcomes() == 0) {
    silent_for_ += span;
    unanswered_ += tally.admitted * in_flight_.reported_part();
    return;
  }
  silent_for_ = unanswered_ = 0;
  if (window_.due >= kFewestMissed && window_.length >= 2 * in_flight_.turn()) {
    missing_.add(window_.due, window_.reported, window_.length);
    if (!missing_.suggest_stall()) {
      usual_use_ = std::lerp(usual_use_, window_.due / window_.length, 0.25);
    }
    window_ = {};
  }
  if (!missing_.suggest_stall()) {
    // The rate itself swings in step with the batches in which clients report.
    const double steady = settings_.bounded(slots_.limit() / in_flight_.turn());
    const double seconds = std::max(span, reported / in_flight_.reported_part() / steady);
    usual_rate_ =
        std::lerp(usual_rate_, steady, faded(seconds, kTurnsInUsualRate * in_flight_.turn()));
  }
}

// Until the baseline is known, the slots are what the first rate fills at the latency of the first
// requests. Later ones may have queued.
void RateController::follow_baseline(const Tally& tally) {
  double by = 1;
  if (slots_.unloaded_latency() > base::Duration::zero()) {
    unloaded_turn_ = to_seconds(slots_.unloaded_latency());
  } else if (tally.ok > 0 && before_baseline_.ok < kFirstOutcomes) {
    before_baseline_ += tally;
    by = (before_baseline_.mean_latency() + kReportDelay) / unloaded_turn_;
    unloaded_turn_ *= by;
  }
  slots_.rescale(in_slots(), by);
}

// The slots have headroom that no request has used yet, and a service can lose capacity. A round
// takes several turns to show either, and meanwhile the rate would keep a long queue filled.
double RateController::usable_slots() const {
  const double turn = std::max(unloaded_turn_, to_seconds(in_slots().acceptable_latency));
  const double needed = in_flight_.throughput() * turn;
  const double tested = kRoomToGrow * tested_.requests();
  const double safe = std::max(kRoomToGrow * needed + std::sqrt(needed) + 2, tested);
  const Status last = slots_.status(clock_);
  // The service finishes more than it did lately, and in time.
  const bool growing = needed > tested && in_flight_.turn() <= to_seconds(last.allowed_latency);
  if (last.unloaded_latency == base::Duration::zero() || growing || in_flight_.requests() <= safe) {
    return slots_.limit();
  }
  return std::min(safe, slots_.limit());
}

void RateController::choose() {
  // Slots limit themselves when nothing ends. A rate loses the headroom that retries would fill.
  if (unanswered_ >= kFewestMissed &&
      silent_for_ > std::max(kShortestSilence, kLatenciesOfSilence * in_flight_.latency())) {
    rate_ = settings_.bounded(std::min(usual_use_, 0.9 * usual_rate_));
    reason_ = Reason::kSilence;
    return;
  }
  const double free = usable_slots() - in_flight_.requests();
  double most = slots_.limit() / unloaded_turn_;
  if (missing_.suggest_stall() ||
      (unanswered_ >= kFewestMissed && silent_for_ > in_flight_.turn())) {
    most = std::min(most, usual_rate_);
  }
  const Status last = slots_.status(clock_);
  if (last.overload_part > 0.4 && in_flight_.latency() > 2 * (unloaded_turn_ - kReportDelay)) {
    most *= kPartWhileTimingOut;
  }
  const double closing = std::max(kShortestClose, kTurnsToClose * in_flight_.turn());
  const double wanted = in_flight_.throughput() + free / closing;
  // A shadow limit drains no queue.
  rate_ = settings_.bounded(settings_.shadow ? most : std::clamp(wanted, kDeepestDip * most, most));
  reason_ = last.reason;
  if (free < 0 && (reason_ == Reason::kStart || reason_ == Reason::kGrowth)) {
    reason_ = Reason::kLatency;
  }
}

void RateController::configure(const Settings& settings) {
  settings_ = settings;
  slots_.configure(in_slots(), clock_);
  if (rate_ != settings.bounded(rate_)) {
    rate_ = settings.bounded(rate_);
    reason_ = Reason::kSettings;
  }
}

void RateController::rescale(const Settings& settings, double by) {
  settings_ = settings;
  slots_.rescale(in_slots(), by);
  rate_ = settings.bounded(rate_ * by);
  usual_rate_ = settings.bounded(usual_rate_ * by);
  usual_use_ = settings.bounded(usual_use_ * by);
  if (pinned_) {
    *pinned_ *= by;
  }
}

void RateController::pin(std::optional<double> rate) {
  if (rate == pinned_) {
    return;
  }
  pinned_ = rate;
  rate_ = usual_rate_ = settings_.bounded(rate.value_or(rate_));
  reason_ = Reason::kOverride;
  slots_.pin(rate_ * unloaded_turn_, clock_);
  if (!rate) {
    slots_.pin(std::nullopt, clock_);
  }
}

double RateController::limit() const {
  return pinned_ ? std::clamp(*pinned_, 0.0, settings_.ceiling) : rate_;
}

Status RateController::status(base::TimePoint now) const {
  const Status of_slots = slots_.status(clock_);
  return {.limit = limit(),
          .reason = reason_,
          .latency = undelayed(of_slots.latency),
          .unloaded_latency = undelayed(of_slots.unloaded_latency),
          .allowed_latency = undelayed(of_slots.allowed_latency),
          .overload_part = of_slots.overload_part,
          .probes = of_slots.probes,
          .since_outcome = outcome_at_ ? std::optional(now - *outcome_at_) : std::nullopt};
}

Learned RateController::learned() const {
  Learned learned = slots_.learned().value_or(Learned{});
  learned.limit = reason_ == Reason::kSilence ? rate_ : usual_rate_;
  if (const double turn = learned.unloaded_latency; turn > 0) {
    learned.unloaded_latency = std::max(turn - kReportDelay, 1e-6);
    learned.variation *= turn / learned.unloaded_latency;
  }
  return learned;
}

}  // namespace brigade::adapt
