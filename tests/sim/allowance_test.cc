// The allowance (protocol 6.15) in whole clusters: the bound, what a change of leader costs, and
// that the checkers notice when one of its rules is removed.
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "sim/cluster/world.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::allowance_test {

constexpr Duration kLasts = base::seconds(20);

TEST_CASE("keys that spend from allowances stay within their limits while leaders crash") {
  std::uint64_t deductions = 0;
  for (const std::uint64_t seed : seeds(1, 3)) {
    CAPTURE(seed);
    const auto verdict =
        try_cluster({.seed = seed, .faults = true, .allowance = true, .lasts = kLasts});
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
    deductions += verdict.totals.deductions;
  }
  CHECK(deductions >= 5);
}

TEST_CASE("planned changes of leader deduct no allowance and cost no key a token") {
  const auto verdict =
      try_cluster({.allowance = true, .lasts = kLasts, .bms_term = base::seconds(2)});
  CHECK_MESSAGE(verdict.held, verdict.broken);
  CHECK(verdict.totals.elections >= 3);
  CHECK(verdict.totals.allowances >= 10);
  CHECK(verdict.totals.deductions == 0);
  CHECK(verdict.totals.worst_loss < Tokens::whole(1).scaled(1, 10));
}

// After `waits` keys have waited for the log, the leader is cut off. One more key waits, which may
// make it propose an allowance that nobody else ever sees. Then alice asks for all of that
// allowance.
bool holds_when_an_opening_is_lost(node::Bug bug, int waits) {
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
  for (int i = 0; i < waits; ++i) {
    REQUIRE(ask_once(*leader, "key" + std::to_string(i), 1, base::milliseconds(50)));
  }
  world.isolate(*leader, true);
  return ask_once(*leader, "last", 1, base::milliseconds(5)) &&
         ask_once(*leader, "alice", 5, base::seconds(3)) &&
         ask_once((*leader + 1) % 3, "alice", 1, base::seconds(2));
}

TEST_CASE("an allowance that is used before it is committed is caught") {
  bool found = false;
  for (int waits = 4; waits < 10; ++waits) {
    CAPTURE(waits);
    CHECK(holds_when_an_opening_is_lost(node::Bug::kNone, waits));
    found = found || !holds_when_an_opening_is_lost(node::Bug::kAllowanceUncommitted, waits);
  }
  CHECK(found);
}

TEST_CASE("the other injected bugs of the allowance are caught") {
  for (const char* name : {"allowance-exceeded", "allowance-not-deducted", "allowance-closed-early",
                           "allowance-beside-change", "allowance-swept", "debt-unlogged"}) {
    CAPTURE(name);
    const auto bug = bug_named(name);
    REQUIRE(bug);
    CHECK(caught({.faults = true, .allowance = true, .bug = *bug, .lasts = kLasts}));
  }
}

}  // namespace brigade::sim::allowance_test
