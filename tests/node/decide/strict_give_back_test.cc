// Strict acquires that came to nothing are called off: what they were charged comes back, and never
// more than the limit can bear.
#include <algorithm>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"
#include "node/store/token_store.h"
#include "node/types/key_space.h"

namespace brigade::node::strict_give_back_test {

const LedgerId kQuota{.limit = "quota", .key = KeySpace("quota").hash({})};
constexpr std::int64_t kBurst = 10;

Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}

struct Shard {
  TokenStore store{ShardId(0), 1};
  std::uint64_t index = 0;
  ShardTime stamp{0};

  Shard() { configure(1); }
  void configure(std::int64_t rate) {
    bucket::LimitSpec spec;
    spec.name = kQuota.limit;
    spec.rate = Rate::per_second(rate);
    spec.burst = whole(kBurst);
    spec.mode = bucket::Mode::kStrict;
    store.apply(++index, Configure{.stamp = stamp, .limits = {spec}, .dropped = {}});
  }
  bool take(std::uint64_t id, std::int64_t cost, bool reserve = false, std::uint64_t holder = 1) {
    const StrictTake one{.ledger = kQuota,
                         .id = {id, id},
                         .cost = whole(cost),
                         .reserve = reserve,
                         .holder = holder};
    return store.apply(++index, StrictBatch{.stamp = stamp, .takes = {one}, .settles = {}})
        .answers.at(0)
        .admitted;
  }
  Tokens settle(const StrictSettle& one) {
    return store.apply(++index, StrictBatch{.stamp = stamp, .takes = {}, .settles = {one}})
        .settled.at(0)
        .refunded;
  }
  Tokens call_off(std::uint64_t id, std::int64_t cost) {
    return settle({.ledger = kQuota, .id = {id, id}, .actual = {}, .cost = whole(cost)});
  }
};

TEST_CASE("acquires that came to nothing give back what they were charged, once, in any order") {
  Shard shard;
  REQUIRE(shard.take(2, 2));
  REQUIRE(shard.take(4, 3));
  REQUIRE(shard.take(6, 5));
  CHECK(shard.call_off(4, 3) == whole(3));
  CHECK(shard.call_off(2, 2) == whole(2));
  CHECK(shard.call_off(6, 5) == whole(5));
  CHECK(shard.call_off(6, 5) == Tokens{});
  CHECK(shard.take(8, kBurst));
}

TEST_CASE("an acquire that is called off before it arrives is not charged") {
  Shard shard;
  CHECK(shard.call_off(2, 5) == Tokens{});
  (void)shard.take(2, 5);  // nobody is told
  CHECK(shard.take(4, kBurst));
}

TEST_CASE("an id that its client may use again is called off for one ask only") {
  Shard shard;
  CHECK(shard.settle({.ledger = kQuota, .id = {1, 1}, .actual = {}, .holder = 7}) == Tokens{});
  CHECK_FALSE(shard.take(1, 5, true, 7));
  CHECK(shard.take(1, 5, false, 8));
  CHECK(shard.take(1, 5, false, 9));
  CHECK(shard.take(2, 5));  // it was charged once
}

TEST_CASE("what was taken under another rate comes back, too") {
  Shard shard;
  REQUIRE(shard.take(2, 5));
  shard.configure(2);
  CHECK(shard.call_off(2, 5) == whole(5));
}

TEST_CASE("an acquire is refunded while its id is known, and its sum is not kept much longer") {
  Shard shard;
  shard.store.apply(++shard.index, RaiseVersion{.version = kShortRefundsVersion});
  bucket::LimitSpec daily = shard.store.limit(kQuota.limit)->spec;
  daily.set_rate({.amount = whole(1), .period = base::seconds(86'400)});
  shard.store.apply(++shard.index, Configure{.stamp = shard.stamp, .limits = {daily}});
  REQUIRE(shard.take(2, 5));  // so that no refill replaces what follows
  for (std::uint64_t id = 4; id < 20; id += 2) {
    REQUIRE(shard.take(id, 1));
    shard.stamp += RequestIds::kWindow - base::seconds(1);
    CHECK(shard.call_off(id, 1) == whole(1));
  }
  REQUIRE(shard.take(20, 1));
  CHECK(shard.store.refundable_buckets() == 1);
  shard.stamp += 2 * RequestIds::kWindow + base::seconds(1);
  shard.store.apply(++shard.index, SpendAhead{.stamp = shard.stamp});
  CHECK(shard.store.refundable_buckets() == 0);
  CHECK(shard.store.buckets().keys() == 1);
}

// What was used of one take, at its time.
struct Use {
  ShardTime at{0};
  std::uint64_t id = 0;
  std::int64_t cost = 0;
  bool reserved = false;
  bool used = true;
};

Tokens most_above_burst(const std::vector<Use>& uses) {
  Tokens most;
  for (auto from = uses.begin(); from != uses.end(); ++from) {
    Tokens sum;
    for (auto to = from; to != uses.end(); ++to) {
      sum += to->used ? whole(to->cost) : Tokens{};
      most = std::max(most, sum - whole(kBurst) - Rate::per_second(1).over(to->at - from->at));
    }
  }
  return most;
}

TEST_CASE("whatever is called off, no interval sees more than burst and rate allow") {
  Tokens refunded;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Shard shard;
    base::Prng rng(seed);
    std::vector<Use> uses;
    for (std::uint64_t id = 2; id < 400; id += 2) {
      shard.stamp += base::milliseconds(rng.below(3) == 0 ? rng.between(0, 6000) : 0);
      if (Use* one = uses.empty() ? nullptr : &uses[rng.below(uses.size())];
          one != nullptr && one->used && rng.below(2) == 0) {
        one->used = false;
        refunded += shard.call_off(one->id, one->reserved ? 0 : one->cost);
        continue;
      }
      const Use use{.at = shard.stamp,
                    .id = id,
                    .cost = 1 + static_cast<std::int64_t>(rng.below(8)),
                    .reserved = rng.below(3) == 0};
      if (shard.take(id, use.cost, use.reserved)) {
        uses.push_back(use);
      }
    }
    CAPTURE(seed);
    CHECK(most_above_burst(uses) <= Tokens::micro(400));
    shard.store.check_invariants();
  }
  CHECK(refunded > whole(1000));
}

}  // namespace brigade::node::strict_give_back_test
