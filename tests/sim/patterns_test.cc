// Patterns and plans that change in a simulated cluster under load and faults (protocol 4.11).
#include "tests/node/patterns.h"

#include <doctest/doctest.h>

#include "tests/sim/mixed.h"
#include "tests/sim/slot_cluster.h"

namespace brigade::sim::patterns_tests {

TEST_CASE("the bound holds while patterns and plans change") {
  check_mixed_seeds({"patterns", "plans", "changes", "crashes"});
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

// A pattern blocks the key, and the node that is asked has not heard of it yet.
bool is_blocked_at_a_node_that_lags(bucket::Mode mode, node::Bug bug) {
  bucket::LimitSpec limit = slot_tests::with_rate(slot_tests::slots("api", 0), 1, 100);
  limit.per_key = true;
  limit.mode = mode;
  limit.queue = {};
  limit.frees = true;  // as the world declares it, so that only the pattern changes
  slot_tests::SlotCluster cluster({limit}, {.bug = bug});
  limit = node::matching(limit, {{"trial-", node::filling(0, base::seconds(1))}});
  cluster.world.delay(slot_tests::kOutsider, base::seconds(1));
  cluster.world.at_node(cluster.leader(), [&](node::Node& node, Instant now) {
    node.admin(node::PutLimits{.limits = {limit}}, cluster.world.new_ticket(), now);
  });
  cluster.run(base::milliseconds(200));
  cluster.world.at_node(slot_tests::kOutsider, [](const node::Node& node, Instant) {
    REQUIRE(node.limits().at("api").spec.match.empty());
  });
  cluster.world.delay(slot_tests::kOutsider, Duration::zero());
  const node::Ticket request = cluster.ask(slot_tests::Part{.limit = "api", .key = "trial-a"});
  cluster.run(base::seconds(2));
  return cluster.decision(request).verdict == node::Verdict::kNever;
}

TEST_CASE("a request without its key's text does not pass a new pattern") {
  for (const bucket::Mode mode : {bucket::Mode::kShared, bucket::Mode::kStrict}) {
    CAPTURE(mode);
    CHECK(is_blocked_at_a_node_that_lags(mode, node::Bug::kNone));
    CHECK_FALSE(is_blocked_at_a_node_that_lags(mode, node::Bug::kMatchedWithoutText));
  }
}

}  // namespace brigade::sim::patterns_tests
