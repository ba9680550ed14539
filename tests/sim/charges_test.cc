// Costs that are known afterwards and are taken below zero (protocol 6.12): of every kind of limit.
#include <cstdint>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::charges_test {

TEST_CASE("what is charged stays within two bursts, and nothing is admitted in debt") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    const auto verdict = try_cluster(
        {.seed = seed, .faults = seed > 1, .charges = true, .lasts = base::seconds(20)});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
    if (seed == 1) {
      CHECK(verdict.totals.admitted > Tokens::whole(100));
      CHECK(verdict.totals.settled > 5);
    }
  }
}

TEST_CASE("injected bugs of debt are caught") {
  for (const char* name : {"debt-unbounded", "debt-forgotten", "admitted-in-debt"}) {
    CAPTURE(name);
    const auto bug = bug_named(name);
    REQUIRE(bug);
    CHECK(caught({.faults = true, .charges = true, .bug = *bug, .lasts = base::seconds(20)}));
  }
}

}  // namespace brigade::sim::charges_test
