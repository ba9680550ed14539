#include "adapt/controller.h"

#include <algorithm>
#include <cmath>
#include <initializer_list>

namespace brigade::adapt {

namespace {

constexpr double kFewestOutcomes = 12;
constexpr double kPlentyOfOutcomes = 400;
constexpr double kShortestRound = 0.05;  // seconds

// Rounds at the limit until the next probe, by what the last probe found.
constexpr std::int32_t kRoundsAfterConfirmed = 30;
constexpr std::int32_t kRoundsAfterChanged = 5;
constexpr std::int32_t kRoundsAfterDisturbed = 3;

bool all_sensible(std::initializer_list<double> values) {
  return std::ranges::all_of(values, [](double value) { return value >= 0 && value < 1e18; });
}

bool sensible(const State& state) {
  const Baseline& baseline = state.baseline;
  const Probe probe = state.probe.value_or(Probe{});
  return all_sensible({state.limit, state.peak, std::abs(state.age), state.latency,
                       state.steering.knee, state.overload_part, baseline.latency,
                       baseline.variation, baseline.overload_part, probe.limit_before,
                       probe.best_throughput, probe.latency_before, probe.load_before,
                       probe.overload_before}) &&
         baseline.overload_part < 1 && baseline.evidence.plausible() && state.tally.plausible() &&
         state.rounds_to_probe >= 0;
}

State first_state(const Settings& settings) {
  State state;
  state.limit = settings.first();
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

// Whether the slots were still draining from before a cut. Those that end last are the slowest, and
// cutting for them again would take the limit to its floor.
bool of_earlier_limit(const Tally& tally, double limit) {
  return tally.refused > 0 && tally.admitted < tally.outcomes() / 2 &&
         tally.in_flight_sum > 1.2 * limit * (tally.admitted + tally.refused);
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

bool Learned::plausible() const {
  return all_sensible({limit, unloaded_latency, variation}) && usual_overload_part >= 0 &&
         usual_overload_part < 1;
}

Controller::Controller(const Settings& settings, base::TimePoint now)
    : Controller(settings, first_state(settings), now) {}

Controller::Controller(const Settings& settings, const State& state, base::TimePoint now)
    : settings_(settings), state_(sensible(state) ? state : first_state(settings)), now_(now) {
  move_to(state_.limit, Reason::kSettings);
}

Controller::Controller(const Settings& settings, const Learned& learned, base::TimePoint now)
    : Controller(settings, restored_state(learned), now) {}

void Controller::observe(base::TimePoint now, const Tally& tally, base::Duration span) {
  pass_time(now);
  if (!tally.plausible()) {
    return;
  }
  if (tally.outcomes() > 0) {
    state_.since_outcome = 0;
  }
  // What lies mostly before the round shows the effect of an earlier limit.
  const double seconds = to_seconds(span);
  if (state_.age >= 0 && state_.age < seconds) {
    state_.age = state_.age < seconds / 2 ? 0 : seconds;
  }
  if (state_.age >= seconds) {
    state_.tally += tally;
    // Slots that are stuck would look like demand that is being served, and raise the limit.
    const bool stuck = tally.in_flight_sum > 0 && state_.since_outcome > 2 * state_.latency;
    if (!stuck || silent()) {
      advance();
    }
  }
}

void Controller::advance() {
  if (silent()) {
    abandon_probe();
    begin_round(0);
    return;
  }
  const Tally& tally = state_.tally;
  if (tally.outcomes() < kFewestOutcomes) {
    return;
  }
  const Round round = measure();
  if (round.length < std::max({kShortestRound, state_.baseline.latency, round.latency})) {
    return;
  }
  if (state_.latency == 0 && tally.ok > 0) {
    // The very first outcomes are those of the quickest requests. They give only a time scale.
    state_.latency = round.latency;
    begin_round(round.latency);
  } else if (settings_.unit == Unit::kSlots && of_earlier_limit(tally, limit())) {
    begin_round(0);
  } else if (conclusive(round)) {
    end_round(round);
  }
}

void Controller::configure(const Settings& settings, base::TimePoint now) {
  pass_time(now);
  settings_ = settings;
  move_to(state_.limit, Reason::kSettings);
}

void Controller::rescale(const Settings& settings, double by) {
  settings_ = settings;
  state_.limit = settings.bounded(state_.limit * by);
  const auto scale = [&](double& slots) { slots = std::min(slots * by, settings.ceiling); };
  scale(state_.peak);
  scale(state_.steering.knee);
  if (state_.probe) {
    scale(state_.probe->limit_before);
  }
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
  state_.age = -after;
}

bool Controller::silent() const {
  const auto abandoned = abandoned_after();
  return abandoned && state_.tally.admitted >= kFewestOutcomes && state_.tally.outcomes() == 0 &&
         state_.age > std::max(1.0, to_seconds(*abandoned));
}

Round Controller::measure() const {
  const Tally& tally = state_.tally;
  Round round;
  round.length = std::max(state_.age, 1e-9);
  round.outcomes = tally.outcomes();
  round.throughput = tally.ok / round.length;
  round.latency = tally.ok > 0 ? tally.mean_latency() : state_.latency;
  round.variation = tally.variation();
  round.uncertainty =
      std::max(round.variation, state_.baseline.variation) / std::sqrt(std::max(1.0, tally.ok));
  round.overload_part = tally.overload / round.outcomes;
  round.refused_part = tally.refused / std::max(1.0, tally.admitted + tally.refused);
  round.load = round.outcomes / round.length * round.latency;
  // How much of the limit's use the outcomes account for. Some clients report nothing. And slots
  // that are used in bursts are more than the mean over the round shows.
  double explained = 1;
  if (tally.in_flight_sum > 0 && round.load > 0) {
    explained = round.load * (tally.admitted + tally.refused) / tally.in_flight_sum;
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
  // Workers stand idle during a probe, so it makes do with fewer outcomes.
  const bool long_enough =
      round.outcomes >= (state_.probe ? 30 : 50) && round.length >= 6 * round.latency;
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

  const double before = state_.limit;
  if (state_.probe) {
    continue_probe(round);
  } else if (!pinned_) {
    steer(Diagnosis(round, baseline, settings_));
  }
  state_.latency = round.latency;
  state_.allowed_latency = baseline.allowed_latency(round, settings_);
  state_.overload_part = round.overload_part;

  const bool large_change = std::abs(std::log(state_.limit / before)) > 0.15;
  begin_round(large_change ? round.latency : 0);
}

void Controller::steer(const Diagnosis& seen) {
  state_.peak = std::max(state_.peak, effective_limit(state_.limit, seen.round));
  if (probe_is_due(seen)) {
    state_.probe = Probe{.limit_before = state_.limit};
    ++state_.probes;
    move_to(state_.probe->step_down(seen.round, state_.baseline), Reason::kProbe);
    return;
  }
  const double wanted = state_.steering.next_limit(state_.limit, seen);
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
  const bool suspicious = round.limited() && still_cutting && state_.limit < 0.7 * state_.peak;
  return suspicious || (at_limit && state_.rounds_to_probe == 0);
}

void Controller::continue_probe(const Round& round) {
  Probe& probe = *state_.probe;
  const Probe::Finding found = probe.judge(round, state_.limit <= settings_.floor, state_.baseline);
  const double fitting = std::max(probe.best_throughput, round.throughput) *
                         state_.baseline.allowed_latency(round, settings_);
  switch (found) {
    case Probe::Finding::kQueueLeft:
      move_to(probe.step_down(round, state_.baseline), Reason::kProbe);
      return;
    case Probe::Finding::kDisturbed:
      state_.rounds_to_probe = kRoundsAfterDisturbed;
      state_.probe.reset();
      return;
    case Probe::Finding::kChanged:
      // The service may have lost capacity too, and then the old limit would flood it.
      move_to(std::min(std::max(state_.peak, probe.limit_before), 1.5 * fitting),
              Reason::kBaseline);
      state_.steering.knee = 0;
      state_.rounds_to_probe = kRoundsAfterChanged;
      break;
    case Probe::Finding::kConfirmed:
      move_to(std::min(probe.limit_before, 1.2 * fitting), Reason::kProbeEnded);
      state_.rounds_to_probe = kRoundsAfterConfirmed;
      break;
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
