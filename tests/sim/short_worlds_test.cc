// What sanitizers run of most worlds: they look for errors of memory, not of the protocol.
#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "tests/sim/mixed.h"

namespace brigade::sim::short_worlds_test {

TEST_CASE("every kind of world holds for some seconds") {
  constexpr Duration kShort = base::seconds(3);
  for (const SeedRun& seed_run : {SeedRun{.reserve = true, .lasts = kShort},
                                  {.slow = true, .lasts = kShort},
                                  {.changes = true, .lasts = kShort},
                                  {.keys = true, .lasts = kShort},
                                  {.classes = true, .lasts = kShort},
                                  {.windows = true, .lasts = kShort},
                                  {.charges = true, .lasts = kShort},
                                  {.quotas = true, .lasts = kShort}}) {
    const Verdict verdict = try_cluster(seed_run);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK(verdict.totals.admitted > Tokens{});
  }
  check_mixed_seeds({"slow", "hot", "crowds", "crashes"});
}

}  // namespace brigade::sim::short_worlds_test
