#include "adapt/controller.h"

#include <algorithm>
#include <cmath>

#include <doctest/doctest.h>

namespace brigade::adapt::controller_test {

constexpr Settings kSlots{.unit = Unit::kSlots, .floor = 2, .ceiling = 400};

Tally successes(double count, double latency, double variation = 0.3) {
  return {.admitted = count,
          .ok = count,
          .latency_sum = count * latency,
          .latency_squares = count * latency * latency * (1 + variation * variation)};
}

// A service without randomness behind a limit of slots. Its queue is always in balance.
struct Loop {
  Controller controller{kSlots, base::TimePoint()};
  base::TimePoint now = {};
  double workers = 40;
  double work = 0.1;     // seconds
  double delay = 0;      // seconds that need no worker
  double demand = 2000;  // per second
  double quota = 1e9;    // per second
  double errors = 0;     // the part that fails at any load
  double ignored = 0;    // the part that ends without an outcome

  // Of the last run.
  double lowest = 0;
  double failed_part = 0;

  void run(double seconds) {
    constexpr double kStep = 0.02;
    lowest = controller.limit();
    Tally total;
    for (int step = 0; step < static_cast<int>(seconds / kStep); ++step) {
      const double slots = controller.limit();
      const double sent = std::min({demand, slots / (work + delay), workers / work});
      const double latency = sent < demand ? slots / sent : work + delay;
      const double good = std::min(sent * (1 - errors), quota);
      Tally tally = successes(kStep * good * (1 - ignored), latency);
      tally.overload = kStep * (sent - good);
      tally.admitted = kStep * sent;
      tally.refused = kStep * (demand - sent);
      tally.in_flight_sum = kStep * demand * sent * latency;
      now += to_duration(kStep);
      controller.observe(now, tally);
      total += tally;
      lowest = std::min(lowest, controller.limit());
    }
    failed_part = total.overload / total.outcomes();
  }
  // The limit outside probes.
  [[nodiscard]] double limit() const { return controller.learned()->limit; }
  [[nodiscard]] Status status() const { return controller.status(now); }
};

TEST_CASE("the limit stays a little above the workers as they halve and double") {
  Loop loop;
  for (const double workers : {40, 20, 80}) {
    CAPTURE(workers);
    loop.workers = workers;
    loop.run(5);
    CHECK(loop.limit() >= workers);
    CHECK(loop.limit() <= 1.5 * workers);
  }
}

TEST_CASE("a long overload does not become the unloaded latency") {
  Loop loop;
  loop.run(600);
  CHECK(to_seconds(loop.status().unloaded_latency) == doctest::Approx(0.1).epsilon(0.02));
  CHECK(loop.status().probes > 10);
}

TEST_CASE("a probe accepts a service that has become slower at any load") {
  Loop loop;
  loop.run(10);
  loop.delay = 0.2;
  loop.run(20);
  CHECK(to_seconds(loop.status().unloaded_latency) == doctest::Approx(0.3).epsilon(0.05));
  CHECK(loop.limit() >= 120);
}

TEST_CASE("after a probe, a service that has lost capacity does not get its old limit back") {
  Loop loop;
  loop.run(10);
  loop.workers = 10;
  loop.work = 0.2;
  for (int step = 0; step < 200 && loop.status().reason != Reason::kBaseline; ++step) {
    loop.run(0.1);
  }
  REQUIRE(loop.status().reason == Reason::kBaseline);
  CHECK(loop.controller.limit() < 25);
}

TEST_CASE("a probe ends when workers stand idle, and a rough mean does not disturb it") {
  const Probe probe{.best_throughput = 100, .latency_before = 0.3, .load_before = 20};
  const auto judge = [&](double throughput, double latency, double uncertainty) {
    Baseline baseline{.latency = 0.1, .variation = 0.5, .overload_part = 0, .evidence = {}};
    const Round round{.outcomes = 30,
                      .throughput = throughput,
                      .latency = latency,
                      .uncertainty = uncertainty,
                      .load = throughput * latency};
    return probe.judge(round, false, baseline);
  };
  CHECK(judge(95, 0.15, 0.05) == Probe::Finding::kQueueLeft);
  CHECK(judge(60, 0.15, 0.05) == Probe::Finding::kChanged);
  CHECK(judge(25, 0.45, 0.05) == Probe::Finding::kDisturbed);
  CHECK(judge(25, 0.45, 0.2) == Probe::Finding::kChanged);
}

TEST_CASE("a limit that refuses nothing keeps headroom, does not probe and does not shrink") {
  Loop loop;
  loop.demand = 150;
  loop.run(30);
  const double limit = loop.limit();
  CHECK(limit > 30);
  CHECK(limit < 45);
  loop.demand = 10;
  loop.run(300);
  CHECK(loop.lowest == limit);
  CHECK(loop.status().probes == 0);
}

TEST_CASE("a lightly used service that gets slower keeps room for random arrivals") {
  Loop loop;
  loop.demand = 5;
  loop.run(60);
  loop.delay = 0.2;
  loop.run(60);
  CHECK(loop.lowest > 5);
}

TEST_CASE("the first crowd meets a low limit, not the ceiling") {
  CHECK(Controller(kSlots, base::TimePoint()).limit() == 16);
  CHECK(Controller({.floor = 50, .ceiling = 400}, base::TimePoint()).limit() == 50);
  CHECK(Controller({.floor = 1, .ceiling = 3}, base::TimePoint()).limit() == 3);
}

TEST_CASE("lucky rounds do not lower the baseline, but a faster service does") {
  Baseline baseline{.latency = 0.1, .variation = 0.5, .overload_part = 0, .evidence = {}};
  for (int round = 0; round < 1000; ++round) {
    baseline.refine(successes(15, round % 2 == 0 ? 0.07 : 0.13, 0.5));
  }
  CHECK(baseline.latency == 0.1);
  for (int round = 0; round < 100; ++round) {
    baseline.refine(successes(15, 0.07, 0.5));
  }
  CHECK(baseline.latency == doctest::Approx(0.07).epsilon(0.05));
}

TEST_CASE("one round corrects a baseline that is far too high") {
  Baseline baseline{.latency = 1, .variation = 0.5, .overload_part = 0, .evidence = {}};
  baseline.refine(successes(15, 0.1, 0.5));
  CHECK(baseline.latency > 0.1);
  CHECK(baseline.latency < 0.15);
}

TEST_CASE("the errors of a quota do not become usual") {
  Loop loop;
  loop.workers = 1000;
  loop.quota = 300;
  loop.run(300);
  CHECK(loop.status().probes > 5);
  CHECK(loop.controller.learned()->usual_overload_part < 0.005);
  CHECK(loop.failed_part < 0.06);
}

TEST_CASE("a probe takes a second step before many errors become usual") {
  const Probe probe{.best_throughput = 300, .latency_before = 0.1, .overload_before = 0.4};
  Baseline baseline{.latency = 0.1, .variation = 0.5, .overload_part = 0, .evidence = {}};
  Round round{.outcomes = 100, .throughput = 170, .latency = 0.1, .overload_part = 0.3, .load = 24};
  CHECK(probe.judge(round, false, baseline) == Probe::Finding::kQueueLeft);
  CHECK(baseline.overload_part == 0);
  round.throughput = 100;
  CHECK(probe.judge(round, false, baseline) == Probe::Finding::kChanged);
  CHECK(baseline.overload_part == 0.3);
}

TEST_CASE("errors that do not depend on the load become usual") {
  for (const double errors : {0.05, 0.33}) {
    Loop loop;
    loop.run(5);
    loop.errors = errors;
    loop.run(20);
    CHECK(loop.controller.learned()->usual_overload_part == doctest::Approx(errors).epsilon(0.02));
    CHECK(loop.limit() >= 40);
  }
}

TEST_CASE("an outage takes the limit to its floor, and it grows back within seconds") {
  for (const double healthy_at_first : {0, 5}) {
    Loop loop;
    loop.run(healthy_at_first);
    loop.errors = 1;
    loop.run(10);
    CHECK(loop.controller.limit() == 2);
    CHECK(loop.controller.at_floor());
    CHECK(loop.status().reason == Reason::kOverload);
    loop.errors = 0;
    loop.run(6);
    CHECK(loop.limit() >= 40);
  }
}

TEST_CASE("slots that end without an outcome do not starve the service") {
  Loop loop;
  loop.ignored = 0.8;
  loop.run(20);
  CHECK(loop.limit() >= 40);
  CHECK(loop.limit() <= 60);
}

TEST_CASE("a declared latency allows a longer queue") {
  Loop loop;
  Settings settings = kSlots;
  settings.acceptable_latency = base::milliseconds(300);
  loop.controller.configure(settings, loop.now);
  loop.run(20);
  CHECK(loop.limit() == doctest::Approx(120).epsilon(0.1));
}

TEST_CASE("a shadow limit never probes") {
  Loop loop;
  Settings settings = kSlots;
  settings.shadow = true;
  loop.controller.configure(settings, loop.now);
  loop.run(60);
  CHECK(loop.status().probes == 0);
}

TEST_CASE("slots that are stuck in the service do not raise the limit") {
  base::TimePoint now;
  Controller controller(kSlots, Learned{.limit = 16, .unloaded_latency = 0.002}, now);
  now += base::milliseconds(10);
  controller.observe(now, successes(60, 0.002));
  for (int i = 0; i < 500; ++i) {
    now += base::milliseconds(1);
    controller.observe(now, {.refused = 5, .in_flight_sum = 5 * 16});
  }
  CHECK(controller.limit() == 16);
}

TEST_CASE("timeouts of slots from before a cut do not cut again, but those of new slots do") {
  base::TimePoint now;
  Controller controller(kSlots, Learned{.limit = 50, .unloaded_latency = 0.1}, now);
  const auto time_out = [&](double admitted, double in_use) {
    for (int i = 0; i < 10; ++i) {
      now += base::milliseconds(100);
      controller.observe(now, {.admitted = admitted,
                               .refused = 100 - admitted,
                               .overload = 15,
                               .in_flight_sum = 100 * in_use});
    }
  };
  time_out(0, 150);
  CHECK(controller.limit() == 50);
  time_out(15, 50);
  CHECK(controller.limit() < 25);
}

TEST_CASE("a controller continues from another one's state on a different clock") {
  Loop first;
  first.run(3.3);
  Loop second = first;
  second.now += base::seconds(1000);
  second.controller = Controller(kSlots, first.controller.state(first.now), second.now);
  for (Loop* loop : {&first, &second}) {
    loop->workers = 15;
    loop->run(10);
  }
  CHECK(first.status() == second.status());
}

TEST_CASE("a pin holds the limit, also below the floor, until it ends") {
  Loop loop;
  loop.run(5);
  loop.controller.pin(1, loop.now);
  loop.run(5);
  CHECK(loop.controller.limit() == 1);
  CHECK(loop.status().reason == Reason::kOverride);
  loop.controller.pin(1000, loop.now);
  CHECK(loop.controller.limit() == 400);
  loop.controller.pin(std::nullopt, loop.now);
  loop.run(15);
  CHECK(loop.limit() >= 40);
  CHECK(loop.limit() <= 60);
}

TEST_CASE("a new ceiling binds at once") {
  Loop loop;
  loop.run(5);
  loop.controller.configure({.floor = 2, .ceiling = 10}, loop.now);
  CHECK(loop.controller.limit() == 10);
  CHECK(loop.status().reason == Reason::kSettings);
}

}  // namespace brigade::adapt::controller_test
