#include <algorithm>
#include <map>
#include <string>

#include <doctest/doctest.h>

#include "node/store/token_store.h"
#include "node/types/key_space.h"
#include "wire/store_codec.h"

namespace brigade::node::token_store_commands_test {

constexpr Boot kBoot{1, 2};
const LedgerId kApi{.limit = "api", .key = {}};
const LedgerId kWhole{.limit = "api", .key = KeySpace("api").hash({})};  // at its leader

Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}

bucket::LimitSpec limit(std::int64_t rate, std::int64_t burst,
                        bucket::Mode mode = bucket::Mode::kShared) {
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.rate = Rate::per_second(rate);
  spec.burst = whole(burst);
  spec.mode = mode;
  return spec;
}

// A store and the log that it applies.
struct Shard {
  TokenStore store{ShardId(0), 1};
  std::uint64_t index = 1;

  Outcome apply(const Command& command) {
    Outcome outcome = store.apply(++index, command);
    store.check_invariants();
    return outcome;
  }
  Outcome configure(const bucket::LimitSpec& spec, std::int64_t ms = 0) {
    return apply(Configure{.stamp = base::milliseconds(ms), .limits = {spec}, .dropped = {}});
  }
  Outcome drop(std::int64_t ms) {
    return apply(Configure{.stamp = base::milliseconds(ms), .limits = {}, .dropped = {"api"}});
  }
  Account open(std::uint64_t node, std::uint64_t attempt = 1) {
    return apply(OpenSession{.node = NodeId(node), .boot = kBoot, .attempt = attempt}).account;
  }
  Applied change(const ShareChange& one, std::int64_t ms = 0) {
    return apply(ChangeShares{.stamp = base::milliseconds(ms), .changes = {one}}).changes.at(0);
  }
  Applied grow(Account account, std::int64_t size, std::int64_t tokens) {
    return change(GrowShare{.ledger = kApi,
                            .account = account,
                            .more_rate = Rate::per_second(size),
                            .more_size = whole(size),
                            .tokens = whole(tokens)});
  }
  StrictAnswer take(std::uint64_t id, std::int64_t cost, std::int64_t ms) {
    return apply(StrictBatch{.stamp = base::milliseconds(ms),
                             .takes = {{.ledger = kWhole, .id = {id, id}, .cost = whole(cost)}}})
        .answers.at(0);
  }
  [[nodiscard]] const Pool& pool() const { return store.ledger(kApi)->pool(); }
  [[nodiscard]] Tokens whole_level(std::int64_t ms) const {
    return store.ahead("api", kWhole.key, {}, base::milliseconds(ms)).value().level;
  }
};

TEST_CASE("an account is the index of its Open; the same Open again makes no second one") {
  Shard shard;
  const Account first = shard.open(1);
  CHECK(first.value() == shard.index);
  CHECK(shard.open(1) == first);
  CHECK(shard.store.sessions().size() == 1);
  CHECK(shard.open(1, 2) != first);  // a later session of the same process
  // An earlier one that arrives late never comes to life again.
  CHECK(shard.apply(OpenSession{.node = NodeId(1), .boot = kBoot, .attempt = 0}).applied ==
        Applied::kRefused);
  CHECK(shard.apply(OpenSession{.node = NodeId(), .boot = kBoot}).applied == Applied::kRefused);
}

TEST_CASE("rights are granted to living accounts of declared limits only") {
  Shard shard;
  const Account account = shard.open(1);
  CHECK(shard.grow(account, 10, 10) == Applied::kRefused);
  shard.configure(limit(100, 100));
  CHECK(shard.grow(account, 10, 10) == Applied::kDone);
  CHECK(shard.grow(Account(999), 10, 10) == Applied::kRefused);
}

TEST_CASE("a return gives tokens back once, only by its own process, never after a reclaim") {
  Shard shard;
  shard.configure(limit(100, 100));
  const Account account = shard.open(1);
  REQUIRE(shard.grow(account, 100, 100) == Applied::kDone);
  const ReturnSession back{
      .account = account, .boot = kBoot, .returned = {{.ledger = kApi, .tokens = whole(30)}}};
  ReturnSession foreign = back;
  foreign.boot = {9, 9};
  CHECK(shard.apply(foreign).applied == Applied::kRefused);
  CHECK(shard.apply(back).applied == Applied::kDone);
  CHECK(shard.pool().level == whole(30));
  CHECK(shard.apply(back).applied == Applied::kDuplicate);
  CHECK(shard.pool().level == whole(30));

  const Account second = shard.open(2);
  REQUIRE(shard.grow(second, 100, 30) == Applied::kDone);
  CHECK(shard.apply(ReclaimSession{.account = second}).applied == Applied::kDone);
  CHECK(shard.pool().size == whole(100));
  CHECK(shard.pool().level == Tokens{});
  const ReturnSession late{
      .account = second, .boot = kBoot, .returned = {{.ledger = kApi, .tokens = whole(30)}}};
  CHECK(shard.apply(late).applied == Applied::kDuplicate);
  CHECK(shard.pool().level == Tokens{});
}

TEST_CASE("a return brings back what was on its way between the ledger and its holder") {
  Shard shard;
  shard.configure(limit(100, 100));
  const Account account = shard.open(1);
  REQUIRE(shard.grow(account, 100, 60) == Applied::kDone);
  const Epoch shrink(shard.index + 1);
  REQUIRE(shard.change(ShrinkShare{.ledger = kApi, .account = account, .size = whole(20)}) ==
          Applied::kDone);
  // It heard of 50 of the 60 tokens, and cut 30 of them when it shrank.
  ReturnSession back{.account = account,
                     .boot = kBoot,
                     .returned = {{.ledger = kApi,
                                   .tokens = whole(20),
                                   .granted = whole(50),
                                   .epoch = shrink,
                                   .surplus = whole(30)}}};
  SUBCASE("once") {
    CHECK(shard.apply(back).applied == Applied::kDone);
    CHECK(shard.pool().level == whole(20 + 10 + 30));
  }
  SUBCASE("not what its acknowledgement brought before") {
    REQUIRE(shard.change(AckShrink{
                .ledger = kApi, .account = account, .epoch = shrink, .surplus = whole(30)}) ==
            Applied::kDone);
    CHECK(shard.pool().level == whole(30));
    back.returned.front().granted = whole(60);
    CHECK(shard.apply(back).applied == Applied::kDone);
    CHECK(shard.pool().level == whole(30 + 20));
  }
}

TEST_CASE("declaring the same limit again changes nothing, not even the version") {
  Shard shard;
  const Version version = shard.configure(limit(100, 100)).version;
  CHECK(shard.configure(limit(100, 100)).version == version);
  CHECK(shard.configure(limit(100, 200)).version > version);
}

TEST_CASE("a senseless limit is refused with a reason and changes nothing") {
  Shard shard;
  const Outcome outcome = shard.configure(limit(100, 0));
  CHECK(outcome.applied == Applied::kRefused);
  CHECK(outcome.reason.find("api") != std::string::npos);
  CHECK(shard.store.limits().empty());
}

TEST_CASE("a limit made anew has what it would have had") {
  Shard shard;
  shard.configure(limit(100, 200));  // two seconds to fill
  const Account account = shard.open(1);
  REQUIRE(shard.grow(account, 100, 100) == Applied::kDone);
  shard.drop(1000);
  shard.apply(ReclaimSession{.stamp = base::milliseconds(1000), .account = account});
  CHECK(shard.store.ledger(kApi) == nullptr);
  shard.configure(limit(100, 200), 1500);
  CHECK(shard.pool().level == whole(150));
  shard.drop(1500);
  shard.configure(limit(100, 200), 2000);
  CHECK(shard.pool().level == whole(200));
}

TEST_CASE("a limit made anew while its rights are still out is the same ledger raised") {
  Shard shard;
  shard.configure(limit(100, 100));
  const Account account = shard.open(1);
  REQUIRE(shard.grow(account, 60, 60) == Applied::kDone);
  shard.drop(1000);
  REQUIRE(shard.store.ledger(kApi) != nullptr);  // the account still holds rights
  CHECK(shard.grow(account, 1, 0) == Applied::kRefused);
  shard.configure(limit(100, 100), 1000);
  CHECK(shard.pool().size == whole(40));
  CHECK(shard.pool().level == whole(40));
  CHECK(shard.store.ledger(kApi)->shares().at(account).size == whole(60));
}

TEST_CASE("a deleted limit is gone when its last account is") {
  Shard shard;
  shard.configure(limit(100, 100));
  const Account account = shard.open(1);
  REQUIRE(shard.grow(account, 60, 60) == Applied::kDone);
  shard.drop(1000);
  shard.apply(ReclaimSession{.account = account});
  CHECK(shard.store.ledger(kApi) == nullptr);
}

TEST_CASE(
    "what nodes may have spent of a deleted limit drains from when their last share is back") {
  Shard shard;
  shard.configure(limit(10, 100));  // 10 s to fill up
  const Account account = shard.open(1);
  REQUIRE(shard.grow(account, 10, 10) == Applied::kDone);
  shard.drop(1000);
  REQUIRE(shard.change(ShrinkShare{.ledger = kApi, .account = account}, 1000) == Applied::kDone);
  const Epoch epoch = shard.store.ledger(kApi)->shares().at(account).epoch;
  // Until here the node may have spent what it held.
  const AckShrink ack{.ledger = kApi, .account = account, .epoch = epoch, .surplus = whole(3)};
  REQUIRE(shard.change(ack, 10'000) == Applied::kDone);
  REQUIRE(shard.store.ledger(kApi) == nullptr);
  SUBCASE("made anew before that, it lacks the rest") {
    shard.configure(limit(10, 100), 10'200);
    CHECK(shard.pool().level == whole(95));
  }
  SUBCASE("as a strict limit as well") {
    shard.configure(limit(10, 100, bucket::Mode::kStrict), 10'200);
    CHECK_FALSE(shard.take(1, 96, 10'200).admitted);
    CHECK(shard.take(2, 95, 10'200).admitted);
  }
  SUBCASE("and as one that its owner logs ahead") {
    shard.configure(limit(5, 99), 10'200);
    CHECK(shard.whole_level(10'200) == whole(94));
    // What was spent of it is known in its next life, too.
    shard.apply(SpendAhead{.stamp = base::milliseconds(10'200),
                           .spends = {{.ledger = kWhole, .implicit = {}, .amount = whole(90)}}});
    shard.drop(10'200);
    shard.configure(limit(10, 100), 10'200);
    CHECK(shard.pool().level == whole(5));
  }
  SUBCASE("later it starts full") {
    shard.configure(limit(10, 100), 10'700);
    CHECK(shard.pool().level == whole(100));
  }
}

TEST_CASE("a spread limit that is blocked for a while has what it would have had") {
  Shard shard;
  shard.configure(limit(100, 100));
  const Account account = shard.open(1);
  REQUIRE(shard.grow(account, 100, 100) == Applied::kDone);
  bucket::LimitSpec blocked = limit(0, 100);
  shard.configure(blocked, 1000);
  CHECK_FALSE(shard.store.ahead("api", kWhole.key, {}, base::milliseconds(1000)));
  shard.apply(ReclaimSession{.stamp = base::milliseconds(1000), .account = account});
  shard.configure(limit(100, 100), 1300);
  CHECK(shard.pool().level == whole(30));
}

TEST_CASE("a short life of a limit does not make up for what was spent in the one before") {
  Shard shard;
  bucket::LimitSpec slow = limit(10, 1000);  // 100 s to fill up
  slow.spread = bucket::Spread::kYes;
  shard.configure(slow);
  const Account account = shard.open(1);
  REQUIRE(
      shard.change(GrowShare{
          .ledger = kApi, .account = account, .more_size = whole(1000), .tokens = whole(1000)}) ==
      Applied::kDone);
  shard.drop(1000);
  shard.apply(ReclaimSession{.stamp = base::milliseconds(1000), .account = account});
  shard.configure(limit(100, 100), 2000);
  CHECK(shard.pool().level == Tokens{});
  shard.drop(3000);
  SUBCASE("it lacks what was not minted since") {
    shard.configure(slow, 5000);
    CHECK(shard.pool().level == whole(310));
  }
  SUBCASE("later it starts full") {
    shard.configure(slow, 11'900);
    CHECK(shard.pool().level == whole(1000));
  }
}

TEST_CASE("a strict id has one effect; refusals are not remembered") {
  Shard shard;
  shard.configure(limit(10, 10, bucket::Mode::kStrict));
  CHECK(shard.take(1, 10, 0).admitted);
  const StrictAnswer again = shard.take(1, 10, 1);
  CHECK(again.applied == Applied::kDuplicate);
  CHECK(again.admitted);
  CHECK(again.remaining == Tokens{});
  const StrictAnswer refused = shard.take(2, 5, 1);
  CHECK_FALSE(refused.admitted);
  CHECK(refused.retry_after > base::milliseconds(490));
  CHECK(shard.take(2, 5, 600).admitted);  // the same id, asked again
}

TEST_CASE("a strict id lives as long as a reservation, also through a snapshot or a restart") {
  Shard shard;
  shard.configure(limit(10, 10, bucket::Mode::kStrict));
  CHECK(shard.take(1, 10, 0).admitted);
  CHECK(shard.take(3, 1, 5000).admitted);
  SUBCASE("where it was applied") {}
  SUBCASE("where it was read from records") {
    TokenStore copy(ShardId(0), 1);
    REQUIRE(copy.restore(shard.store.records()));
    shard.store = std::move(copy);
  }
  const auto window = std::chrono::duration_cast<std::chrono::milliseconds>(Reservations::kWindow);
  CHECK(shard.take(1, 10, window.count()).applied == Applied::kDuplicate);
  CHECK(shard.take(1, 10, window.count() + 1).applied == Applied::kDone);
  CHECK(shard.take(3, 1, window.count() + 1).applied == Applied::kDuplicate);
}

TEST_CASE("storage forgets a strict id with the store, so that a later use of it can be read") {
  Shard shard;
  std::map<std::string, StateRecord> stored;
  const auto store_changes = [&] {
    for (const RecordWrite& write : shard.store.take_writes(wire::StoreCodec())) {
      if (write.value) {
        REQUIRE(wire::StoreCodec().decode(*write.value, stored[write.key]));
      } else {
        stored.erase(write.key);
      }
    }
  };
  const auto read_back = [&] {
    TokenStore copy(ShardId(0), 1);
    for (const auto& [key, record] : stored) {
      REQUIRE(copy.restore(record));
    }
    CHECK(copy.records() == shard.store.records());
    return copy;
  };
  const auto window = std::chrono::duration_cast<std::chrono::milliseconds>(Reservations::kWindow);
  shard.configure(limit(10, 10, bucket::Mode::kStrict));
  CHECK(shard.take(1, 1, 5).admitted);
  CHECK(shard.take(2, 1, 5).admitted);
  store_changes();
  const auto first = record_key(StrictIdRecord{.id = {1, 1}, .applied = base::milliseconds(5)});
  REQUIRE(stored.contains(first));
  const StateRecord forgotten = stored.at(first);
  CHECK(shard.take(1, 1, window.count() + 6).applied == Applied::kDone);
  store_changes();
  CHECK_FALSE(stored.contains(first));
  read_back();

  // Older builds left it there.
  stored.emplace(first, forgotten);
  shard.store = read_back();
  store_changes();
  CHECK_FALSE(stored.contains(first));
  CHECK(shard.take(1, 1, 2 * window.count()).applied == Applied::kDuplicate);
}

TEST_CASE("limits that are there already do not count against those that may be declared") {
  Shard shard;
  Configure many;
  for (std::size_t i = 0; i <= TokenStore::kMaxLimits / 2; ++i) {
    many.limits.push_back(limit(1, 1));
    many.limits.back().name = "limit" + std::to_string(i);
  }
  CHECK(shard.apply(many).applied == Applied::kDone);
  CHECK(shard.apply(many).applied == Applied::kDone);
  for (bucket::LimitSpec& spec : many.limits) {
    spec.name += "x";
  }
  CHECK(shard.apply(many).applied == Applied::kRefused);
}

TEST_CASE("a strict bucket mints at shard time and keeps its class's floor") {
  Shard shard;
  shard.configure(limit(10, 10, bucket::Mode::kStrict));
  CHECK(shard.take(1, 10, 0).admitted);
  CHECK_FALSE(shard.take(2, 2, 100).admitted);
  CHECK(shard.take(3, 1, 100).admitted);
  const auto floored = shard.apply(StrictBatch{
      .stamp = base::milliseconds(600),
      .takes = {{.ledger = kWhole, .id = {4, 4}, .cost = whole(1), .floor = whole(5)}}});
  CHECK_FALSE(floored.answers.at(0).admitted);
}

TEST_CASE("a strict take of a negative cost or of a shared limit is refused") {
  Shard shard;
  shard.configure(limit(10, 10, bucket::Mode::kStrict));
  CHECK(shard.take(1, -5, 0).applied == Applied::kRefused);
  Shard shared;
  shared.configure(limit(10, 10));
  CHECK(shared.take(1, 1, 0).applied == Applied::kNotStrict);
}

TEST_CASE("rights that wind down keep the strict bucket shut") {
  Shard shard;
  shard.configure(limit(100, 100));
  const Account account = shard.open(1);
  REQUIRE(shard.grow(account, 60, 60) == Applied::kDone);
  shard.configure(limit(100, 100, bucket::Mode::kStrict), 1000);
  CHECK(shard.take(1, 1, 1000).applied == Applied::kNotYet);
  shard.apply(ReclaimSession{.account = account});
  const StrictAnswer first = shard.take(2, 1, 1001);
  CHECK(first.applied == Applied::kDone);
  CHECK(first.remaining.floor() == 39);  // of what was in the pool; the rest may be spent
}

TEST_CASE("of a deleted strict limit it is known what was spent, until that has drained") {
  Shard shard;
  shard.configure(limit(10, 100, bucket::Mode::kStrict));
  REQUIRE(shard.take(1, 60, 0).admitted);
  shard.drop(1000);
  CHECK(shard.take(9, 1, 1000).applied == Applied::kRefused);
  shard.configure(limit(10, 100, bucket::Mode::kStrict), 2000);
  CHECK(shard.take(6, 60, 2000).admitted);
  CHECK_FALSE(shard.take(2, 1, 2000).admitted);
  shard.drop(3000);
  shard.apply(SpendAhead{.stamp = base::milliseconds(12'001)});
  CHECK(shard.store.buckets().limits() == 0);
  shard.configure(limit(10, 100, bucket::Mode::kStrict), 12'001);
  CHECK(shard.take(5, 100, 12'001).admitted);
}

TEST_CASE("overrides name declared limits, replace each other and die with limit or member") {
  Shard shard;
  CHECK(shard.apply(SetOverride{.limit = "api", .node = NodeId(1)}).applied == Applied::kRefused);
  shard.configure(limit(100, 100));
  CHECK(shard.apply(SetOverride{.limit = "api", .node = NodeId(1), .rule = {.freeze = true}})
            .applied == Applied::kDone);
  CHECK(shard.apply(SetOverride{.limit = "api", .node = NodeId(1), .rule = {.no_lend = true}})
            .applied == Applied::kDone);
  CHECK(shard.store.overrides().size() == 1);
  CHECK(shard.store.overrides().begin()->second.rule.no_lend);
  CHECK(shard.apply(ClearOverride{.limit = "api", .node = NodeId(2)}).applied ==
        Applied::kDuplicate);
  CHECK(shard.apply(SetOverride{.limit = "api", .node = NodeId(2), .rule = {.freeze = true}})
            .applied == Applied::kDone);
  CHECK(shard.apply(RemoveNode{.node = NodeId(1)}).applied == Applied::kDone);
  CHECK(shard.store.overrides().size() == 1);
  CHECK(shard.store.overrides().begin()->second.node == NodeId(2));
  shard.drop(0);
  CHECK(shard.store.overrides().empty());
}

TEST_CASE("records bring another store to the same state, and what changed is written once") {
  Shard shard;
  shard.configure(limit(100, 100));
  const Account account = shard.open(1);
  REQUIRE(shard.grow(account, 60, 60) == Applied::kDone);
  TokenStore copy(ShardId(0), 1);
  REQUIRE(copy.restore(shard.store.records()));
  copy.check_invariants();
  CHECK(copy.records() == shard.store.records());
  CHECK(copy.ledger(kApi)->shares() == shard.store.ledger(kApi)->shares());
  CHECK_FALSE(shard.store.take_writes(wire::StoreCodec()).empty());
  CHECK(shard.store.take_writes(wire::StoreCodec()).empty());
}

TEST_CASE("records of a ledger whose sums are wrong are refused") {
  Shard shard;
  shard.configure(limit(100, 100));
  std::vector<StateRecord> records = shard.store.records();
  for (StateRecord& record : records) {
    if (auto* ledger = std::get_if<LedgerRecord>(&record)) {
      Pool pool = ledger->ledger.pool();
      pool.size += whole(1);
      ledger->ledger = Ledger(Rate::per_second(100), whole(100), pool, {});
    }
  }
  CHECK_FALSE(TokenStore(ShardId(0), 1).restore(records));
}

TEST_CASE("overrides outlast a limit's block, not its end as a shared one") {
  for (const ClusterVersion version : {ClusterVersion{4}, kFreshWindowVersion}) {
    Shard shard;
    shard.apply(RaiseVersion{.version = version});
    shard.configure(limit(1000, 1000));
    shard.apply(SetOverride{.limit = "api", .node = NodeId(1), .rule = {.no_lend = true}});
    shard.configure(limit(0, 1000));
    shard.configure(limit(1000, 1000));
    CHECK(shard.store.overrides().size() == (version < kFreshWindowVersion ? 0 : 1));
    shard.configure(limit(1000, 1000, bucket::Mode::kStrict));
    CHECK(shard.store.overrides().empty());
  }
}

}  // namespace brigade::node::token_store_commands_test
