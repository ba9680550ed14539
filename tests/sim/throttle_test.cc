// The limits of CL.THROTTLE, which nobody declares, in whole clusters under faults.
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::throttle_test {

struct Result {
  std::string broken;
  Totals totals;
};

// A quick limit whose keys are leased, and a slow one whose keys are logged ahead.
Result throttled(std::uint64_t seed, bool faulty, node::Bug bug = node::Bug::kNone) {
  constexpr std::size_t kMachines = 5;
  constexpr Duration kLasts = base::seconds(20);
  constexpr Faults kFaults{.loss_permille = 20,
                           .double_permille = 20,
                           .slow_permille = 20,
                           .crash_every = base::seconds(6),
                           .partition_every = base::seconds(8),
                           .pause_every = base::seconds(8)};
  const wire::StoreCodec codec;
  World world({.seed = seed,
               .bms_term = base::seconds(4),
               .faults = faulty ? kFaults : Faults{},
               .bug = bug},
              codec);
  const TimePoint begin = world.now() + base::seconds(4);
  for (const node::ThrottleRequest& terms : {node::ThrottleRequest{.max_burst = 99, .count = 100},
                                             node::ThrottleRequest{.max_burst = 59, .count = 5}}) {
    const std::string limit = world.add_throttle(terms);
    for (std::size_t machine = 0; machine < kMachines; ++machine) {
      for (const bool hot : {true, false}) {
        world.load({.machine = machine,
                    .limit = limit,
                    .key = hot ? "hot" : "warm",
                    .per_second = static_cast<double>(terms.count) * (hot ? 0.6 : 0.1),
                    .from = begin,
                    .until = begin + kLasts});
      }
    }
  }
  world.run(begin + kLasts + base::seconds(2));
  return {.broken = world.broken(), .totals = world.totals()};
}

TEST_CASE("CL.THROTTLE admits nearly all that one bucket would, while leaders rotate") {
  const Result result = throttled(1, false);
  CHECK(result.broken == "");
  REQUIRE(result.totals.limits.size() == 2);
  for (const auto& [limit, counted] : result.totals.limits) {
    CHECK_MESSAGE(counted.admitted >= counted.central.scaled(95, 100), limit);
  }
}

TEST_CASE("CL.THROTTLE stays within its bound under faults") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    CAPTURE(seed);
    const Result result = throttled(seed, true);
    CHECK(result.broken == "");
    CHECK(result.totals.admitted > Tokens{});
  }
}

TEST_CASE("a key of CL.THROTTLE that mints beside its leases is caught") {
  CHECK(some_seed([](std::uint64_t seed) {
    return !throttled(seed, false, node::Bug::kLeaseNotCounted).broken.empty();
  }));
}

}  // namespace brigade::sim::throttle_test
