// Nodes in three regions, 70 to 200 ms apart (protocol 3.8, 3.9, 5.4 and 8.4).
#include <cstddef>
#include <cstdint>
#include <set>

#include <doctest/doctest.h>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::regions_test {
namespace {

using base::milliseconds;
using base::seconds;

constexpr std::size_t kEu = 1;

bucket::LimitSpec limit_of(std::int64_t per_second, bool per_key) {
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.per_key = per_key;
  limit.rate = base::Rate::per_second(per_second);
  limit.burst = Tokens::whole(per_second);
  return limit;
}

struct Regions {
  wire::StoreCodec codec;
  World world;
  TimePoint begin;

  Regions(const WorldConfig& config, const bucket::LimitSpec& limit)
      : world(config, codec), begin(world.now() + seconds(10)) {
    world.declare(limit);
  }
  void run(Duration until) { REQUIRE_MESSAGE(world.run(begin + until), world.broken()); }
};

}  // namespace

TEST_CASE("leadership rotates only within a region") {
  for (const std::size_t regions : {2U, 3U}) {
    Regions cluster(
        {.machines = 3, .founders = 3, .shards = 1, .bms_term = seconds(3), .regions = regions},
        limit_of(100, true));
    std::set<std::size_t> leaders;
    for (int second = 0; second < 20; ++second) {
      cluster.run(seconds(second));
      if (const auto leader = cluster.world.leader(node::ShardId(0))) {
        leaders.insert(*leader);
      }
    }
    const bool has_neighbour = regions == 2 && !leaders.contains(kEu);
    CHECK(leaders.size() == (has_neighbour ? 2 : 1));
  }
}

TEST_CASE("a region that comes back gets its part of the shards, and then leaders stay") {
  for (std::size_t machine = 0; machine < 3; ++machine) {
    CAPTURE(machine);
    Regions cluster(
        {.machines = 3, .founders = 3, .shards = 6, .bms_term = seconds(60), .regions = 3},
        limit_of(100, true));
    cluster.run({});
    cluster.world.crash(machine);
    cluster.run(seconds(10));
    cluster.world.restart(machine);
    cluster.run(seconds(40));
    const std::uint64_t elections = cluster.world.totals().elections;
    cluster.run(seconds(60));
    CHECK(cluster.world.totals().elections == elections);
    int led = 0;
    for (std::uint32_t shard = 0; shard < 6; ++shard) {
      led += cluster.world.leader(node::ShardId(shard)) == machine ? 1 : 0;
    }
    CHECK(led == 2);
  }
}

TEST_CASE("an owner whose quorum is 200 ms away never lacks authority") {
  Regions cluster({.machines = 3, .founders = 3, .shards = 1, .regions = 3}, limit_of(100, true));
  cluster.run({});
  cluster.world.cut_region(0, seconds(30));
  cluster.world.load({.machine = kEu,
                      .limit = "api",
                      .key = "acme",
                      .per_second = 20,
                      .from = cluster.begin + seconds(6),
                      .until = cluster.begin + seconds(20)});
  int without = 0;
  for (int ms = 8000; ms < 15'000; ms += 10) {
    cluster.run(milliseconds(ms));
    cluster.world.at_node(cluster.world.leader(node::ShardId(0)).value_or(0),
                          [&](node::Node& node, Instant now) {
                            const auto* const owned = node.replicas().begin()->second->owned();
                            without += owned != nullptr && owned->in_authority(now) ? 0 : 1;
                          });
  }
  CHECK(without == 0);
  CHECK(cluster.world.totals().no_rights == 0);
}

TEST_CASE("a job in one region gets most of a spread limit's burst") {
  for (const std::size_t machines : {3U, 6U}) {
    Regions cluster({.machines = machines, .founders = machines, .regions = 3},
                    limit_of(300, false));
    for (std::size_t machine = 0; machine < machines; ++machine) {
      cluster.world.load({.machine = machine,
                          .limit = "api",
                          .cost = Tokens::whole(5),
                          .per_second = 12.0 / static_cast<double>(machines),
                          .from = cluster.begin,
                          .until = cluster.begin + seconds(60)});
    }
    for (int second = 5; second < 60; second += 5) {
      cluster.world.load({.machine = kEu,
                          .limit = "api",
                          .cost = Tokens::whole(10),
                          .per_second = 240,
                          .from = cluster.begin + seconds(second),
                          .until = cluster.begin + seconds(second) + milliseconds(100)});
    }
    cluster.run(seconds(62));
    const Totals& totals = cluster.world.totals();
    CHECK(totals.admitted.as_double() / totals.central.as_double() > 0.95);
  }
}

}  // namespace brigade::sim::regions_test
