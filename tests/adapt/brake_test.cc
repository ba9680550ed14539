#include "adapt/brake.h"

#include <cmath>

#include <doctest/doctest.h>

namespace brigade::adapt::brake_test {

using Action = Brake::Action;

constexpr double kRate = 1000;
constexpr base::Duration kAllowed = base::milliseconds(40);
constexpr Learned kUsual{.unloaded_latency = 0.02, .variation = 0.5};

Tally counted(double admitted, double ok, double overload = 0, double latency = 0.02) {
  return {.admitted = admitted, .ok = ok, .overload = overload, .latency_sum = ok * latency};
}

// After some reports, before each of which the node has counted this.
Brake used_to(const Tally& tally) {
  Brake brake;
  for (int i = 0; i < 10; ++i) {
    REQUIRE(brake.look(tally, kRate, kAllowed, kUsual) == Action::kNone);
    REQUIRE_FALSE(brake.release());
  }
  return brake;
}

TEST_CASE("errors brake a node until its next report, and raise one alarm") {
  Brake brake;
  CHECK(brake.look(counted(10, 9, 1), kRate, kAllowed, kUsual) == Action::kNone);
  CHECK(std::isinf(brake.most()));
  CHECK(brake.look(counted(20, 16, 4), kRate, kAllowed, kUsual) == Action::kSlowDown);
  CHECK(brake.most() == doctest::Approx(640));
  CHECK(brake.look(counted(32, 16, 16), kRate, kAllowed, kUsual) == Action::kAlarm);
  CHECK(brake.most() == doctest::Approx(250));
  // The leader has answered the alarm, and the brake does not cut that rate again.
  CHECK(brake.look(counted(100, 16, 84), 250, kAllowed, kUsual) == Action::kSlowDown);
  CHECK(brake.most() == doctest::Approx(100));
  CHECK(brake.release());
  CHECK(std::isinf(brake.most()));
}

TEST_CASE("a service's usual errors do not brake") {
  Learned faulty = kUsual;
  faulty.usual_overload_part = 0.3;
  CHECK(Brake().look(counted(100, 65, 35), kRate, kAllowed, faulty) == Action::kNone);
  CHECK(Brake().look(counted(100, 35, 65), kRate, kAllowed, faulty) == Action::kAlarm);
}

TEST_CASE("latencies brake if they are too high beyond doubt") {
  Brake brake;
  CHECK(brake.look(counted(1, 1, 0, 1), kRate, kAllowed, kUsual) == Action::kNone);
  CHECK(brake.look(counted(4, 4, 0, 0.05), kRate, kAllowed, kUsual) == Action::kNone);
  CHECK(brake.look(counted(99, 99, 0, 0.05), kRate, {}, kUsual) == Action::kNone);
  CHECK(brake.look(counted(99, 99, 0, 0.05), kRate, kAllowed, kUsual) == Action::kSlowDown);
  CHECK(brake.most() == doctest::Approx(800));
}

TEST_CASE("requests that pile up in a fast service brake before a latency shows them") {
  const Tally piling = counted(60, 20);
  CHECK(used_to(counted(100, 96)).look(piling, kRate, kAllowed, kUsual) == Action::kAlarm);
  CHECK(used_to(counted(100, 96)).look(piling, kRate, base::seconds(1), kUsual) == Action::kNone);
}

TEST_CASE("a node does not brake because its clients report little, late or elsewhere") {
  CHECK(used_to(counted(100, 10)).look(counted(120, 5), kRate, kAllowed, kUsual) == Action::kNone);
}

}  // namespace brigade::adapt::brake_test
