// Buckets that an owner decides in the token store: what commands take from them, what is left when
// their limit changes, and what a new leader finds.
#include "node/store/logged_buckets.h"

#include <string>

#include <doctest/doctest.h>

#include "bucket/limit_kind.h"
#include "node/store/token_store.h"
#include "node/types/key_space.h"
#include "wire/store_codec.h"

namespace brigade::node::logged_buckets_test {

constexpr KeyHash kAlice{.high = 1, .low = 2};
constexpr KeyHash kBob{.high = 3, .low = 4};
// 1 token a second, 100 tokens: 100 s to fill up.
constexpr BucketTerms kTerms{.rate = Rate::per_second(1), .size = Tokens::whole(100)};
const std::string kThrottle = "cl.throttle/99/1/1";

bucket::LimitSpec spec(const char* name, std::int64_t rate, std::int64_t burst) {
  bucket::LimitSpec limit;
  limit.name = name;
  limit.per_key = true;
  limit.rate = Rate::per_second(rate);
  limit.burst = Tokens::whole(burst);
  return limit;
}

const bucket::LimitSpec kSlow = spec("slow", 1, 100);

class Shard {
 public:
  explicit Shard(Bug bug = Bug::kNone) : store_(ShardId(0), 1, bug) {}

  void declare(const bucket::LimitSpec& limit, std::int64_t second) {
    REQUIRE(store_.apply(++index_, Configure{.stamp = base::seconds(second), .limits = {limit}})
                .applied == Applied::kDone);
    store_.check_invariants();
  }
  void forget(const char* limit, std::int64_t second) {
    store_.apply(++index_, Configure{.stamp = base::seconds(second), .dropped = {limit}});
    store_.check_invariants();
  }
  bool spend(const LedgerId& id, std::int64_t amount, std::int64_t second,
             BucketTerms implicit = {}) {
    const SpendAhead command{
        .stamp = base::seconds(second),
        .spends = {{.ledger = id, .implicit = implicit, .amount = Tokens::whole(amount)}}};
    const Outcome outcome = store_.apply(++index_, command);
    store_.check_invariants();
    return outcome.changes.front() == Applied::kDone;
  }
  // Whole tokens; -1: not logged ahead.
  [[nodiscard]] std::int64_t level(const LedgerId& id, std::int64_t second,
                                   BucketTerms implicit = {}) const {
    const auto view = store_.ahead(id.limit, id.key, implicit, base::seconds(second));
    return view ? view->level.floor() : -1;
  }
  void stamp(std::int64_t second) {
    store_.apply(++index_, SpendAhead{.stamp = base::seconds(second), .spends = {}});
    store_.check_invariants();
  }
  TokenStore& store() { return store_; }

 private:
  TokenStore store_;
  std::uint64_t index_ = 0;
};

// With a limit that takes 100 s to fill up.
class SlowShard : public Shard {
 public:
  SlowShard() { declare(kSlow, 0); }
};

const LedgerId kSlowAlice{.limit = "slow", .key = kAlice};
const LedgerId kSlowBob{.limit = "slow", .key = kBob};

TEST_SUITE("node/logged_buckets") {
  TEST_CASE("slow is what takes more than ten seconds to fill up") {
    CHECK_FALSE(bucket::kind_of(spec("a", 10, 100)) == bucket::LimitKind::kPrepaid);
    CHECK(bucket::kind_of(spec("a", 10, 101)) == bucket::LimitKind::kPrepaid);
    bucket::LimitSpec largest = spec("a", 1, 1);
    largest.burst = Tokens::micro(Tokens::kMaxMicro);
    CHECK(bucket::kind_of(largest) == bucket::LimitKind::kPrepaid);
    bucket::LimitSpec shared = spec("a", 1, 99);
    shared.per_key = false;
    CHECK(bucket::kind_of(shared) == bucket::LimitKind::kPrepaid);
    shared.spread = bucket::Spread::kYes;
    CHECK_FALSE(bucket::kind_of(shared) == bucket::LimitKind::kPrepaid);
    bucket::LimitSpec strict = spec("a", 1, 100);
    strict.mode = bucket::Mode::kStrict;
    CHECK_FALSE(bucket::kind_of(strict) == bucket::LimitKind::kPrepaid);
  }

  TEST_CASE("a key that was never spent from is full, and refills with shard time") {
    SlowShard shard;
    CHECK(shard.level(kSlowAlice, 0) == 100);
    CHECK(shard.spend(kSlowAlice, 70, 10));
    CHECK(shard.level(kSlowAlice, 10) == 30);
    CHECK(shard.level(kSlowAlice, 15) == 35);
    CHECK(shard.level(kSlowBob, 15) == 100);
    CHECK_FALSE(shard.spend(kSlowAlice, 37, 15));
    CHECK(shard.spend(kSlowAlice, 35, 15));
    CHECK(shard.level(kSlowAlice, 15) == 0);
    CHECK(shard.level(kSlowAlice, 1000) == 100);
  }

  TEST_CASE("a chunk may take what a second will mint") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 101, 0));
    CHECK(shard.level(kSlowAlice, 0) == -1);
    CHECK(shard.level(kSlowAlice, 1) == 0);
    CHECK_FALSE(shard.spend(kSlowAlice, 1, 0));
    Shard other;
    REQUIRE(other.store().restore(shard.store().records()));
    CHECK(other.level(kSlowAlice, 11) == 10);
  }

  TEST_CASE("time that goes backwards mints nothing") {
    Shard shard;
    shard.declare(kSlow, 50);
    CHECK(shard.spend(kSlowAlice, 100, 50));
    CHECK(shard.level(kSlowAlice, 20) == 0);
    CHECK_FALSE(shard.spend(kSlowAlice, 2, 20));
  }

  TEST_CASE("a key that is full again is dropped, and its record with it") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 10, 0));
    CHECK(shard.spend(kSlowBob, 20, 0));
    (void)shard.store().take_writes(wire::StoreCodec());
    shard.stamp(9);
    CHECK(shard.store().buckets().keys() == 2);
    shard.stamp(10);
    CHECK(shard.store().buckets().keys() == 1);
    CHECK(shard.store().buckets().find("slow", kBob)->keys.contains(kBob));
    std::size_t dropped = 0;
    for (const RecordWrite& write : shard.store().take_writes(wire::StoreCodec())) {
      dropped += write.value ? 0 : 1;
    }
    CHECK(dropped == 1);
    shard.stamp(20);
    CHECK(shard.store().buckets().keys() == 0);
    CHECK(shard.level(kSlowAlice, 20) == 100);
  }

  TEST_CASE("a key that changes many times between two writes is written once, as it is then") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 10, 0));
    CHECK(shard.spend(kSlowAlice, 20, 0));
    const wire::StoreCodec codec;
    const std::string key = record_key(BucketRecord{.id = kSlowAlice, .balance = {}});
    TokenStore copy(ShardId(0), 1);
    std::map<std::string, StateRecord> stored;
    for (const RecordWrite& write : shard.store().take_writes(codec)) {
      CHECK_FALSE(stored.contains(write.key));
      REQUIRE(codec.decode(write.value.value(), stored[write.key]));
    }
    REQUIRE(stored.contains(key));
    for (const auto& [name, record] : stored) {
      REQUIRE(copy.restore(record));
    }
    CHECK(copy.records() == shard.store().records());
  }

  TEST_CASE("one command looks at a bounded number of keys, the rest follows, in a copy alike") {
    SlowShard shard;
    SpendAhead many{.stamp = {}, .spends = {}};
    for (std::uint64_t i = 1; i <= 2 * LoggedBuckets::kLookedAt + 10; ++i) {
      // Every third has more to mint.
      many.spends.push_back({.ledger = {.limit = "slow", .key = {.high = i << 50U, .low = i}},
                             .implicit = {},
                             .amount = Tokens::whole(i % 3 == 0 ? 50 : 1)});
    }
    shard.store().apply(2, many);
    CHECK(shard.spend({.limit = kThrottle, .key = kBob}, 1, 0, kTerms));
    const std::size_t all = shard.store().buckets().keys();
    shard.stamp(5);
    const std::size_t before = shard.store().buckets().keys();
    CHECK(before < all);
    CHECK(before >= all - LoggedBuckets::kLookedAt);
    Shard other;
    REQUIRE(other.store().restore(shard.store().records()));
    for (int i = 0; i < 3; ++i) {
      shard.stamp(5);
      other.stamp(5);
      CHECK(other.store().records() == shard.store().records());
    }
    CHECK(shard.store().buckets().keys() == (2 * LoggedBuckets::kLookedAt + 10) / 3);
    CHECK(shard.store().buckets().find(kThrottle, kBob) == nullptr);
    CHECK(shard.store().buckets().find("slow", kBob) != nullptr);
    shard.store().check_invariants();
  }

  TEST_CASE("many limits have their turn one after the other") {
    Shard shard;
    const std::size_t all = 2 * LoggedBuckets::kLimitsLookedAt;
    for (std::size_t i = 0; i < all; ++i) {
      CHECK(shard.spend({.limit = kThrottle + std::to_string(i), .key = kBob}, 1, 0, kTerms));
    }
    shard.stamp(5);
    CHECK(shard.store().buckets().keys() >= all - LoggedBuckets::kLimitsLookedAt);
    shard.stamp(5);
    shard.stamp(5);
    CHECK(shard.store().buckets().keys() == 0);
  }

  TEST_CASE("records bring everything back") {
    SlowShard shard;
    const LedgerId throttled{.limit = kThrottle, .key = kBob};
    CHECK(shard.spend(kSlowAlice, 70, 10));
    CHECK(shard.spend(throttled, 5, 12, kTerms));
    Shard other;
    REQUIRE(other.store().restore(shard.store().records()));
    CHECK(other.store().records() == shard.store().records());
    CHECK(other.level(kSlowAlice, 15) == 35);
    CHECK(other.level(throttled, 12, kTerms) == 95);
    // Both drop the same at the same time.
    shard.stamp(50);
    other.stamp(50);
    CHECK(other.store().records() == shard.store().records());
  }

  TEST_CASE("a key whose limit is not known is no state") {
    Shard shard;
    const BucketRecord lost{.id = kSlowAlice, .balance = {}};
    CHECK_FALSE(shard.store().restore(std::vector<StateRecord>{lost}));
    CHECK(shard.store().buckets().keys() == 0);
  }

  TEST_CASE("at max_keys a new key is refused until another is full") {
    Shard shard;
    bucket::LimitSpec one = kSlow;
    one.max_keys = 1;
    shard.declare(one, 0);
    CHECK(shard.spend(kSlowAlice, 10, 0));
    CHECK_FALSE(shard.spend(kSlowBob, 1, 1));
    CHECK(shard.spend(kSlowAlice, 1, 1));
    CHECK_FALSE(shard.store().ahead("slow", kBob, {}, base::seconds(1))->room);
    CHECK(shard.spend(kSlowBob, 1, 30));
  }

  TEST_CASE("what was spent ahead for nothing goes back with a handover") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 50, 0));
    const LimitCredits credits{.limit = "slow",
                               .keys = {{.key = kAlice, .amount = Tokens::whole(4)},
                                        {.key = kBob, .amount = Tokens::whole(9)}}};
    shard.store().apply(10, Handover{.stamp = base::seconds(1), .credits = {credits}});
    CHECK(shard.level(kSlowAlice, 1) == 55);
    CHECK(shard.level(kSlowBob, 1) == 100);
    // Never more than fits, whatever a handover says.
    shard.store().apply(11, Handover{.stamp = base::seconds(95), .credits = {credits}});
    CHECK(shard.level(kSlowAlice, 95) == 100);
    shard.store().check_invariants();
  }
}

TEST_SUITE("node/logged_buckets: limits that change") {
  TEST_CASE("deleted and declared again, a limit goes on with what was spent of it") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 100, 0));
    shard.forget("slow", 10);
    CHECK(shard.level(kSlowAlice, 10) == -1);
    CHECK_FALSE(shard.spend(kSlowBob, 1, 10));
    shard.declare(kSlow, 20);
    CHECK(shard.level(kSlowAlice, 20) == 20);
    CHECK(shard.level(kSlowBob, 20) == 100);
  }

  TEST_CASE("a deleted limit leaves nothing once what was spent of it has drained") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 100, 0));
    shard.forget("slow", 10);
    shard.stamp(99);
    CHECK(shard.store().buckets().limits() == 1);
    shard.stamp(100);
    CHECK(shard.store().buckets().limits() == 0);
    shard.declare(kSlow, 111);
    CHECK(shard.level(kSlowAlice, 111) == 100);
  }

  TEST_CASE("a limit that becomes slow goes on from what its owner had in memory") {
    Shard shard;
    shard.declare(spec("slow", 20, 100), 0);
    CHECK(shard.level(kSlowAlice, 0) == -1);
    CHECK_FALSE(shard.spend(kSlowAlice, 1, 0));
    const bucket::KeyListing known{
        .fresh = {.spent = Tokens::whole(5), .owed = {}},
        .keys = {{.key = kAlice, .spent = {.spent = Tokens::whole(60), .owed = {}}}}};
    shard.store().apply(
        9, Configure{.stamp = base::seconds(50),
                     .limits = {kSlow},
                     .buckets = {{.limit = "slow", .per_key = true, .buckets = known}}});
    CHECK(shard.level(kSlowAlice, 50) == 40);
    CHECK(shard.level(kSlowAlice, 53) == 43);
    CHECK(shard.level(kSlowBob, 50) == 95);
    shard.store().check_invariants();
  }

  TEST_CASE("a limit that stops being slow keeps what was spent for its owner's memory") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 100, 0));
    shard.declare(spec("slow", 20, 100), 1);
    CHECK(shard.level(kSlowAlice, 1) == -1);
    CHECK_FALSE(shard.store().buckets().find(kSlowAlice.limit, kSlowAlice.key)->ahead);
    CHECK(shard.store().buckets().level(kSlowAlice, base::seconds(2)) == Tokens::whole(21));
    shard.declare(kSlow, 2);
    CHECK(shard.level(kSlowAlice, 2) == 21);
  }

  TEST_CASE("a limit that is blocked refuses, and what was spent drains meanwhile") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 60, 0));
    shard.declare(spec("slow", 0, 100), 0);
    CHECK(shard.level(kSlowAlice, 0) == -1);
    CHECK_FALSE(shard.spend(kSlowBob, 1, 0));
    shard.declare(kSlow, 10);
    CHECK(shard.level(kSlowAlice, 10) == 50);
  }

  TEST_CASE("by key or not, one limit does not spend of the other") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 60, 0));
    bucket::LimitSpec one = kSlow;
    one.per_key = false;
    one.burst = Tokens::whole(99);
    shard.declare(one, 10);
    const LedgerId whole{.limit = "slow", .key = KeySpace("slow").hash({})};
    CHECK(shard.level(whole, 10) == 99);
    CHECK(shard.spend(whole, 40, 10));
    shard.declare(kSlow, 20);
    CHECK(shard.level(kSlowAlice, 20) == 60);
    CHECK(shard.level(kSlowBob, 20) == 100);
    shard.declare(one, 20);
    CHECK(shard.level(whole, 20) == 69);
  }

  TEST_CASE("a slower rate counts from the moment it is in force") {
    Shard shard;
    shard.declare(spec("slow", 2, 100), 0);
    CHECK(shard.spend(kSlowAlice, 100, 0));
    shard.declare(kSlow, 10);
    CHECK(shard.level(kSlowAlice, 10) == 20);
    CHECK(shard.level(kSlowAlice, 20) == 30);
    CHECK(shard.level(kSlowBob, 20) == 100);
  }

  TEST_CASE("a higher burst brings as many tokens as room") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 100, 0));
    shard.declare(spec("slow", 1, 200), 10);
    CHECK(shard.level(kSlowAlice, 10) == 110);
    CHECK(shard.level(kSlowBob, 10) == 200);
  }

  TEST_CASE("lowered and raised again, keys have what they would have had") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 10, 0));
    CHECK(shard.spend(kSlowBob, 70, 0));
    shard.declare(spec("slow", 1, 50), 0);
    CHECK(shard.level(kSlowAlice, 0) == 40);
    CHECK(shard.level(kSlowBob, 0) == 0);
    Shard other;
    REQUIRE(other.store().restore(shard.store().records()));
    other.declare(kSlow, 0);
    CHECK(other.level(kSlowAlice, 0) == 90);
    CHECK(other.level(kSlowBob, 0) == 30);
  }

  TEST_CASE("other settings change nothing about levels") {
    SlowShard shard;
    CHECK(shard.spend(kSlowAlice, 40, 0));
    bucket::LimitSpec shadow = kSlow;
    shadow.shadow = true;
    shard.declare(shadow, 0);
    CHECK(shard.level(kSlowAlice, 0) == 60);
    CHECK(shard.level(kSlowBob, 0) == 100);
  }

  TEST_CASE("a strict limit that becomes shared goes on with what was spent of it") {
    Shard shard;
    bucket::LimitSpec strict = kSlow;
    strict.mode = bucket::Mode::kStrict;
    shard.declare(strict, 0);
    const StrictTake take{.ledger = kSlowAlice, .id = {1, 1}, .cost = Tokens::whole(30)};
    REQUIRE(shard.store()
                .apply(9, StrictBatch{.stamp = {}, .takes = {take}, .settles = {}})
                .answers.at(0)
                .admitted);
    shard.declare(kSlow, 5);
    CHECK(shard.level(kSlowAlice, 5) == 75);
    CHECK(shard.level(kSlowBob, 5) == 100);
  }
}

TEST_SUITE("node/logged_buckets: implicit limits") {
  const LedgerId kThrottled{.limit = kThrottle, .key = kAlice};

  TEST_CASE("an implicit limit needs no configuration: a spend says what its name stands for") {
    Shard shard;
    CHECK(shard.level(kThrottled, 0, kTerms) == 100);
    CHECK(shard.spend(kThrottled, 60, 0, kTerms));
    CHECK(shard.level(kThrottled, 10, kTerms) == 50);
    // Gone with its last key.
    CHECK(shard.store().buckets().find(kThrottle, kBob) != nullptr);
    shard.stamp(60);
    CHECK(shard.store().buckets().find(kThrottle, kBob) == nullptr);
    CHECK(shard.level(kThrottled, 60, kTerms) == 100);
  }

  TEST_CASE("a name stands for one thing only, and only for a slow one") {
    Shard shard;
    CHECK(shard.spend(kThrottled, 60, 0, kTerms));
    const BucketTerms more{.rate = kTerms.rate, .size = Tokens::whole(1000)};
    CHECK_FALSE(shard.spend(kThrottled, 60, 0, more));
    CHECK_FALSE(shard.spend(kThrottled, 1, 0));
    const BucketTerms fast{.rate = Rate::per_second(10), .size = Tokens::whole(100)};
    CHECK_FALSE(shard.spend({.limit = "cl.throttle/99/10/1", .key = kAlice}, 1, 0, fast));
    CHECK_FALSE(shard.spend({.limit = "", .key = kAlice}, 1, 0, kTerms));
    CHECK_FALSE(shard.spend({.limit = "no name", .key = kAlice}, 1, 0, kTerms));
  }

  TEST_CASE("a period without end mints nothing and is no mistake") {
    Shard shard;
    const BucketTerms never{.rate = {}, .size = Tokens::whole(5)};
    const LedgerId id{.limit = "cl.throttle/4/1/3000000000", .key = kAlice};
    CHECK(shard.spend(id, 5, 0, never));
    CHECK(shard.level(id, 1'000'000, never) == 0);
  }
}

TEST_CASE("a mixed table keeps a record that is above its lowered default level") {
  const LedgerId left{.limit = "api", .key = kAlice};
  LoggedBuckets buckets;
  buckets.declare(left.limit, {.per_key = true, .ahead = true, .bucket = kTerms}, ShardTime{});
  buckets.set(left, {.spent = Tokens::whole(50), .owed = {}}, ShardTime{});
  buckets.raise_fresh(left.limit, {.spent = Tokens::whole(60), .owed = {}}, ShardTime{});
  buckets.mark_mixed(left.limit, ShardTime{});
  const auto sweep_after = [&](std::int64_t seconds) {
    LedgerId next;
    return buckets
        .sweep(next, {.keys = 10, .limits = 10}, LimitCatalog(ShardId(0), 1, Bug::kNone),
               ShardTime(base::seconds(seconds)))
        .size();
  };
  CHECK(sweep_after(1) == 0);
  CHECK(buckets.left_behind("api#@1", left.key, ShardTime(base::seconds(1))).size() == 1);
  CHECK(sweep_after(61) == 1);
}

TEST_CASE("a record that moves keeps its level, also above the default level of its new table") {
  const auto level_after_move = [](ClusterVersion version, std::int64_t spent) {
    const bucket::LimitSpec group = spec("api#@1", 1, 100);
    const LedgerId left{.limit = "api", .key = kAlice};
    LoggedBuckets buckets;
    buckets.follow_version(version);
    for (const std::string& table : {left.limit, group.name}) {
      buckets.declare(table, {.per_key = true, .ahead = true, .bucket = kTerms}, ShardTime{});
      buckets.raise_fresh(table, {.spent = Tokens::whole(60), .owed = {}}, ShardTime{});
    }
    buckets.set(left, {.spent = Tokens::whole(spent), .owed = {}}, ShardTime{});
    buckets.mark_mixed(left.limit, ShardTime{});
    const LimitCatalog catalog(ShardId(0), 1, Bug::kNone);
    StrictLimits strict(Bug::kNone);
    LimitTables tables({catalog, buckets, strict, ShardTime{}, Bug::kNone}, left.limit);
    for (const std::string& table : buckets.left_behind(group.name, kAlice, ShardTime{})) {
      tables.move_key({.limit = table, .key = kAlice}, group);
    }
    CHECK(buckets.level({.limit = group.name, .key = kBob}, ShardTime{}) == Tokens::whole(40));
    return buckets.level({.limit = group.name, .key = kAlice}, ShardTime{}).floor();
  };
  for (const std::int64_t spent : {0, 10, 90}) {
    CHECK(level_after_move(kKeptRecordsVersion, spent) == 100 - spent);
  }
  CHECK(level_after_move(kKeptRecordsVersion - 1, 10) == 40);
}

TEST_CASE(
    "only the key that a lowering left owing owes after a crash, until a handover clears it") {
  TokenStore store(ShardId(0), 1);
  std::uint64_t index = 0;
  store.apply(++index, RaiseVersion{.version = kKeptRecordsVersion});
  store.apply(++index, Configure{.limits = {kSlow}});
  store.apply(++index, SpendAhead{.spends = {{.ledger = {.limit = kSlow.name, .key = kAlice},
                                              .amount = Tokens::whole(100)}}});
  store.apply(++index, Configure{.limits = {spec("slow", 1, 5)}});
  const auto worst = [&] { return store.buckets().find(kSlow.name, kAlice)->worst_case({}); };
  // The key may have spent all the time, and then it has paid nothing.
  const ShardTime later = base::seconds(1000);
  store.apply(++index, SpendAhead{.stamp = later});
  CHECK(worst().fresh.owed == Tokens{});
  REQUIRE(worst().keys.size() == 1);
  CHECK(worst().keys.front().spent.owed == Tokens::whole(95));

  Handover handover{.stamp = later};
  handover.limits.push_back({.limit = kSlow.name, .per_key = true, .buckets = worst()});
  store.apply(++index, handover);
  CHECK(worst().keys.size() == 1);
  handover.limits.front().buckets = {};
  store.apply(++index, handover);
  CHECK(worst().keys.empty());
  store.apply(++index, SpendAhead{.stamp = 2 * later});
  CHECK(store.buckets().keys() == 0);
}

}  // namespace brigade::node::logged_buckets_test
