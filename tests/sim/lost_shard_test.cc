// Most voters of a shard end for good. An operator has it go on, and nobody gets more than a limit
// allows: neither of what the lost ones had granted, nor of what the surviving copy knows to be
// spent, nor, if all is withheld, of what only the lost ones knew.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::lost_shard_test {

constexpr node::ShardId kShard(0);

struct Lost {
  explicit Lost(node::Bug bug = node::Bug::kNone, Duration tau = base::seconds(3))
      : world({.machines = 5, .founders = 3, .shards = 1, .tau = tau, .bug = bug}, codec) {
    world.declare(limit("api", 100, bucket::Mode::kShared, false));
    world.declare(limit("daily", 1, bucket::Mode::kStrict, false));
    world.declare(limit("quick", 20, bucket::Mode::kShared, true));
    world.declare(limit("slow", 1, bucket::Mode::kShared, true));
  }
  static bucket::LimitSpec limit(const char* name, std::int64_t rate, bucket::Mode mode,
                                 bool keys) {
    bucket::LimitSpec spec;
    spec.name = name;
    spec.rate = base::Rate::per_second(rate);
    spec.burst = Tokens::whole(100);
    spec.mode = mode;
    spec.per_key = keys;
    return spec;
  }
  void load(std::size_t machine, const char* limit, double per_second, int seconds = 90) {
    const std::string name(limit);
    world.load({.machine = machine,
                .limit = name,
                .key = name == "quick" || name == "slow" ? "alice" : "",
                .per_second = per_second,
                .from = world.now(),
                .until = world.now() + base::seconds(seconds)});
  }
  bool run(double seconds) {
    return world.run(world.now() + Duration(static_cast<std::int64_t>(seconds * 1e9)));
  }
  // The third voter hears nothing any more while the others spend; then only it is left.
  bool lose() {
    load(3, "api", 150);
    if (!run(5)) {
      return false;
    }
    world.isolate(2, true);
    for (const char* name : {"daily", "quick", "slow"}) {
      load(3, name, 60);
    }
    load(4, "api", 50);
    if (!run(4)) {
      return false;
    }
    world.destroy(0);
    world.destroy(1);
    world.isolate(2, false);
    return run(6);
  }
  // The same, but the third voter has heard of all spends.
  bool lose_when_quiet() {
    if (!run(5)) {
      return false;
    }
    load(3, "daily", 60, 3);
    load(3, "slow", 60, 3);
    if (!run(4)) {
      return false;
    }
    world.destroy(0);
    world.destroy(1);
    return run(6);
  }
  // Whole tokens of a key of the slow limit.
  std::int64_t left(const char* key) {
    world.look({.limit = "slow", .key = key}, 2);
    REQUIRE_MESSAGE(run(1), world.broken());
    REQUIRE(world.looked());
    return world.looked()->floor();
  }
  // Until the shard has a leader.
  bool recover(std::size_t machine, int within) {
    for (int i = 0; i < within && !world.leader(kShard); ++i) {
      if (i % 12 == 0) {
        world.recover(machine, kShard, withhold);
      }
      if (!run(1)) {
        return false;
      }
    }
    return true;
  }

  wire::StoreCodec codec;
  World world;
  int withhold = 100;
};

TEST_CASE("a shard goes on from the only copy that is left") {
  Lost lost;
  REQUIRE_MESSAGE(lost.lose(), lost.world.broken());
  REQUIRE_FALSE(lost.world.leader(kShard));
  // Whoever knows less does not do it.
  lost.world.recover(3, kShard, 0);
  REQUIRE(lost.run(6));
  REQUIRE_FALSE(lost.world.leader(kShard));
  REQUIRE_MESSAGE(lost.recover(2, 15), lost.world.broken());
  REQUIRE(lost.world.leader(kShard) == 2);
  const Tokens before = lost.world.totals().admitted;
  REQUIRE_MESSAGE(lost.run(20), lost.world.broken());
  CHECK(lost.world.voters(kShard).size() == 3);
  CHECK(lost.world.replicas_agree());
  CHECK(lost.world.totals().admitted > before + Tokens::whole(1500));
}

TEST_CASE("a shard of which no copy is left begins anew with the limits that others know") {
  Lost lost;
  REQUIRE_MESSAGE(lost.lose(), lost.world.broken());
  lost.world.destroy(2);
  REQUIRE(lost.run(6));
  REQUIRE_MESSAGE(lost.recover(3, 15), lost.world.broken());
  REQUIRE(lost.world.leader(kShard) == 3);
  const Tokens before = lost.world.totals().admitted;
  REQUIRE_MESSAGE(lost.run(20), lost.world.broken());
  CHECK(lost.world.voters(kShard).size() == 2);
  CHECK(lost.world.totals().admitted > before + Tokens::whole(1500));
}

bool holds(node::Bug bug, Duration tau) {
  Lost lost(bug, tau);
  return lost.lose() && lost.recover(2, 60) && lost.run(10);
}

TEST_CASE("it waits for what the lost voters had granted; not to wait is caught") {
  constexpr Duration kTau = base::seconds(20);
  CHECK(holds(node::Bug::kNone, kTau));
  CHECK_FALSE(holds(node::Bug::kRecoveredAtOnce, kTau));
}

TEST_CASE("with all withheld, what only the lost voters knew stays spent; to keep it is caught") {
  CHECK(holds(node::Bug::kNone, base::seconds(3)));
  CHECK_FALSE(holds(node::Bug::kRecoveredFull, base::seconds(3)));
}

TEST_CASE("with nothing withheld, keys have what the copy knows; empty buckets are caught") {
  for (const node::Bug bug : {node::Bug::kNone, node::Bug::kRecoveredEmpty}) {
    Lost lost(bug);
    lost.withhold = 0;
    REQUIRE_MESSAGE((lost.lose_when_quiet() && lost.recover(2, 15)), lost.world.broken());
    CHECK((lost.left("bob") >= 95) == (bug == node::Bug::kNone));
    lost.load(3, "daily", 60, 3);
    lost.load(3, "slow", 60, 3);
    CHECK_MESSAGE(lost.run(4), lost.world.broken());
  }
}

TEST_CASE("a reset after a recovery lasts; a sweep that undoes it is caught") {
  for (const node::Bug bug : {node::Bug::kNone, node::Bug::kFullerRecordDropped}) {
    Lost lost(bug);
    REQUIRE_MESSAGE((lost.lose_when_quiet() && lost.recover(2, 15)), lost.world.broken());
    lost.world.at_node(2, [&](node::Node& node, Instant now) {
      node.admin(node::ResetBucket{.limit = "slow", .key = "bob"}, lost.world.new_ticket(), now);
    });
    REQUIRE_MESSAGE(lost.run(3), lost.world.broken());
    CHECK((lost.left("bob") == 100) == (bug == node::Bug::kNone));
  }
}

}  // namespace brigade::sim::lost_shard_test
