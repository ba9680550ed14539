#include "node/store/change_plan.h"

#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "node/store/token_store.h"
#include "tests/node/patterns.h"

namespace brigade::node::change_plan_test {

// One token a second: in memory up to a burst of 10, and slow above.
bucket::LimitSpec keyed(std::int64_t burst) {
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.per_key = true;
  limit.rate = Rate::per_second(1);
  limit.burst = Tokens::whole(burst);
  return limit;
}

TokenStore store_with(const bucket::LimitSpec& limit) {
  TokenStore store(ShardId(0), 1);
  store.apply(1, RaiseVersion{.version = kNewestVersion});
  REQUIRE(store.apply(2, Configure{.limits = {limit}}).applied == Applied::kDone);
  return store;
}

std::string plan_of(const bucket::LimitSpec& before, const bucket::LimitSpec* after) {
  const ChangePlan plan = store_with(before).plan_change("api", after);
  return std::string(plan.has_groups ? "groups " : "") + (plan.alters_own ? "own " : "") +
         (plan.alters_any ? "any " : "") + (plan.regroups ? "regroups " : "");
}

TableStep step_of(const bucket::LimitSpec& before, const bucket::LimitSpec& after,
                  ClusterVersion version = kNewestVersion) {
  const TokenStore store = store_with(before);
  return plan_table(&before, after, store.buckets().find(TableId(after)), version, Bug::kNone);
}

TEST_CASE("the store keeps a table that its owner goes on spending from") {
  for (const std::int64_t burst : {5, 100}) {
    bucket::LimitSpec roomier = keyed(burst);
    roomier.max_keys += 1;
    CHECK(plan_of(keyed(burst), &roomier) == "");
    CHECK(step_of(keyed(burst), roomier) == TableStep::kKeep);
    CHECK(step_of(keyed(burst), roomier, kCustomersVersion - 1) == TableStep::kDeclare);
  }
}

TEST_CASE("other terms alter a limit's table, and a block drains it") {
  const bucket::LimitSpec larger = keyed(200);
  bucket::LimitSpec blocked = keyed(100);
  blocked.rate = {};
  CHECK(plan_of(keyed(100), &larger) == "own any ");
  CHECK(plan_of(keyed(100), nullptr) == "own any ");
  CHECK(step_of(keyed(100), larger) == TableStep::kDeclare);
  CHECK(step_of(keyed(100), blocked) == TableStep::kDrain);
}

TEST_CASE("only patterns whose keys spend tokens regroup keys") {
  const bucket::LimitSpec plain = keyed(100);
  const bucket::LimitSpec paying = matching(plain, {{"pro:", filling(500, base::seconds(100))}});
  const bucket::LimitSpec blocking = matching(plain, {{"bad:", filling(0, base::seconds(1))}});
  CHECK(plan_of(plain, &paying) == "groups any regroups ");
  CHECK(plan_of(paying, &plain) == "groups any regroups ");
  CHECK(plan_of(paying, nullptr) == "groups own any regroups ");
  CHECK(plan_of(paying, &paying) == "groups ");
  CHECK(plan_of(plain, &blocking) == "groups ");
}

}  // namespace brigade::node::change_plan_test
