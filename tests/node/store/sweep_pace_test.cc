// How much a log entry sweeps, before and from the cluster version that sweeps by time.
#include "node/store/sweep_pace.h"

#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "node/store/token_store.h"

namespace brigade::node::sweep_pace_test {

// Refills one token a second, and takes 100 s to fill.
bucket::LimitSpec slow_limit(const char* name, std::int64_t max_keys = 1'000'000) {
  bucket::LimitSpec limit;
  limit.name = name;
  limit.per_key = true;
  limit.rate = Rate::per_second(1);
  limit.burst = Tokens::whole(100);
  limit.max_keys = max_keys;
  return limit;
}

KeyHash nth_key(std::uint64_t n) {
  return {.high = (n + 1) * 0x9e3779b97f4a7c15U, .low = n + 1};
}

struct Shard {
  explicit Shard(ClusterVersion version = kAllowanceVersion) {
    apply(RaiseVersion{.version = version});
    apply(Configure{.limits = {slow_limit("many")}});
  }
  Outcome apply(const Command& command) { return store.apply(++index, command); }
  // Spends one token of each of `count` new keys, and returns how many were refused.
  std::size_t add_keys(const char* limit, std::size_t count, ShardTime now) {
    SpendAhead command{.stamp = now, .spends = {}};
    for (std::size_t i = 0; i < count; ++i) {
      command.spends.push_back({.ledger = {.limit = limit, .key = nth_key(next_key++)},
                                .implicit = {},
                                .amount = Tokens::whole(1)});
    }
    std::size_t refused = 0;
    for (const Applied one : apply(command).changes) {
      refused += one == Applied::kDone ? 0 : 1;
    }
    return refused;
  }
  // Adds 10,000 keys, and lets them refill. Returns the time by then.
  ShardTime add_idle_keys() {
    REQUIRE(add_keys("many", 10'000, {}) == 0);
    add_keys("many", 0, base::seconds(5));
    return base::seconds(5);
  }
  [[nodiscard]] std::size_t keys() const { return store.buckets().keys(); }

  TokenStore store{ShardId(0), 1};
  std::uint64_t index = 0;
  std::uint64_t next_key = 0;
};

TEST_SUITE("node/sweep_pace") {
  TEST_CASE("an entry sweeps in proportion to its spends") {
    Shard shard;
    const ShardTime now = shard.add_idle_keys();
    const std::size_t before = shard.keys();
    CHECK(before == 10'000 - LoggedBuckets::kLookedAt);  // a long pause sweeps no more than this
    shard.add_keys("many", 0, now);
    CHECK(shard.keys() == before);
    shard.add_keys("many", 3, now);
    CHECK(shard.keys() == before + 3 - 3 * LoggedBuckets::kLookedAtPerSpend);
  }

  TEST_CASE("shard time sweeps alike, whichever entries move it and in whatever steps") {
    Shard shard;
    const ShardTime now = shard.add_idle_keys();
    const std::size_t before = shard.keys();
    for (int step = 1; step <= 400; ++step) {
      shard.apply(ChangeShares{.stamp = now + step * SweepPace::kTimePerKey / 4, .changes = {}});
    }
    CHECK(shard.keys() == before - 100);
    for (int second = 1; second <= 10; ++second) {
      shard.add_keys("many", 0, now + base::seconds(second));
    }
    CHECK(shard.keys() == 0);
  }

  TEST_CASE("an older cluster sweeps a fixed amount for each entry that spends") {
    Shard shard(kAllowanceVersion - 1);
    const ShardTime now = shard.add_idle_keys();
    const std::size_t before = shard.keys();
    shard.apply(ChangeShares{.stamp = now + base::seconds(1), .changes = {}});
    CHECK(shard.keys() == before);
    shard.add_keys("many", 1, now);
    CHECK(shard.keys() == before + 1 - 1024 - 8);
  }

  TEST_CASE("a full limit accepts a new key as soon as another one has refilled") {
    Shard shard;
    shard.apply(Configure{.limits = {slow_limit("few", 2)}});
    REQUIRE(shard.add_keys("many", 500, base::milliseconds(500)) == 0);
    ShardTime now = base::milliseconds(500);
    for (int round = 0; round < 20; ++round) {
      CHECK(shard.add_keys("few", 2, now) == 0);
      shard.add_keys("many", 300, now + base::milliseconds(998));
      CHECK(shard.add_keys("few", 1, now + base::milliseconds(999)) == 1);
      now += base::seconds(1);
    }
  }

  TEST_CASE("the pace follows max_keys, in a restored copy too") {
    Shard shard;
    const ShardTime now = shard.add_idle_keys();
    const auto swept_by_empty_entry = [&] {
      Shard copy;
      REQUIRE(copy.store.restore(shard.store.records()));
      const std::size_t before = shard.keys();
      shard.add_keys("many", 0, now);
      copy.add_keys("many", 0, now);
      CHECK(copy.store.records() == shard.store.records());
      return before - shard.keys();
    };
    CHECK(swept_by_empty_entry() == 0);
    shard.apply(Configure{.stamp = now, .limits = {slow_limit("many", 8000)}});
    CHECK(swept_by_empty_entry() == LoggedBuckets::kLookedAt);
    CHECK(swept_by_empty_entry() == LoggedBuckets::kLookedAt);
    CHECK(swept_by_empty_entry() == 0);  // those sweeps have made enough room
    shard.apply(Configure{.stamp = now, .limits = {slow_limit("many", 10)}});
    CHECK(swept_by_empty_entry() == LoggedBuckets::kLookedAt);
    shard.apply(Configure{.stamp = now, .limits = {slow_limit("many")}});
    CHECK(shard.keys() > 0);
    CHECK(swept_by_empty_entry() == 0);
  }

  TEST_CASE("a restarted replica sweeps like the others after a change of max_keys") {
    for (const ClusterVersion changed_at : {kCustomersVersion, kRecountedRoomVersion}) {
      Shard shard(changed_at);
      shard.add_keys("many", 50, {});
      shard.apply(Configure{.limits = {slow_limit("many", 60)}});
      shard.apply(RaiseVersion{.version = kRecountedRoomVersion});
      TokenStore restarted(ShardId(0), 1);
      REQUIRE(restarted.restore(shard.store.records()));
      const SpendAhead spend{.stamp = {},
                             .spends = {{.ledger = {.limit = "many", .key = nth_key(0)},
                                         .implicit = {},
                                         .amount = Tokens::whole(1)}}};
      shard.apply(spend);
      restarted.apply(shard.index, spend);
      CHECK(restarted.meta().swept.key == shard.store.meta().swept.key);
    }
  }

  TEST_CASE("new keys keep the table small, though each of them is used once") {
    Shard shard;
    for (int ms = 0; ms < 5000; ++ms) {
      REQUIRE(shard.add_keys("many", 4, base::milliseconds(ms)) == 0);
    }
    // 4,000 keys are refilling at any time.
    CHECK(shard.keys() >= 4000);
    CHECK(shard.keys() <= 4000 + 4000 / LoggedBuckets::kLookedAtPerSpend);
    shard.store.check_invariants();
  }
}

}  // namespace brigade::node::sweep_pace_test
