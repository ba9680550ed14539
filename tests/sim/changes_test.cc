// Limits of every kind whose burst goes up and down, and that are deleted and declared anew: what
// was spent stays spent (protocol 4.4 to 4.7).
#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::changes_test {

TEST_CASE("limits that change stay within what is in force, through faults and rotations") {
  for (const std::uint64_t seed : seeds(1, 2)) {
    const auto verdict =
        try_cluster({.seed = seed, .faults = true, .changes = true, .lasts = base::seconds(12)});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
  }
}

TEST_CASE("injected bugs of changes are caught") {
  for (const char* name : {"owed-forgotten", "spent-while-changing", "parts-still-out",
                           "slow-from-full", "credits-kept"}) {
    CAPTURE(name);
    const auto bug = bug_named(name);
    REQUIRE(bug);
    CHECK(caught({.changes = true, .bug = *bug}));
  }
}

// A cut-off node asks for seconds about a limit that has become strict meanwhile.
TEST_CASE("requests that share an id are caught") {
  CHECK(caught({.faults = true, .changes = true, .bug = node::Bug::kSameRequestId}));
}

}  // namespace brigade::sim::changes_test
