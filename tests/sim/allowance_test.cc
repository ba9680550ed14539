// The allowance (protocol 6.15) in whole clusters: the bound, what a change of leader costs, and
// that the checkers notice when it is used too early. Stories catch its other injected bugs.
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::allowance_test {

// Light keys keep the allowance open, and one key runs empty. A `quiet` limit has only one request
// in two seconds. Leaders either crash or rotate.
Totals after_changes_of_leader(std::uint64_t seed, bool crashes, bool quiet) {
  constexpr Duration kTurn = base::seconds(5);
  constexpr int kTurns = 4;
  const wire::StoreCodec codec;
  World world({.machines = 4,
               .founders = 3,
               .shards = 1,
               .seed = seed,
               .bms_term = base::seconds(crashes ? 0 : 4),
               .check_every = base::seconds(2),
               .faults = {.disk_max = base::milliseconds(seed % 2 == 0 ? 60 : 3)}},
              codec);
  bucket::LimitSpec limit;
  limit.name = "slow";
  limit.per_key = true;
  limit.set_rate({.amount = Tokens::whole(100), .period = base::seconds(60)});
  limit.burst = Tokens::whole(100);
  world.declare(limit);
  const TimePoint begin = world.now() + base::seconds(4);
  for (int key = 0; key < (quiet ? 1 : 12); ++key) {
    world.load({.limit = limit.name,
                .key = std::to_string(key),
                .per_second = quiet      ? 0.5
                              : key == 0 ? 10
                                         : 1.2,
                .around = true,
                .from = begin,
                .until = begin + kTurns * kTurn});
  }
  for (int turn = 1; turn <= kTurns; ++turn) {
    REQUIRE_MESSAGE(world.run(begin + turn * kTurn), world.broken());
    if (crashes) {
      world.crash_leader(node::ShardId(0));
    }
  }
  return world.totals();
}

TEST_CASE("keys that spend from allowances stay within their limits while leaders crash") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    CAPTURE(seed);
    CHECK(after_changes_of_leader(seed, true, false).deductions >= 2);
    CHECK(after_changes_of_leader(seed, true, true).deductions >= 2);
  }
}

TEST_CASE("planned changes of leader deduct no allowance and cost no key a token") {
  for (const bool quiet : {false, true}) {
    const Totals totals = after_changes_of_leader(1, false, quiet);
    CHECK(totals.elections >= 3);
    CHECK(totals.allowances >= 3);
    CHECK(totals.deductions == 0);
    CHECK(totals.worst_loss < Tokens::whole(1).scaled(1, 10));
  }
}

TEST_CASE("resets close no allowance of another limit") {
  const wire::StoreCodec codec;
  World world({.machines = 3, .founders = 3, .shards = 1}, codec);
  bucket::LimitSpec limit;
  limit.per_key = true;
  limit.set_rate({.amount = Tokens::whole(100), .period = base::seconds(60)});
  limit.burst = Tokens::whole(100);
  for (const char* name : {"slow", "login"}) {
    limit.name = name;
    world.declare(limit);
    limit.set_rate({.amount = Tokens::whole(100), .period = base::seconds(86'400)});  // gets none
  }
  const TimePoint begin = world.now() + base::seconds(4);
  const TimePoint end = begin + base::seconds(12);
  for (int key = 0; key < 60; ++key) {
    world.load({.limit = key == 0 ? "login" : "slow",
                .key = std::to_string(key),
                .per_second = 1,
                .from = begin,
                .until = end});
  }
  for (TimePoint at = begin + base::seconds(2); at < end; at += base::seconds(1)) {
    REQUIRE_MESSAGE(world.run(at), world.broken());
    world.reset({.limit = "login", .key = "0"});
  }
  CHECK(world.totals().resets >= 8);
  CHECK(world.totals().allowances == 1);
}

TEST_CASE("every leader opens a kept allowance, though no request comes") {
  const wire::StoreCodec codec;
  World world({.machines = 3, .founders = 3, .shards = 1, .bms_term = base::seconds(4)}, codec);
  bucket::LimitSpec limit;
  limit.name = "slow";
  limit.per_key = true;
  limit.set_rate({.amount = Tokens::whole(100), .period = base::seconds(60)});
  limit.burst = Tokens::whole(100);
  world.declare(limit);
  const TimePoint begin = world.now() + base::seconds(4);
  world.load({.limit = limit.name,
              .key = "alice",
              .per_second = 1,
              .from = begin,
              .until = begin + base::seconds(2)});
  REQUIRE_MESSAGE(world.run(begin + base::seconds(40)), world.broken());
  CHECK(world.totals().allowances >= 8);
  CHECK(world.totals().deductions == 0);
}

// The leader is cut off. A key waits, which makes it propose an allowance that nobody else ever
// sees. Then alice asks for all of that allowance.
bool holds_when_an_opening_is_lost(node::Bug bug) {
  const wire::StoreCodec codec;
  World world({.machines = 3, .founders = 3, .shards = 1, .bug = bug}, codec);
  bucket::LimitSpec limit;
  limit.name = "hourly";
  limit.per_key = true;
  limit.set_rate({.amount = Tokens::whole(1000), .period = base::seconds(3600)});
  limit.burst = Tokens::whole(1000);
  world.declare(limit);
  REQUIRE(world.run(world.now() + base::seconds(5)));
  const auto leader = world.leader(node::ShardId(0));
  REQUIRE(leader);
  const auto ask_once = [&](std::size_t machine, const std::string& key, std::int64_t cost,
                            Duration then) {
    world.load({.machine = machine,
                .limit = limit.name,
                .key = key,
                .cost = Tokens::whole(cost),
                .per_second = 1,
                .from = world.now(),
                .until = world.now() + Duration(1)});
    return world.run(world.now() + then);
  };
  REQUIRE(ask_once(*leader, "first", 6, base::milliseconds(50)));  // gives it authority
  world.isolate(*leader, true);
  return ask_once(*leader, "last", 1, base::milliseconds(5)) &&
         ask_once(*leader, "alice", 5, base::seconds(3)) &&
         ask_once((*leader + 1) % 3, "alice", 1, base::seconds(2));
}

TEST_CASE("an allowance that is used before it is committed is caught") {
  CHECK(holds_when_an_opening_is_lost(node::Bug::kNone));
  CHECK_FALSE(holds_when_an_opening_is_lost(node::Bug::kAllowanceUncommitted));
}

}  // namespace brigade::sim::allowance_test
