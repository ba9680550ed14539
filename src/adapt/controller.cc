#include "adapt/controller.h"

#include <algorithm>
#include <cmath>
#include <initializer_list>

namespace brigade::adapt {

namespace {

constexpr double kFirstSlots = 16;
constexpr double kFirstPartOfRate = 0.05;

constexpr double kFewestOutcomes = 12;
constexpr double kPlentyOfOutcomes = 400;
constexpr double kShortestRound = 0.05;  // seconds

// Rounds at the limit until the next probe, by what the last probe found.
constexpr std::int32_t kRoundsAfterConfirmed = 30;
constexpr std::int32_t kRoundsAfterChanged = 5;
constexpr std::int32_t kRoundsAfterDisturbed = 3;

// A part of overload outcomes above the usual one that noise does not explain.
constexpr double kErrorsOfQuota = 0.05;

bool all_sensible(std::initializer_list<double> values) {
  return std::ranges::all_of(values, [](double value) { return value >= 0 && value < 1e18; });
}

bool sensible(const State& state) {
  const Baseline& baseline = state.baseline;
  const Probe probe = state.probe.value_or(Probe{});
  return all_sensible({state.limit, state.peak, std::abs(state.age), state.reported,
                       state.recent_admitted, state.recent_outcomes, state.latency,
                       state.steering.knee, state.overload_part, baseline.latency,
                       baseline.variation, baseline.overload_part, probe.limit_before,
                       probe.best_throughput, probe.latency_before, probe.load_before,
                       probe.overload_before}) &&
         baseline.overload_part < 1 && baseline.evidence.plausible() && state.tally.plausible() &&
         state.rounds_to_probe >= 0;
}

State first_state(const Settings& settings) {
  State state;
  state.limit = settings.bounded(
      settings.unit == Unit::kSlots ? kFirstSlots : kFirstPartOfRate * settings.ceiling);
  return state;
}

State restored_state(const Learned& learned) {
  State state;
  state.limit = learned.limit;
  state.peak = learned.limit;
  state.baseline.latency = learned.unloaded_latency;
  state.baseline.variation = learned.variation;
  state.baseline.overload_part = learned.usual_overload_part;
  state.steering.knee = learned.limit;
  state.latency = learned.unloaded_latency;
  state.age = -learned.unloaded_latency;
  state.reason = Reason::kRestored;
  return state;
}

void grow_older(State& state, base::Duration by) {
  const double seconds = std::max(0.0, to_seconds(by));
  state.age += seconds;
  state.since_move += seconds;
  if (state.since_outcome) {
    *state.since_outcome += seconds;
  }
}

}  // namespace

Controller::Controller(const Settings& settings, base::TimePoint now)
    : Controller(settings, first_state(settings), now) {}

Controller::Controller(const Settings& settings, const State& state, base::TimePoint now)
    : settings_(settings), state_(sensible(state) ? state : first_state(settings)), now_(now) {
  move_to(state_.limit, Reason::kSettings);
}

Controller::Controller(const Settings& settings, const Learned& learned, base::TimePoint now)
    : Controller(settings, restored_state(learned), now) {}

void Controller::observe(base::TimePoint now, const Tally& tally) {
  pass_time(now);
  if (!tally.plausible()) {
    return;
  }
  if (tally.outcomes() > 0) {
    state_.since_outcome = 0;
  }
  if (state_.age >= 0) {
    state_.tally += tally;
    // Slots that are stuck would look like demand that is being served, and raise the limit.
    const bool stuck = tally.in_flight_sum > 0 && state_.since_outcome > 2 * state_.latency;
    if (!stuck || silent()) {
      advance(now);
    }
  }
}

void Controller::report(base::TimePoint now, const Tally& tally, base::Duration span,
                        std::size_t reporters) {
  pass_time(now);
  if (!tally.plausible() || span <= base::Duration::zero()) {
    return;
  }
  if (tally.outcomes() > 0) {
    state_.since_outcome = 0;
  }
  // A report that lies mostly before the round shows the effect of an earlier limit.
  if (state_.age >= to_seconds(span) / 2) {
    state_.tally += tally;
    state_.reported += to_seconds(span) / static_cast<double>(std::max<std::size_t>(reporters, 1));
  }
}

void Controller::advance(base::TimePoint now) {
  pass_time(now);
  if (silent()) {
    endure_silence();
    return;
  }
  const Tally& tally = state_.tally;
  if (tally.outcomes() < kFewestOutcomes) {
    return;
  }
  const Round round = measure();
  if (round.length < std::max({kShortestRound, 0.6 * settings_.feedback_delay(),
                               state_.baseline.latency, round.latency})) {
    return;
  }
  if (state_.latency == 0 && tally.ok > 0) {
    // The very first outcomes are those of the quickest requests. They give only a time scale.
    state_.latency = round.latency;
    begin_round(round.latency);
  } else if (conclusive(round)) {
    end_round(round);
  }
}

void Controller::continue_from(const Settings& settings, const State& state, base::TimePoint now) {
  Controller next(settings, state, now);
  next.missing_reports_ = missing_reports_;
  *this = next;
}

void Controller::configure(const Settings& settings, base::TimePoint now) {
  pass_time(now);
  if (settings.unit != settings_.unit) {
    *this = Controller(settings, now);
    return;
  }
  settings_ = settings;
  move_to(state_.limit, Reason::kSettings);
}

void Controller::pin(std::optional<double> limit, base::TimePoint now) {
  if (limit == pinned_) {
    return;
  }
  pass_time(now);
  pinned_ = limit;
  state_.probe.reset();
  state_.limit = settings_.bounded(limit.value_or(state_.limit));
  state_.reason = Reason::kOverride;
  state_.since_move = 0;
  begin_round(state_.latency);
}

double Controller::limit() const {
  return pinned_ ? std::clamp(*pinned_, 0.0, settings_.ceiling) : state_.limit;
}

bool Controller::at_floor() const {
  // At its floor a limit keeps trying small steps up.
  const Steering& steering = state_.steering;
  return !pinned_ && !state_.probe && state_.limit < 1.1 * settings_.floor &&
         (steering.cutting || steering.knee > 0);
}

base::Duration Controller::unloaded_latency() const {
  return to_duration(state_.baseline.latency);
}

std::optional<base::Duration> Controller::abandoned_after() const {
  if (state_.latency == 0) {
    return std::nullopt;
  }
  return to_duration(std::max(0.1, 10 * std::max(state_.latency, state_.baseline.latency)));
}

Status Controller::status(base::TimePoint now) const {
  const State present = state(now);
  Status status{.limit = limit(),
                .reason = present.reason,
                .since_move = to_duration(present.since_move),
                .latency = to_duration(present.latency),
                .unloaded_latency = unloaded_latency(),
                .allowed_latency = to_duration(present.allowed_latency),
                .overload_part = present.overload_part,
                .probes = present.probes,
                .since_outcome = std::nullopt};
  if (present.since_outcome) {
    status.since_outcome = to_duration(*present.since_outcome);
  }
  return status;
}

std::optional<Learned> Controller::learned() const {
  const Baseline& baseline = state_.baseline;
  if (!baseline.known() && state_.overload_part == 0) {
    return std::nullopt;
  }
  return Learned{.limit = state_.probe ? state_.probe->limit_before : state_.limit,
                 .unloaded_latency = baseline.latency,
                 .variation = baseline.variation,
                 .usual_overload_part = baseline.overload_part};
}

State Controller::state(base::TimePoint now) const {
  State present = state_;
  grow_older(present, now - now_);
  return present;
}

void Controller::pass_time(base::TimePoint now) {
  grow_older(state_, now - now_);
  now_ = std::max(now_, now);
}

void Controller::begin_round(double after) {
  state_.tally = {};
  state_.reported = 0;
  state_.age = -after;
}

double Controller::round_length() const {
  return settings_.unit == Unit::kRate ? state_.reported : state_.age;
}

bool Controller::silent() const {
  const Tally& tally = state_.tally;
  const auto abandoned = abandoned_after();
  if (!abandoned || tally.admitted < kFewestOutcomes) {
    return false;
  }
  const double patience = std::max(1.0, to_seconds(*abandoned));
  // The round of a rate may have got a few outcomes before the service stalled.
  const double usual =
      tally.admitted * state_.recent_outcomes / std::max(1.0, state_.recent_admitted);
  const bool stopped = settings_.unit == Unit::kRate && state_.since_outcome > patience &&
                       usual > 4 * std::max(kFewestOutcomes, tally.outcomes());
  return (tally.outcomes() == 0 || stopped) && round_length() > patience;
}

// Slots limit themselves when nothing ends. A rate does not, so it stays below the knee, and loses
// the headroom that the retries of a stall would fill.
void Controller::endure_silence() {
  abandon_probe();
  if (settings_.unit == Unit::kRate && !pinned_) {
    const double below_knee = state_.steering.knee > 0 ? 0.9 * state_.steering.knee : state_.limit;
    move_to(std::min({state_.limit, below_knee, answered_rate_.value_or(state_.limit)}),
            Reason::kSilence);
  }
  begin_round(0);
}

Round Controller::measure() const {
  const Tally& tally = state_.tally;
  Round round;
  round.length = std::max(round_length(), 1e-9);
  round.outcomes = tally.outcomes();
  round.throughput = tally.ok / round.length;
  round.latency = tally.ok > 0 ? tally.mean_latency() : state_.latency;
  round.variation = tally.variation();
  round.uncertainty =
      std::max(round.variation, state_.baseline.variation) / std::sqrt(std::max(1.0, tally.ok));
  round.overload_part = tally.overload / round.outcomes;
  round.refused_part = tally.refused / std::max(1.0, tally.admitted + tally.refused);
  round.load = round.outcomes / round.length;
  // How much of the limit's use the outcomes account for. Some clients report nothing. And slots
  // that are used in bursts are more than the mean over the round shows.
  double explained = 1;
  if (settings_.unit == Unit::kRate) {
    explained = (state_.recent_outcomes + round.outcomes) /
                std::max(1.0, state_.recent_admitted + tally.admitted);
  } else {
    round.load *= round.latency;
    if (tally.in_flight_sum > 0 && round.load > 0) {
      explained = round.load * (tally.admitted + tally.refused) / tally.in_flight_sum;
    }
  }
  if (explained > 0 && explained < 0.85) {
    round.throughput /= explained;
    round.load /= explained;
  }
  return round;
}

// Whether more outcomes would hardly change the decision.
bool Controller::conclusive(const Round& round) const {
  const bool precise = round.uncertainty <= (state_.probe ? 0.05 : 0.06);
  const bool long_enough = round.outcomes >= 50 && round.length >= 6 * round.latency;
  if (precise || long_enough || round.outcomes >= kPlentyOfOutcomes) {
    return true;
  }
  const Baseline& baseline = state_.baseline;
  if (!baseline.known()) {
    return round.overload_part > 0.5 || round.uncertainty < 0.12;
  }
  if (state_.probe) {
    const bool far_above = round.uncertainty < 0.1 && round.latency > 2 * baseline.latency;
    return too_troubled_to_probe(round, baseline) ||
           (far_above && round.load < 0.6 * state_.probe->load_before);
  }
  const double distance = std::log(round.latency / baseline.allowed_latency(round, settings_));
  // Among many usual errors, it takes more outcomes to see additional ones.
  return baseline.exceeded_by_overload(round) || (std::abs(distance) > 2.5 * round.uncertainty &&
                                                  round.outcomes >= 200 * baseline.overload_part);
}

void Controller::end_round(const Round& round) {
  Baseline& baseline = state_.baseline;
  if (!baseline.known() && state_.tally.ok > 0) {
    baseline.latency = round.latency;
    baseline.variation = round.variation;
  }
  baseline.refine(state_.tally);
  state_.recent_admitted = 0.98 * state_.recent_admitted + state_.tally.admitted;
  state_.recent_outcomes = 0.98 * state_.recent_outcomes + round.outcomes;
  if (settings_.unit == Unit::kRate) {
    missing_reports_.add_round(state_.tally, round.length);
    suspect_stall(missing_reports_.suggest_stall());
  }

  const double before = state_.limit;
  if (state_.probe) {
    continue_probe(round);
  } else if (!pinned_) {
    answered_rate_ = std::lerp(answered_rate_.value_or(round.load), round.load, 0.25);
    steer(Diagnosis(round, baseline, settings_));
  }
  state_.latency = round.latency;
  state_.allowed_latency = baseline.allowed_latency(round, settings_);
  state_.overload_part = round.overload_part;

  const bool large_change = std::abs(std::log(state_.limit / before)) > 0.15;
  const bool draining = settings_.unit == Unit::kRate && state_.limit < before;
  begin_round(large_change || draining ? round.latency + settings_.feedback_delay() / 3 : 0);
}

void Controller::steer(const Diagnosis& seen) {
  state_.peak = std::max(state_.peak, effective_limit(state_.limit, seen.round));
  if (probe_is_due(seen)) {
    state_.probe = Probe{.limit_before = state_.limit};
    ++state_.probes;
    move_to(state_.probe->step_down(settings_.unit, state_.limit, seen.round, state_.baseline),
            Reason::kProbe);
    return;
  }
  const double wanted = state_.steering.next_limit(settings_.unit, state_.limit, seen);
  const double next = stall_suspected_ ? std::min(wanted, state_.limit) : wanted;
  const Reason for_cut = seen.failing ? Reason::kOverload : Reason::kLatency;
  move_to(next, next > state_.limit ? Reason::kGrowth : for_cut);
}

// A probe costs throughput, so a limit that neither refuses nor sees errors never probes.
bool Controller::probe_is_due(const Diagnosis& seen) {
  const Round& round = seen.round;
  const bool at_limit = seen.failing || (round.limited() && seen.queued());
  if (at_limit && state_.rounds_to_probe > 0) {
    --state_.rounds_to_probe;
  }
  if (settings_.shadow || too_troubled_to_probe(round, state_.baseline)) {
    return false;
  }
  // Cuts that go on and on may be chasing a baseline that is no longer true.
  const bool still_cutting = seen.failing || (seen.slow() && state_.steering.cutting);
  const bool cut_took_effect = settings_.unit == Unit::kSlots || round.load < 1.1 * state_.limit;
  const bool suspicious =
      round.limited() && still_cutting && cut_took_effect && state_.limit < 0.7 * state_.peak;
  return suspicious || (at_limit && state_.rounds_to_probe == 0);
}

// A lower rate takes effect slowly, so a round of its probe may still show the load before it.
Probe::Finding Controller::judge_probe(const Round& round) {
  const Probe& probe = *state_.probe;
  Baseline& baseline = state_.baseline;
  const bool at_floor = state_.limit <= settings_.floor;
  if (settings_.unit == Unit::kRate && !at_floor) {
    // More requests end than are admitted: a queue is draining, and its latency is no baseline.
    if (round.load > 1.1 * state_.limit && round.latency > state_.allowed_latency) {
      return Probe::Finding::kDisturbed;
    }
    // Reports come late, and a quota stays exhausted for a moment. Errors that are still falling
    // are not the usual ones.
    if (probe.overload_before > baseline.overload_part + kErrorsOfQuota &&
        round.overload_part > baseline.overload_part + 0.02 &&
        round.overload_part < 0.8 * probe.overload_before) {
      return Probe::Finding::kQueueLeft;
    }
  }
  return probe.judge(round, at_floor, baseline);
}

void Controller::continue_probe(const Round& round) {
  Probe& probe = *state_.probe;
  const bool had_errors = probe.overload_before > state_.baseline.overload_part + kErrorsOfQuota;
  switch (judge_probe(round)) {
    case Probe::Finding::kQueueLeft:
      move_to(probe.step_down(settings_.unit, state_.limit, round, state_.baseline),
              Reason::kProbe);
      return;
    case Probe::Finding::kDisturbed:
      state_.rounds_to_probe = kRoundsAfterDisturbed;
      state_.probe.reset();
      return;
    case Probe::Finding::kChanged:
      move_to(std::max(state_.peak, probe.limit_before), Reason::kBaseline);
      state_.steering.knee = 0;
      state_.rounds_to_probe = kRoundsAfterChanged;
      break;
    case Probe::Finding::kConfirmed: {
      const double fitting = std::max(probe.best_throughput, round.throughput) *
                             state_.baseline.allowed_latency(round, settings_);
      const bool slots = settings_.unit == Unit::kSlots;
      move_to(slots ? std::min(probe.limit_before, 1.2 * fitting) : probe.limit_before,
              Reason::kProbeEnded);
      if (!slots && had_errors) {
        state_.steering.knee = probe.best_throughput;  // they ended below this: it is a quota
      }
      state_.rounds_to_probe = kRoundsAfterConfirmed;
      break;
    }
  }
  state_.probe.reset();
  state_.steering.cutting = false;
  state_.peak = state_.limit;
}

void Controller::abandon_probe() {
  if (state_.probe) {
    move_to(state_.probe->limit_before, Reason::kProbeEnded);
    state_.probe.reset();
  }
}

void Controller::move_to(double limit, Reason reason) {
  const double bounded = settings_.bounded(limit);
  if (bounded != state_.limit) {
    state_.limit = bounded;
    state_.reason = reason;
    state_.since_move = 0;
  }
}

}  // namespace brigade::adapt
