// Backups of a simulated cluster under load and faults, restored into another one (protocol 11).
#include <cstdint>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::backup_tests {

// Even seeds change leaders between pages. Seed 4 has keys enough for a table to divide itself.
TEST_CASE("a restored key has no more than it had, whatever happens between two pages") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    CAPTURE(seed);
    const auto verdict =
        try_cluster({.seed = seed, .faults = true, .stops = seed == 3, .backup = true});
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
    CHECK(verdict.totals.admissions > 500);
  }
}

TEST_CASE("the injected bugs of backup and restore are caught") {
  for (const char* name : {"backup-from-log", "backup-without-default", "backup-skips-key",
                           "backup-without-terms", "late-restore-step", "decided-while-restoring",
                           "spread-restored-full", "old-seed-decided", "throttles-restored-full"}) {
    CAPTURE(name);
    const auto bug = bug_named(name);
    REQUIRE(bug);
    CHECK(caught({.faults = true, .backup = true, .bug = bug.value_or(node::Bug::kNone)}));
  }
}

}  // namespace brigade::sim::backup_tests
