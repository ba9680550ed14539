// Patterns and plans that change in a simulated cluster under load and faults (protocol 4.11).
#include <cstdint>
#include <utility>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::patterns_tests {

TEST_CASE("the bound holds while patterns and plans change") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    CAPTURE(seed);
    const auto verdict =
        try_cluster({.seed = seed, .faults = true, .stops = seed == 3, .patterns = true});
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
    CHECK(verdict.totals.admissions > 500);
  }
}

TEST_CASE("the injected bugs of patterns are caught") {
  for (const auto& [name, likely] : {std::pair{"matched-without-text", 1U},
                                     {"spent-while-regrouping", 1},
                                     {"key-not-moved", 1},
                                     {"moved-from-full", 1},
                                     {"default-level-left", 1},
                                     {"removed-quota-drains", 1}}) {
    CAPTURE(name);
    const auto bug = bug_named(name);
    REQUIRE(bug);
    CHECK(caught({.faults = true, .patterns = true, .bug = bug.value_or(node::Bug::kNone)}, likely,
                 40));
  }
}

}  // namespace brigade::sim::patterns_tests
