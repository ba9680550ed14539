// Patterns and plans that change in a simulated cluster under load and faults (protocol 4.11).
#include "tests/node/patterns.h"

#include <cstdint>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "tests/sim/slot_cluster.h"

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

TEST_CASE("a key has the slots of its pattern after a rotation and after a crash") {
  bucket::LimitSpec pods = slot_tests::slots("pods", 1);
  pods.per_key = true;
  pods = node::matching(pods, {{"10.0.0.0/8", {.rate = {}, .burst = {}, .in_flight = 4}}});
  slot_tests::SlotCluster cluster({pods}, {.bms_term = base::seconds(6)});
  const slot_tests::Part key{.limit = "pods", .key = "10.0.0.1"};
  REQUIRE(cluster.admitted(cluster.ask(key)));
  const std::size_t first = cluster.leader();
  for (int i = 0; i < 100 && cluster.leader() == first; ++i) {
    cluster.run(base::milliseconds(100));
  }
  cluster.run(base::milliseconds(500));
  REQUIRE(cluster.leader() != first);
  cluster.world.at_node(cluster.leader(), [](node::Node& node, Instant) {
    const auto& pools = node.replicas().begin()->second->leading()->slots().pools();
    REQUIRE(pools.size() == 1);
    CHECK(pools.begin()->second.allowed() == 4);
  });
  CHECK(cluster.admitted(cluster.ask(key)));
  cluster.crash_leader();
  CHECK(cluster.fill(key).size() == 2);
}

TEST_CASE("the injected bugs of patterns are caught") {
  for (const char* name : {"matched-without-text", "spent-while-regrouping", "key-not-moved",
                           "moved-from-full", "default-level-left"}) {
    CAPTURE(name);
    const auto bug = bug_named(name);
    REQUIRE(bug);
    CHECK(caught({.faults = true, .patterns = true, .bug = bug.value_or(node::Bug::kNone)}));
  }
}

TEST_CASE("a removed quota that drains is caught where quotas are buckets") {
  SeedRun run{.patterns = true, .version = node::kCustomersVersion};
  CHECK(try_cluster(run).held);
  run.bug = node::Bug::kRemovedQuotaDrains;
  CHECK(caught(run));
}

}  // namespace brigade::sim::patterns_tests
