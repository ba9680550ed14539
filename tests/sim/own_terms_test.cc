// Keys of every kind that get terms of their own and lose them, and whose buckets are reset
// (protocol 4.9, 4.10).
#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "sim/cluster/world.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::own_terms_test {

TEST_CASE("keys with terms of their own stay within these, through faults and rotations") {
  std::uint64_t resets = 0;
  for (const std::uint64_t seed : seeds(1, 2)) {
    const auto verdict =
        try_cluster({.seed = seed, .faults = true, .keys = true, .lasts = base::seconds(20)});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
    resets += verdict.totals.resets;
  }
  CHECK(resets > 0);
}

TEST_CASE("injected bugs of such keys are caught") {
  for (const char* name : {"key-from-full", "key-spent-while-changing"}) {
    CAPTURE(name);
    const auto bug = bug_named(name);
    REQUIRE(bug);
    CHECK(caught({.keys = true, .bug = *bug}));
  }
}

TEST_CASE("a change of a plan that refills its keys is caught") {
  CHECK(caught({.keys = true, .bug = node::Bug::kPlanFromFull, .lasts = base::seconds(8)}));
}

TEST_CASE("the tokens of a key whose record has yet to move do not count as lost") {
  const auto terms = [](std::int64_t rate, std::int64_t burst) {
    return bucket::KeyTerms{.rate = {.amount = Tokens::whole(rate), .period = base::seconds(1)},
                            .burst = Tokens::whole(burst)};
  };
  bucket::LimitSpec limit{.name = "slow", .burst = Tokens::whole(100), .per_key = true};
  limit.set_rate(terms(5, 100).rate);
  const wire::StoreCodec codec;
  World world({.machines = 3, .founders = 3, .shards = 1, .seed = 1}, codec);
  world.declare(limit);
  world.load({.limit = limit.name,
              .key = "carol",
              .per_second = 10,
              .from = world.now() + base::seconds(4),
              .until = world.now() + base::seconds(20)});
  world.run(world.now() + base::seconds(4));
  const auto give = [&](const char* plan, const bucket::KeyTerms& gold) {
    limit.plans = bucket::Plans({{"gold", gold}, {"trial", terms(2, 40)}});
    limit.keys = {{.key = "carol", .terms = {.plan = plan}}};
    world.change(limit);
    world.run(world.now() + base::seconds(5));
  };
  give("trial", terms(0, 0));
  give("gold", terms(0, 0));  // blocked, so the record stays in the table of "trial"
  give("gold", terms(8, 160));
  CHECK(world.broken() == "");
  CHECK(world.totals().admitted > Tokens::whole(50));
}

}  // namespace brigade::sim::own_terms_test
