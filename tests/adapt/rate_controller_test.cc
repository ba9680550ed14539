#include "adapt/rate_controller.h"

#include <algorithm>
#include <deque>
#include <limits>

#include <doctest/doctest.h>

namespace brigade::adapt::rate_controller_test {

constexpr Settings kRate{.unit = Unit::kRate, .floor = 10, .ceiling = 4000};

// A service without randomness behind a rate. It has one queue, and is reported every 100 ms.
struct Loop {
  RateController controller{kRate};
  base::TimePoint now = {};
  double capacity = 400;  // per second
  double latency = 0.1;   // seconds, without a queue
  double demand = 2000;   // per second
  double quota = 1e9;     // per second
  double reported = 1;    // the part of the requests whose outcome is reported
  double ignored = 0;     // the part that is reported without one

  struct Batch {
    double count = 0;
    double latency = 0;
    base::TimePoint ends;
  };
  std::deque<Batch> batches = {};
  double queue = 0;

  // Of the last run.
  double highest = 0;
  double served = 0;  // per second
  double longest_wait = 0;

  void run(double seconds) {
    highest = served = longest_wait = 0;
    for (int i = 0; i < static_cast<int>(10 * seconds); ++i) {
      Tally tally;
      for (int j = 0; j < 10; ++j) {
        step(tally);
      }
      served += tally.ok / seconds;
      controller.report(now, tally, base::milliseconds(100));
      highest = std::max(highest, controller.limit());
    }
  }
  void step(Tally& tally) {
    constexpr double kStep = 0.01;
    now += to_duration(kStep);
    const double admitted = kStep * std::min(demand, controller.limit());
    const double accepted = std::min(admitted, kStep * quota);
    tally += {.admitted = admitted,
              .refused = kStep * demand - admitted,
              .overload = reported * (admitted - accepted)};
    queue = std::max(0.0, queue + accepted - kStep * capacity);
    longest_wait = std::max(longest_wait, queue / capacity);
    const double takes = latency + queue / capacity;
    batches.push_back({.count = accepted, .latency = takes, .ends = now + to_duration(takes)});
    for (; batches.front().ends <= now; batches.pop_front()) {
      const Batch& batch = batches.front();
      const double ok = reported * batch.count;
      tally += {.ok = ok,
                .latency_sum = ok * batch.latency,
                .latency_squares = 1.1 * ok * batch.latency * batch.latency,
                .ignored = ignored * batch.count};
    }
  }
  [[nodiscard]] Status status() const { return controller.status(now); }
};

TEST_CASE("a rate starts at a twentieth of its ceiling, and stays there if nobody reports") {
  Loop loop;
  loop.reported = 0;
  loop.run(60);
  CHECK(loop.highest == 200);
  CHECK(loop.controller.limit() == 200);
  CHECK(loop.status().reason == Reason::kStart);
  CHECK_FALSE(loop.status().since_outcome);
}

TEST_CASE("a rate keeps a service busy with a short queue as its capacity halves and doubles") {
  for (const double latency : {0.1, 2.0}) {
    for (const double reported : {1.0, 0.5}) {
      Loop loop{.latency = latency, .reported = reported};
      for (const double capacity : {400, 200, 800}) {
        CAPTURE(latency);
        CAPTURE(reported);
        CAPTURE(capacity);
        loop.capacity = capacity;
        loop.run(100 * latency);
        loop.run(300 * latency);
        CHECK(loop.served > 0.95 * reported * capacity);
        CHECK(loop.longest_wait < 1.5 * latency);
      }
    }
  }
}

TEST_CASE("a queue lowers the rate before the latency shows it") {
  Loop loop{.latency = 2};
  loop.run(200);
  loop.capacity = 40;
  loop.run(3);
  CHECK(loop.controller.limit() < 250);
  CHECK(loop.status().latency < base::seconds(3));
}

TEST_CASE("the latencies of a rate's status are those of the service") {
  Loop loop{.latency = 0.03, .demand = 100};
  loop.run(10);
  CHECK(to_seconds(loop.status().latency) == doctest::Approx(0.03));
  CHECK(to_seconds(loop.status().unloaded_latency) == doctest::Approx(0.03));
  CHECK(loop.status().allowed_latency > base::milliseconds(30));
  CHECK(loop.status().allowed_latency < base::milliseconds(100));
}

TEST_CASE("a rate finds a quota, and its errors do not become usual") {
  Loop loop{.capacity = 1e6, .quota = 300};
  loop.run(60);
  loop.run(240);
  CHECK(loop.served > 285);
  CHECK(loop.highest < 400);
  CHECK(loop.controller.learned().usual_overload_part < 0.005);
}

TEST_CASE("a rate is measured by the spans of reports, whenever they arrive") {
  Loop steady;
  Loop late;
  for (int i = 0; i < 50; ++i) {
    const Tally tally{.admitted = 20, .refused = 5, .ok = 20, .latency_sum = 2};
    steady.controller.report(steady.now += base::milliseconds(100), tally, base::milliseconds(100));
    late.controller.report(late.now += base::seconds(i % 2), tally, base::milliseconds(100));
  }
  CHECK(steady.controller.limit() > 200);
  CHECK(late.controller.limit() == steady.controller.limit());
}

TEST_CASE("a rate with headroom admits no more during a stall than before it") {
  Loop loop{.capacity = 1e6, .demand = 300};
  loop.run(30);
  const double before = loop.controller.limit();
  REQUIRE(before > 500);
  loop.demand = 3000;  // clients retry
  loop.reported = 0;
  loop.run(2);
  CHECK(loop.highest <= before);
  const double held = loop.controller.limit();
  CHECK(held <= 300);
  CHECK(held > 250);
  loop.run(60);
  CHECK(loop.highest == held);
  CHECK(loop.status().reason == Reason::kSilence);
  loop.reported = 1;
  loop.run(10);
  CHECK(loop.controller.limit() > 550);
}

TEST_CASE("a restored rate stays below its old value when no reports come") {
  Loop loop{.controller = {kRate, Learned{.limit = 400, .unloaded_latency = 0.1}}, .reported = 0};
  CHECK(loop.status().reason == Reason::kRestored);
  loop.run(5);
  CHECK(loop.highest <= 400);
  CHECK(loop.controller.limit() == doctest::Approx(360));
  CHECK(loop.status().reason == Reason::kSilence);
}

// Clients that want more than a rate allows, of a service that has room.
Loop growing(double reported) {
  Loop loop{.controller = {{.unit = Unit::kRate, .floor = 1, .ceiling = 1e10}, {.limit = 200}},
            .capacity = 1e10,
            .demand = 1e10,
            .quota = 1e10,
            .reported = reported};
  loop.run(5);
  REQUIRE(loop.controller.limit() > 400);
  return loop;
}

// By what factor the highest rate of this time exceeds the one before it.
double growth(Loop& loop, double seconds) {
  const double before = loop.controller.limit();
  loop.run(seconds);
  return loop.highest / before;
}

TEST_CASE("a rate does not grow while a part of the usual reports is missing") {
  for (const double usual : {1.0, 0.5}) {
    for (int report = 0; report < 8; ++report) {  // the stall can begin anywhere in a round
      CAPTURE(usual);
      CAPTURE(report);
      Loop loop = growing(usual);
      loop.run(0.1 * report);
      loop.reported = 0.6 * usual;
      const double before = loop.controller.limit();
      CHECK(growth(loop, 1) <= 1.25);
      loop.run(30);
      CHECK(loop.highest <= before);
      loop.reported = usual;
      CHECK(growth(loop, 3) > 1.5);
    }
  }
}

TEST_CASE("a rate grows if reports are ignored, and a minute after some clients fell silent") {
  Loop loop = growing(1);
  loop.reported = loop.ignored = 0.5;
  CHECK(growth(loop, 3) > 1.5);
  loop.ignored = 0;
  CHECK(growth(loop, 55) <= 1.25);
  CHECK(growth(loop, 15) > 1.5);
}

TEST_CASE("a successor serves as much as the controller that it learned from") {
  Loop loop;
  loop.run(30);
  const Learned learned = loop.controller.learned();
  CHECK(learned.unloaded_latency == doctest::Approx(0.1).epsilon(0.05));
  loop.controller = RateController(kRate, learned);
  CHECK(loop.controller.learned().unloaded_latency == doctest::Approx(learned.unloaded_latency));
  CHECK(loop.controller.learned().variation == doctest::Approx(learned.variation));
  loop.run(3);
  CHECK(loop.served > 360);
  const Learned broken{.limit = 900, .unloaded_latency = std::numeric_limits<double>::quiet_NaN()};
  CHECK(RateController(kRate, broken).limit() == 200);
}

TEST_CASE("a successor that has the state goes on as if the leader had not changed") {
  Loop kept{.latency = 2};
  kept.run(100);
  Loop changed = kept;
  kept.capacity = changed.capacity = 300;
  for (int term = 0; term < 40; ++term) {
    const auto state = changed.controller.state(changed.now);
    REQUIRE(state);
    REQUIRE(RateController::plausible(*state));
    changed.controller = RateController(kRate, *state, changed.now);
    kept.run(5);
    changed.run(5);
  }
  CHECK(changed.status().probes == kept.status().probes);
  CHECK(changed.status().probes > 0);
  CHECK(changed.controller.learned().limit ==
        doctest::Approx(kept.controller.learned().limit).epsilon(0.1));
}

TEST_CASE("a crowd does not fill a rate's untested headroom in a service that has no room") {
  Loop loop{.latency = 2, .demand = 300};
  loop.run(200);
  REQUIRE(loop.controller.limit() > 600);
  loop.demand = 3000;
  loop.capacity = 300;
  loop.run(20);
  CHECK(loop.longest_wait < loop.latency);
}

TEST_CASE("a pin holds a rate, which adapts from there when the pin ends") {
  Loop loop;
  loop.run(10);
  loop.controller.pin(5);
  loop.run(10);
  CHECK(loop.highest == 5);
  loop.controller.pin(100);
  loop.run(10);
  CHECK(loop.highest == 100);
  CHECK(loop.status().reason == Reason::kOverride);
  loop.controller.pin(std::nullopt);
  loop.run(0.1);
  CHECK(loop.controller.limit() == doctest::Approx(100).epsilon(0.1));
  loop.run(10);
  loop.run(10);
  CHECK(loop.served > 380);
}

TEST_CASE("a new ceiling binds a rate at once, and the rate can reach it") {
  Loop loop;
  loop.run(10);
  loop.controller.configure({.unit = Unit::kRate, .floor = 10, .ceiling = 50});
  CHECK(loop.controller.limit() == 50);
  CHECK(loop.status().reason == Reason::kSettings);
  loop.run(10);
  CHECK(loop.controller.limit() == 50);
}

}  // namespace brigade::adapt::rate_controller_test
