// Nodes with replicas stop or die, and the others go on (protocol 3.3, 8.4, 8.5, 8.9).
#include <cstdint>

#include <doctest/doctest.h>

#include "tests/sim/fleet.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::gone_members_test {

using node::Bug;

// The power fails, and only the first machines come back.
void restart_first(Fleet& fleet, std::size_t count) {
  for (std::size_t i = 0; i < fleet.world.machines(); ++i) {
    fleet.world.crash(i);
  }
  for (std::size_t i = 0; i < count; ++i) {
    fleet.world.restart(i);
  }
}

// Some shards have all their voters among the six.
bool survives_six_stops(std::uint64_t seed, double apart, Bug bug) {
  Fleet fleet({.machines = 9,
               .founders = 9,
               .shards = 9,
               .seed = seed,
               .faults = {.disk_max = base::milliseconds(80)},
               .bug = bug});
  for (std::size_t i = 3; i < 9; ++i) {
    fleet.world.stop(i);
    fleet.pass(apart);
  }
  fleet.pass(15);
  bool is_led = true;
  for (std::uint32_t i = 0; i < 9; ++i) {
    CHECK(fleet.world.stopped(i) == (i >= 3));
    is_led = is_led && fleet.world.leader(node::ShardId(i));
  }
  return is_led;
}

TEST_CASE("six nodes of nine stop, and hand over what the majorities depend on") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    for (const double apart : {0.0, 0.3, 1.1}) {
      CAPTURE(seed);
      CAPTURE(apart);
      CHECK(survives_six_stops(seed, apart, Bug::kNone));
    }
  }
  CHECK(!survives_six_stops(1, 0, Bug::kMajorityAbandoned));
}

TEST_CASE("a whole cluster stops quickly") {
  Fleet fleet({.machines = 9, .founders = 9, .shards = 9});
  for (std::size_t i = 0; i < 9; ++i) {
    fleet.world.stop(i);
  }
  fleet.pass(4);
  for (std::size_t i = 0; i < 9; ++i) {
    CHECK(fleet.world.stopped(i));
  }
}

TEST_CASE("a stop names the shards for which it waits, and gives up in the end") {
  Fleet fleet({.machines = 4, .founders = 3, .shards = 1});
  fleet.world.hang_disk(3, base::seconds(60));
  fleet.world.stop(0);
  fleet.world.stop(1);
  fleet.pass(19);
  REQUIRE(!fleet.world.stopped(0));
  CHECK(fleet.world.machine(0).node->lifecycle().stop_would_lose() == "the quorum of the shards 0");
  fleet.pass(2);
  CHECK(fleet.world.stopped(0));
}

TEST_CASE("once all voters run and agree, no other clock is awaited") {
  Fleet fleet({.machines = 7, .founders = 3, .shards = 1});
  restart_first(fleet, 2);
  CHECK(fleet.show(Fleet::Days(7, 0)) == Fleet::Days{-1, -1});
  CHECK(fleet.world.machine(0).node->clock_wait().find("2 of 7 have answered, but not n3") !=
        std::string::npos);
  fleet.world.restart(2);
  CHECK(fleet.show({9, 9, 0, 0, 0, 0, 0}) == Fleet::Days{-1, -1, -1});
  CHECK(fleet.show(Fleet::Days(7, 0)) == Fleet::Days{0, 0, 0});
}

TEST_CASE("that holds where no node has every shard") {
  Fleet fleet({.machines = 9, .founders = 4, .shards = 4, .spares = 5});
  fleet.world.join();
  fleet.pass(3);
  restart_first(fleet, 4);
  CHECK(fleet.show(Fleet::Days(9, 0)) == Fleet::Days(4, 0));
}

TEST_CASE("the voters of one shard do not set the time, or are caught") {
  for (const Bug bug : {Bug::kNone, Bug::kOwnVotersSuffice}) {
    Fleet fleet({.machines = 7, .founders = 7, .shards = 7, .bug = bug});
    restart_first(fleet, 3);
    CHECK(fleet.show({90, 90, 90, 0, 0, 0, 0}) == Fleet::Days(3, bug == Bug::kNone ? -1 : 90));
  }
}

TEST_CASE("a dead member without votes holds the version back only for --replace-after") {
  Fleet fleet({.machines = 4,
               .founders = 3,
               .shards = 1,
               .replace_after = base::seconds(20),
               .version = node::kOldestVersion});
  fleet.world.destroy(3);
  for (std::size_t i = 0; i < 3; ++i) {
    fleet.world.upgrade(i);
  }
  restart_first(fleet, 3);
  fleet.pass(10);
  CHECK(fleet.world.version() == node::kOldestVersion);
  fleet.pass(15);
  CHECK(fleet.world.version() == node::kNewestVersion);
}

TEST_CASE("a cluster that returns from a crash refuses nobody while the old shares are held") {
  for (const std::vector<std::string>& limits :
       {std::vector<std::string>{"site"}, {"site", "calls"}}) {
    Fleet fleet({.machines = 3, .founders = 3});
    restart_first(fleet, 3);
    for (std::size_t call = 0; call < 160; ++call) {
      fleet.ask(call % 3, limits);
      fleet.pass(0.05);
    }
    CHECK(fleet.verdicts[node::Verdict::kRefused] == 0);
    CHECK(fleet.verdicts[node::Verdict::kAdmitted] > 50);
  }
}

// Guests get the calls. The first machines crash, and are down for up to 4 s.
std::int64_t refused_after_crash(std::uint64_t seed, std::size_t crashed, int rate) {
  Fleet fleet({.machines = 6, .founders = 3, .shards = 1, .seed = seed, .guests = 3});
  const auto limits =
      seed % 2 == 0 ? std::vector<std::string>{"site"} : std::vector<std::string>{"site", "calls"};
  fleet.serve(1, 200, {3, 4, 5}, limits);
  for (std::size_t i = 0; i < crashed; ++i) {
    fleet.world.crash(i);
  }
  fleet.serve(static_cast<double>(seed % 5), 200, {3, 4, 5}, limits);
  for (std::size_t i = 0; i < crashed; ++i) {
    fleet.world.restart(i);
  }
  fleet.serve(5, rate, {3, 4, 5}, limits);
  return fleet.verdicts[node::Verdict::kRefused];
}

TEST_CASE("shares that come back empty refuse a flood, and no light load") {
  for (const std::uint64_t seed : seeds(1, 5)) {
    for (const std::size_t crashed : {3U, 6U}) {
      CAPTURE(seed);
      CAPTURE(crashed);
      CHECK(refused_after_crash(seed, crashed, 200) == 0);
    }
  }
  CHECK(refused_after_crash(2, 6, 3000) > 1000);
}

}  // namespace brigade::sim::gone_members_test
