// `window: sliding` at a node and in its store.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"
#include "node/store/token_store.h"
#include "tests/node/alone.h"

namespace brigade::node::sliding_windows_test {
namespace {

bucket::LimitSpec window(std::int64_t number, std::int64_t seconds) {
  bucket::LimitSpec spec = strict_limit("api", number);
  spec.per_key = true;
  spec.sliding = true;
  spec.set_rate({.amount = Tokens::whole(number), .period = base::seconds(seconds)});
  return spec;
}

struct Shard {
  TokenStore store{ShardId(0), 1};
  std::uint64_t index = 0;

  explicit Shard(const bucket::LimitSpec& spec, ClusterVersion version = kOldestVersion) {
    store.apply(++index, RaiseVersion{.version = version});
    store.apply(++index, Configure{.stamp = {}, .limits = {spec}, .dropped = {}});
  }
  StrictAnswer take(std::uint64_t key, std::int64_t cost, std::int64_t at_ms) {
    ++index;
    const StrictTake take{.ledger = {.limit = "api", .key = {key, key}},
                          .id = {index, index},
                          .cost = Tokens::whole(cost)};
    return store
        .apply(index,
               StrictBatch{.stamp = base::milliseconds(at_ms), .takes = {take}, .settles = {}})
        .answers.at(0);
  }
};

TEST_CASE("a sliding window admits exactly what fits beside a plain list of admissions") {
  constexpr std::int64_t kNumber = 7;
  constexpr std::int64_t kLengthMs = 3000;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    base::Prng rng(seed);
    Shard shard(window(kNumber, kLengthMs / 1000));
    std::vector<std::pair<std::int64_t, std::int64_t>> admitted;  // time and cost
    const auto used_at = [&](std::int64_t at_ms) {
      std::int64_t used = 0;
      for (const auto& [time, cost] : admitted) {
        used += time > at_ms - kLengthMs ? cost : 0;
      }
      return used;
    };
    for (std::int64_t now_ms = 0; now_ms < 60'000; now_ms += 100 * rng.between(0, 6)) {
      const std::int64_t cost = rng.between(1, 3);
      const StrictAnswer answer = shard.take(1, cost, now_ms);
      REQUIRE(answer.admitted == (used_at(now_ms) + cost <= kNumber));
      if (answer.admitted) {
        admitted.emplace_back(now_ms, cost);
      } else {
        const std::int64_t retry_ms = now_ms + (answer.retry_after / base::milliseconds(1));
        CHECK(used_at(retry_ms) + cost <= kNumber);
        CHECK(used_at(retry_ms - 1) + cost > kNumber);
      }
      CHECK(answer.remaining == Tokens::whole(kNumber - used_at(now_ms)));
    }
  }
}

TEST_CASE("a full table of windows has room again when a key's entries have ended") {
  bucket::LimitSpec spec = window(2, 10);
  spec.max_keys = 1;
  Shard shard(spec);
  CHECK(shard.take(1, 1, 0).admitted);
  CHECK(shard.take(2, 1, 6000).applied == Applied::kNoRoom);
  CHECK(shard.take(1, 1, 6000).admitted);
  CHECK(shard.take(2, 1, 15'999).applied == Applied::kNoRoom);
  CHECK(shard.take(2, 1, 16'000).admitted);
}

TEST_CASE("a refund lowers its own entry of a sliding window, and an excess is a new one") {
  for (const std::int64_t unit : {1, 100'000}) {
    Alone alone;
    alone.declare({window(10 * unit, 60)});
    const auto left = [&] { return alone.acquire(of_key("api", "alice", 0)).remaining.floor(); };
    const Decision first = alone.acquire(reserving(of_key("api", "alice", 6 * unit)));
    alone.pass(base::seconds(20));
    const Decision second = alone.acquire(reserving(of_key("api", "alice", unit)));
    CHECK(alone.settle(first.reservation, 2 * unit).refunded == Tokens::whole(4 * unit));
    alone.pass(base::seconds(20));
    CHECK(alone.settle(second.reservation, 4 * unit).overdraft == Tokens{});
    for (const std::int64_t expected : {4, 6, 7, 10}) {
      CHECK(left() == expected * unit);
      alone.pass(base::milliseconds(20'200));
    }
  }
}

TEST_CASE("a window of 2 million tokens keeps its number in at most 32 kB") {
  constexpr std::int64_t kNumber = 2'000'000;
  constexpr std::int64_t kLengthMs = 60'000;
  Shard shard(window(kNumber, kLengthMs / 1000), kNewestVersion);
  base::Prng rng(1);
  std::deque<std::pair<std::int64_t, std::int64_t>> admitted;  // time and cost
  std::int64_t used = 0;
  std::int64_t most_used = 0;
  std::size_t most_bytes = 0;
  for (std::int64_t now_ms = 0; now_ms < 4 * kLengthMs; now_ms += 4) {
    for (; !admitted.empty() && admitted.front().first <= now_ms - kLengthMs;
         admitted.pop_front()) {
      used -= admitted.front().second;
    }
    const std::int64_t cost = rng.chance(1, 200) ? 100'000 : 1;
    if (shard.take(1, cost, now_ms).admitted) {
      admitted.emplace_back(now_ms, cost);
      most_used = std::max(most_used, used += cost);
    }
    most_bytes = std::max(most_bytes, shard.store.strict().windows().log_of({1, 1}).bytes());
  }
  CHECK(most_used <= kNumber);
  CHECK(most_used > kNumber - 100'000);
  CHECK(most_bytes <= 32'000 - SlidingWindows::kKeyBytes);
}

TEST_CASE("a full table of windows has room once they are shortened") {
  bucket::LimitSpec spec = window(5, 86'400);
  spec.max_keys = 3;
  Shard shard(spec, kNewestVersion);
  for (std::uint64_t key = 1; key <= 4; ++key) {
    CHECK(shard.take(key, 1, 0).admitted == (key <= 3));
  }
  spec.set_rate({.amount = Tokens::whole(5), .period = base::seconds(1)});
  shard.store.apply(++shard.index, Configure{.stamp = {}, .limits = {spec}, .dropped = {}});
  for (std::uint64_t key = 5; key <= 8; ++key) {
    CHECK(shard.take(key, 1, 15'000).admitted == (key <= 7));
  }
}

TEST_CASE("a request that another limit refuses leaves no entry in a sliding window") {
  Alone alone;
  alone.declare({window(3, 600), strict_limit("other", 1)});
  REQUIRE(alone.acquire(of("other", 1)).admitted());
  CHECK_FALSE(alone.acquire_all({of_key("api", "alice", 3), of("other", 1)}).admitted());
  alone.run(100);
  CHECK(alone.acquire(of_key("api", "alice", 3)).admitted());
}

}  // namespace
}  // namespace brigade::node::sliding_windows_test
