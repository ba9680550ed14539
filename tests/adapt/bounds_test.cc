// Whatever clients and other nodes say, the limit stays between its floor and its ceiling.
#include <array>
#include <cmath>
#include <limits>

#include <doctest/doctest.h>

#include "adapt/controller.h"
#include "adapt/rate_controller.h"
#include "base/prng.h"

namespace brigade::adapt::bounds_test {

// From 1e-6 to 1e6.
double any_size(base::Prng& rng) {
  return std::pow(10, static_cast<double>(rng.between(-600, 600)) / 100);
}

double any_number(base::Prng& rng) {
  using Limits = std::numeric_limits<double>;
  constexpr std::array kOdd = {0.0, -1.0, 1e-300, 1e300, Limits::infinity(), Limits::quiet_NaN()};
  return rng.chance(1, 4) ? kOdd.at(rng.below(kOdd.size())) : any_size(rng);
}

Tally false_tally(base::Prng& rng, double usual_latency) {
  Tally tally;
  if (rng.chance(1, 10)) {
    for (double* sum : {&tally.admitted, &tally.refused, &tally.ok, &tally.overload,
                        &tally.latency_sum, &tally.latency_squares, &tally.in_flight_sum}) {
      *sum = rng.chance(1, 2) ? any_number(rng) : 0;
    }
    return tally;
  }
  tally.admitted = static_cast<double>(rng.below(40));
  tally.refused = static_cast<double>(rng.below(2) * rng.below(100));
  tally.overload = rng.chance(1, 4) ? static_cast<double>(rng.below(40)) : 0;
  const double latency = rng.chance(1, 10) ? any_size(rng) : usual_latency;
  for (std::uint64_t count = rng.below(2) * rng.below(30); count > 0; --count) {
    tally.add_ok(to_duration(latency));
  }
  return tally;
}

// Gives the controller one false input, perhaps several times, or replaces it with a successor.
void mislead(Controller& controller, base::Prng& rng, double usual_latency, base::TimePoint now) {
  const Settings settings = controller.settings();
  if (rng.chance(1, 100)) {
    controller = Controller(
        settings, Learned{any_number(rng), any_number(rng), any_number(rng), any_number(rng)}, now);
  } else if (rng.chance(1, 50)) {
    controller = Controller(settings, controller.state(now), now);
  }
  const Tally tally = false_tally(rng, usual_latency);
  for (std::uint64_t copies = rng.below(4); copies > 0; --copies) {
    controller.observe(now, tally);
  }
}

void mislead(RateController& controller, const Settings& settings, base::Prng& rng,
             double usual_latency) {
  if (rng.chance(1, 100)) {
    controller = RateController(
        settings, Learned{any_number(rng), any_number(rng), any_number(rng), any_number(rng)});
  } else if (rng.chance(1, 50)) {
    controller.rescale(settings, any_size(rng));
  } else if (auto state = controller.state({}); state && rng.chance(1, 20)) {
    for (double* value :
         {&state->rate, &state->usual_rate, &state->usual_use, &state->unloaded_turn,
          &state->in_flight.in_service, &state->in_flight.throughput, &state->in_flight.latency,
          &state->slots.limit}) {
      *value = rng.chance(1, 8) ? any_number(rng) : *value;
    }
    if (RateController::plausible(*state)) {
      controller = RateController(settings, *state, {});
    }
  }
  const Tally tally = false_tally(rng, usual_latency);
  for (std::uint64_t copies = rng.below(4); copies > 0; --copies) {
    const base::Duration span =
        rng.chance(1, 10) ? to_duration(any_number(rng) / 1000) : base::milliseconds(100);
    controller.report(base::TimePoint(), tally, span);
  }
}

TEST_CASE("false, missing and repeated outcomes never move slots past their floor or ceiling") {
  int reached_floor = 0;
  int reached_ceiling = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    base::Prng rng(seed);
    const auto floor = static_cast<double>(rng.between(1, 10));
    const Settings settings{.floor = floor,
                            .ceiling = floor + static_cast<double>(rng.between(20, 300))};
    const double usual_latency = static_cast<double>(rng.between(1, 300)) / 1000;
    base::TimePoint now;
    Controller controller(settings, now);
    bool within = true;
    for (int step = 0; step < 500; ++step) {
      now += rng.between(base::milliseconds(-10), base::milliseconds(300));
      mislead(controller, rng, usual_latency, now);
      const double limit = controller.limit();
      const State state = controller.state(now);
      // A number that is not finite would make the Handover unreadable.
      within = within && limit >= settings.floor && limit <= settings.ceiling &&
               std::isfinite(state.allowed_latency + state.peak + state.steering.knee +
                             state.baseline.latency + state.baseline.variation);
      reached_floor += limit == settings.floor ? 1 : 0;
      reached_ceiling += limit == settings.ceiling ? 1 : 0;
    }
    REQUIRE(within);
  }
  CHECK(reached_floor > 100);
  CHECK(reached_ceiling > 100);
}

TEST_CASE("false, missing and repeated reports never move a rate past its floor or ceiling") {
  int reached_floor = 0;
  int reached_ceiling = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    base::Prng rng(seed);
    const auto floor = static_cast<double>(rng.between(1, 10));
    const Settings settings{.unit = Unit::kRate,
                            .floor = floor,
                            .ceiling = floor + static_cast<double>(rng.between(20, 300))};
    const double usual_latency = static_cast<double>(rng.between(1, 300)) / 1000;
    RateController controller(settings);
    bool within = true;
    for (int step = 0; step < 500; ++step) {
      mislead(controller, settings, rng, usual_latency);
      const double limit = controller.limit();
      const Learned learned = controller.learned();
      const RateState state = controller.state({}).value_or(RateState{});
      const InFlightState& count = state.in_flight;
      // A number that is not finite would make the notice unreadable.
      within = within && limit >= settings.floor && limit <= settings.ceiling &&
               std::isfinite(learned.limit + learned.unloaded_latency + learned.variation +
                             learned.usual_overload_part) &&
               std::isfinite(count.in_service + count.throughput + count.latency + count.not_due +
                             count.due + count.reported + state.usual_rate + state.usual_use +
                             state.unloaded_turn + state.slots.limit + state.slots.peak +
                             state.slots.allowed_latency);
      reached_floor += limit == settings.floor ? 1 : 0;
      reached_ceiling += limit == settings.ceiling ? 1 : 0;
    }
    REQUIRE(within);
  }
  CHECK(reached_floor > 100);
  CHECK(reached_ceiling > 100);
}

}  // namespace brigade::adapt::bounds_test
