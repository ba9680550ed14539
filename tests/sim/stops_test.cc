// Nodes that are told to stop, one after the other or all at once: whatever kind a limit is of,
// what was left of it is left of it afterwards.
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::stops_test {

constexpr std::size_t kMachines = 3;
const std::string kUser = "alice";

bucket::LimitSpec daily(const char* name, std::int64_t burst) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.rate = base::Rate::of(Tokens::whole(burst), base::seconds(86'400));
  spec.burst = Tokens::whole(burst);
  return spec;
}

// One limit of each kind; `quota` is shared by shares of all nodes.
struct Cluster {
  explicit Cluster(std::uint64_t seed, node::Bug bug = node::Bug::kNone,
                   std::size_t count = kMachines)
      : machines(count),
        world({.machines = count, .founders = count, .seed = seed, .bug = bug}, codec) {
    bucket::LimitSpec quota = daily("quota", 1000);
    quota.spread = bucket::Spread::kYes;
    world.declare(quota);
    world.declare(daily("few", 10));
    bucket::LimitSpec strict = daily("strict", 100);
    strict.mode = bucket::Mode::kStrict;
    world.declare(strict);
    bucket::LimitSpec slow = daily("slow", 100);
    slow.per_key = true;
    world.declare(slow);
    bucket::LimitSpec fast = slow;  // fills up in 9 s
    fast.name = "fast";
    fast.rate = base::Rate::of(fast.burst, base::seconds(9));
    world.declare(fast);
    run(base::seconds(4));
  }

  void run(Duration span) { REQUIRE_MESSAGE(world.run(world.now() + span), world.broken()); }
  // Requests at every machine; each kind gets less than it has.
  void spend(Duration lasts) {
    for (std::size_t i = 0; i < machines; ++i) {
      for (const auto& [limit, tokens] :
           {std::pair{"quota", 100.0}, {"few", 1.5}, {"strict", 10.0}, {"slow", 15.0}}) {
        world.load({.machine = i,
                    .limit = limit,
                    .key = limit == std::string("slow") ? kUser : "",
                    .per_second = tokens / std::chrono::duration<double>(lasts).count(),
                    .from = world.now(),
                    .until = world.now() + lasts});
      }
    }
  }
  void stop(std::size_t machine) {
    world.stop(machine);
    for (int i = 0; i < 40 && !world.stopped(machine); ++i) {
      run(base::milliseconds(100));
    }
    REQUIRE(world.stopped(machine));
  }
  void restart(std::size_t machine, Duration rest) {
    world.restart(machine);
    run(rest);
  }

  Tokens left(const std::string& limit) {
    if (limit == "quota") {
      return world.tokens_of(limit);
    }
    world.look({.limit = limit, .key = limit == "slow" || limit == "fast" ? kUser : ""}, 0);
    for (int i = 0; i < 20 && !world.looked(); ++i) {
      run(base::milliseconds(100));
    }
    REQUIRE(world.looked());
    // It says what a token's taking would leave.
    return *world.looked() + Tokens::whole(limit == "strict" ? 0 : 1);
  }
  // What was not admitted is there, and no more than a minute mints.
  // `crashed`: a node that finds no quorum any more counts as crashed, and takes a chunk of what is
  // logged ahead with it.
  void check_nothing_is_lost(const std::vector<std::string>& limits = {"quota", "few", "strict",
                                                                       "slow", "fast"},
                             bool crashed = false) {
    for (const std::string& limit : limits) {
      CAPTURE(limit);
      const std::int64_t burst = limit == "quota" ? 1000 : limit == "few" ? 10 : 100;
      const auto counted = world.totals().limits.find(limit);
      const Tokens admitted =
          counted == world.totals().limits.end() ? Tokens{} : counted->second.admitted;
      const double lost = (Tokens::whole(burst) - admitted - left(limit)).as_double();
      CHECK(lost < (crashed && limit == "slow" ? 5.01 : 0.01));
      CHECK(lost > -1.1);  // of an empty one it says what there is
    }
  }

  std::size_t machines;
  wire::StoreCodec codec;
  World world;
};

void stop_all_in_turn(Cluster& cluster) {
  for (std::size_t i = 0; i < kMachines; ++i) {
    cluster.stop(i);
    cluster.restart(i, base::seconds(4));
  }
}

TEST_CASE("nodes that are stopped and started one after the other lose nothing of any limit") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    CAPTURE(seed);
    Cluster cluster(seed);
    cluster.spend(base::seconds(2));
    cluster.run(base::seconds(3));
    stop_all_in_turn(cluster);
    cluster.check_nothing_is_lost();
  }
}

TEST_CASE("nor does who stops the leader each time") {
  for (const std::uint64_t seed : seeds(4, 6)) {
    CAPTURE(seed);
    Cluster cluster(seed);
    cluster.spend(base::seconds(2));
    cluster.run(base::seconds(3));
    for (std::uint32_t i = 0; i < 4; ++i) {
      const auto leader = cluster.world.leader(node::ShardId(i % 2));
      REQUIRE(leader);
      cluster.stop(*leader);
      cluster.restart(*leader, base::seconds(2));
    }
    cluster.check_nothing_is_lost();
  }
}

TEST_CASE("nor do loans, shares and keys that are on their way when a node stops") {
  for (const std::uint64_t seed : seeds(7, 12)) {
    CAPTURE(seed);
    Cluster cluster(seed);
    cluster.spend(base::seconds(20));
    cluster.run(base::seconds(1));
    stop_all_in_turn(cluster);
    cluster.run(base::seconds(10));
    cluster.check_nothing_is_lost();
  }
}

TEST_CASE("nor does who drains nodes and has them take part again") {
  Cluster cluster(13);
  cluster.spend(base::seconds(2));
  cluster.run(base::seconds(3));
  for (std::size_t i = 0; i < kMachines; ++i) {
    cluster.world.drain(i, false);
    cluster.run(base::seconds(1));
    cluster.world.drain(i, true);
    cluster.run(base::seconds(2));
  }
  cluster.check_nothing_is_lost();
}

TEST_CASE("nor do all nodes that stop at once, as long as most are there") {
  for (const std::uint64_t seed : seeds(14, 17)) {
    CAPTURE(seed);
    Cluster cluster(seed);
    cluster.spend(base::seconds(2));
    cluster.run(base::seconds(3));
    for (std::size_t i = 0; i < kMachines; ++i) {
      cluster.world.stop(i);
    }
    cluster.run(base::seconds(5));
    for (std::size_t i = 0; i < kMachines; ++i) {
      REQUIRE(cluster.world.stopped(i));
      cluster.world.restart(i);
    }
    cluster.run(base::seconds(4));
    // Who leads last may find no quorum any more; what fills up within 10 s starts empty then.
    cluster.check_nothing_is_lost({"quota", "few", "strict", "slow"}, true);
  }
}

TEST_CASE("nor does a node that is a cluster of its own") {
  Cluster cluster(18, node::Bug::kNone, 1);
  cluster.spend(base::seconds(2));
  cluster.run(base::seconds(3));
  for (int i = 0; i < 3; ++i) {
    cluster.stop(0);
    cluster.restart(0, base::seconds(3));
    cluster.check_nothing_is_lost();
  }
}

TEST_CASE("stops among crashes, partitions and pauses give nothing back twice") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    CAPTURE(seed);
    const auto verdict = try_cluster({.seed = seed,
                                      .faults = true,
                                      .slow = seed == 3,
                                      .stops = true,
                                      .lasts = base::seconds(20)});
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
  }
}

TEST_CASE("a stop that does not repeat what was refused loses a quota") {
  CHECK(some_seed([](std::uint64_t seed) {
    Cluster cluster(seed, node::Bug::kReturnedOnce);
    stop_all_in_turn(cluster);
    return cluster.left("quota") < Tokens::whole(900);
  }));
}

TEST_CASE("a stop that returns a share while its leases are out is caught") {
  CHECK(caught({.faults = true,
                .stops = true,
                .bug = node::Bug::kReturnedAroundLeases,
                .lasts = base::seconds(20)},
               "take more room"));
}

// Leaders rotate so often that some shard is on its way to the node that stops.
TEST_CASE("a node that stops as it is handed a shard costs no tokens") {
  const wire::StoreCodec codec;
  World world({.machines = 3,
               .founders = 3,
               .shards = 16,
               .bms_term = base::seconds(1),
               .looks_every = 4096,
               .faults = {}},
              codec);
  bucket::LimitSpec spec;
  spec.name = "keys";
  spec.per_key = true;
  spec.rate = base::Rate::per_second(1);
  spec.burst = Tokens::whole(9);
  world.declare(spec);
  const auto pass = [&](Duration time) {
    world.at(world.now() + time, [] {});
    REQUIRE_MESSAGE(world.run(world.now() + time), world.broken());
  };
  pass(base::seconds(15));
  for (std::size_t stop = 0; stop < 45; ++stop) {
    CAPTURE(stop);
    const std::size_t machine = stop % 3;
    world.stop(machine);
    pass(base::seconds(3));
    REQUIRE(world.stopped(machine));
    for (int key = 0; key < 48; ++key) {
      world.look({.limit = "keys", .key = std::to_string(key)}, (machine + 1) % 3);
      pass(base::milliseconds(15));
      REQUIRE(world.looked().value_or(spec.burst) == spec.burst);
    }
    world.restart(machine);
    pass(base::milliseconds(2013));
  }
}

// A real process goes on while gossip spreads its goodbye, and its peers then cut it off.
TEST_CASE("a node that is ready to end takes no shard, and the offer holds up no request") {
  const wire::StoreCodec codec;
  World world({.machines = 3,
               .founders = 3,
               .shards = 16,
               .bms_term = base::seconds(1),
               .looks_every = 4096,
               .faults = {}},
              codec);
  bucket::LimitSpec spec = daily("keys", 9);
  spec.per_key = true;
  world.declare(spec);
  const auto pass = [&](Duration time) {
    world.at(world.now() + time, [] {});
    REQUIRE_MESSAGE(world.run(world.now() + time), world.broken());
  };
  pass(base::seconds(15));
  for (std::size_t stop = 0; stop < 12; ++stop) {
    CAPTURE(stop);
    const std::size_t machine = stop % 3;
    world.at_node(machine, [](node::Node& node, Instant) { node.drain(); });
    bool has_drained = false;
    for (int step = 0; step < 30; ++step) {
      world.look({.limit = "keys", .key = std::to_string(step)}, (machine + 1) % 3);
      for (int ms = 0; ms < 300 && !world.looked(); ++ms) {
        pass(base::milliseconds(1));
      }
      REQUIRE(world.looked() == spec.burst);
      pass(base::milliseconds(50));
      const bool is_drained = world.machine(machine).node->drained();
      REQUIRE((is_drained || !has_drained));
      has_drained = is_drained;
    }
    REQUIRE(has_drained);
    world.crash(machine);
    world.restart(machine);
    pass(base::milliseconds(3013));
  }
}

}  // namespace brigade::sim::stops_test
