#include <cstdint>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "sim/cluster/recovery.h"
#include "sim/cluster/world.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::cluster_test {

bucket::LimitSpec limit_of(const char* name, std::int64_t per_second, std::int64_t burst) {
  bucket::LimitSpec limit;
  limit.name = name;
  limit.rate = base::Rate::per_second(per_second);
  limit.burst = Tokens::whole(burst);
  return limit;
}

TEST_CASE("a calm cluster under skewed overload admits what one central bucket would") {
  const auto verdict = try_cluster({.seed = 1, .lasts = base::seconds(12)});
  CHECK_MESSAGE(verdict.held, verdict.broken);
  CHECK(verdict.totals.admitted >= verdict.totals.central.scaled(95, 100));
}

TEST_CASE("a cost larger than any node's share is admitted while the limit holds the tokens") {
  const wire::StoreCodec codec;
  World world({.machines = 5, .seed = 2}, codec);
  bucket::LimitSpec limit = limit_of("big", 1000, 10'000);
  world.declare(limit);
  const TimePoint begin = world.now() + base::seconds(4);
  // One request each, far enough apart for the limit to fill up again.
  for (std::size_t i = 0; i < 5; ++i) {
    const TimePoint when = begin + base::seconds(10) * static_cast<std::int64_t>(i);
    world.load({.machine = (2 * i) % 5,
                .limit = limit.name,
                .cost = Tokens::whole(8000),
                .per_second = 1e-6,
                .from = when,
                .until = when + base::seconds(1)});
  }
  CHECK_MESSAGE(world.run(begin + base::seconds(42)), world.broken());
  CHECK(world.totals().central == Tokens::whole(5 * 8000));
  CHECK(world.totals().admitted == world.totals().central);
}

// Of what a bucket of two tokens mints for requests that wait at three nodes, this much is theirs.
double part_of_two_tokens(bucket::Spread spread) {
  const wire::StoreCodec codec;
  World world({.machines = 5, .seed = 1}, codec);
  bucket::LimitSpec limit = limit_of("small", 2, 2);
  limit.spread = spread;
  limit.queue.max_wait = base::seconds(5);
  world.declare(limit);
  const TimePoint begin = world.now() + base::seconds(4);
  const TimePoint end = begin + base::seconds(20);
  for (std::size_t i = 0; i < 3; ++i) {
    world.load({.machine = i,
                .limit = limit.name,
                .per_second = 1,
                .wait = base::seconds(5),
                .from = begin,
                .until = end});
  }
  CHECK_MESSAGE(world.run(end + base::seconds(6)), world.broken());
  return world.totals().admitted.as_double() / world.totals().central.as_double();
}

TEST_CASE("requests that wait at several nodes for a limit of two tokens get all that it mints") {
  CHECK(part_of_two_tokens(bucket::Spread::kBySize) >= 0.9);
  CHECK(part_of_two_tokens(bucket::Spread::kYes) >= 0.5);  // a whole token is nowhere
}

TEST_CASE("leaders change by plan and nobody is refused for it") {
  const auto verdict = try_cluster(
      {.seed = 3, .lasts = base::seconds(20), .bms_term = base::seconds(2), .overload = 0.7});
  CHECK_MESSAGE(verdict.held, verdict.broken);
  CHECK(verdict.totals.elections >= 16);
  for (const auto& [limit, counted] : verdict.totals.limits) {
    CAPTURE(limit);
    CHECK(counted.offered > Tokens{});
    CHECK(counted.admitted >= counted.central);
  }
}

TEST_CASE("the same seed gives the same run") {
  const SeedRun seed_run{.seed = 7, .faults = true, .lasts = base::seconds(6)};
  CHECK(try_cluster(seed_run).totals.hash == try_cluster(seed_run).totals.hash);
}

TEST_CASE("W stays within the burst through crashes, partitions, pauses and lost messages") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    const auto verdict = try_cluster({.seed = seed, .faults = true, .lasts = base::seconds(15)});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
  }
}

TEST_CASE("a cluster that lost most of its voters is not taken for one that serves") {
  const wire::StoreCodec codec;
  World world({.machines = 5, .shards = 1, .seed = 1}, codec);
  const bucket::LimitSpec limit = limit_of("api", 1000, 1000);
  world.declare(limit);
  REQUIRE(world.run(world.now() + base::seconds(4)));
  CHECK(stalled_after_faults(world, limit).empty());
  for (const std::size_t machine : {0U, 1U, 2U}) {
    world.destroy(machine);
  }
  CHECK_FALSE(stalled_after_faults(world, limit).empty());
}

// Disks are so slow that followers apply long after the leader.
bool holds_when_a_voter_dies_at_the_first_admission(std::uint64_t seed, std::size_t victim) {
  const wire::StoreCodec codec;
  World world(
      {.machines = 5, .shards = 1, .seed = seed, .faults = {.disk_max = base::milliseconds(200)}},
      codec);
  bucket::LimitSpec limit = limit_of("api", 1000, 1000);
  world.declare(limit);
  const TimePoint end = world.now() + base::seconds(20);
  for (std::size_t i = 0; i < 5; ++i) {
    world.load({.machine = i,
                .limit = limit.name,
                .per_second = 200,
                .from = world.now() + base::seconds(4),
                .until = end});
  }
  TimePoint until = world.now() + base::seconds(4);
  while (world.run(until) && world.totals().admitted == Tokens{} && until < end) {
    until += base::milliseconds(1);
  }
  CHECK(world.totals().admitted > Tokens{});
  world.crash(victim);
  return world.run(until + base::milliseconds(100));
}

TEST_CASE("what a dead leader granted is gone from the pool though nobody alive has applied it") {
  for (const std::uint64_t seed : seeds(1, 6)) {
    for (std::size_t victim = 0; victim < 3; ++victim) {
      CAPTURE(seed);
      CAPTURE(victim);
      CHECK(holds_when_a_voter_dies_at_the_first_admission(seed, victim));
    }
  }
}

// Others take worlds of their own: injected_bugs_test.cc.
TEST_CASE("injected bugs are caught by one of the first seeds") {
  for (const node::Bug bug :
       {node::Bug::kReclaimEarly, node::Bug::kTakeoverReclaims, node::Bug::kValidFromReceipt,
        node::Bug::kLateAnswerRevives, node::Bug::kGrantAddedTwice, node::Bug::kAckWithoutAdopting,
        node::Bug::kLeaseNotDeducted, node::Bug::kTakeoverFull}) {
    CAPTURE(static_cast<int>(bug));
    CHECK(caught({.faults = true, .bug = bug}));
  }
}

}  // namespace brigade::sim::cluster_test
