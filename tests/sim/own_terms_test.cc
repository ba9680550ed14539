// Keys of every kind that get terms of their own and lose them, and whose buckets are reset
// (protocol 4.9, 4.10).
#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::own_terms_test {

TEST_CASE("keys with terms of their own stay within these, through faults and rotations") {
  std::uint64_t resets = 0;
  for (const std::uint64_t seed : seeds(1, 2)) {
    const auto verdict =
        try_cluster({.seed = seed, .faults = true, .keys = true, .lasts = base::seconds(20)});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
    resets += verdict.totals.resets;
  }
  CHECK(resets > 0);
}

TEST_CASE("injected bugs of such keys are caught") {
  for (const char* name : {"key-from-full", "key-spent-while-changing"}) {
    CAPTURE(name);
    const auto bug = bug_named(name);
    REQUIRE(bug);
    CHECK(caught({.keys = true, .bug = *bug}));
  }
}

}  // namespace brigade::sim::own_terms_test
