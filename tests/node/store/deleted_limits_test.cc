// Names that come and go: what a shard remembers of deleted limits.
#include <set>
#include <string>

#include <doctest/doctest.h>

#include "tests/node/alone.h"
#include "wire/store_codec.h"

namespace brigade::node::deleted_limits_test {

constexpr int kNames = 3000;

Configure declares(const bucket::LimitSpec& spec, ShardTime stamp) {
  return {.stamp = stamp, .limits = {spec}, .dropped = {}};
}
Configure deletes(const std::string& name, ShardTime stamp) {
  return {.stamp = stamp, .limits = {}, .dropped = {name}};
}

TEST_CASE("thousands of names that were created and deleted leave nothing behind") {
  TokenStore store(ShardId(0), 1);
  std::uint64_t index = 1;
  for (int i = 0; i < kNames; ++i) {
    const std::string name = "build-" + std::to_string(i);
    bucket::LimitSpec spec = i % 3 == 0   ? limit(name.c_str(), 10)
                             : i % 3 == 1 ? keyed_limit(name.c_str(), 20)
                                          : strict_limit(name.c_str(), 5);
    store.apply(++index, declares(spec, base::milliseconds(i)));
    store.apply(++index, deletes(name, base::milliseconds(i)));
  }
  CHECK(store.records().size() == 1);  // of the shard itself
  // What storage and other replicas were told comes to the same.
  std::set<std::string> stored;
  for (const RecordWrite& write : store.take_writes(wire::StoreCodec())) {
    write.value ? (void)stored.insert(write.key) : (void)stored.erase(write.key);
  }
  CHECK(stored.size() == 1);
}

TEST_CASE("what was spent of a deleted limit drains once nobody holds rights of it") {
  TokenStore store(ShardId(0), 1);
  store.apply(2, declares(limit("a", 10), {}));
  const Account account =
      store.apply(3, OpenSession{.node = NodeId(1), .boot = {1, 2}, .attempt = 1}).account;
  store.apply(4, ChangeShares{.changes = {GrowShare{.ledger = {.limit = "a", .key = {}},
                                                    .account = account,
                                                    .more_rate = Rate::per_second(1),
                                                    .more_size = Tokens::whole(10),
                                                    .tokens = Tokens::whole(10)}}});
  store.apply(5, deletes("a", base::seconds(1)));
  store.apply(7, ReclaimSession{.stamp = base::seconds(62), .account = account});
  const base::Duration fills = limit("a", 10).rate.time_for(Tokens::whole(10));
  SUBCASE("half of it") {
    store.apply(8, declares(limit("a", 10), base::seconds(62) + fills / 2));
    const Tokens level = store.ledger({.limit = "a", .key = {}})->pool().level;
    CHECK(level >= Tokens::micro(4'999'999));
    CHECK(level <= Tokens::whole(5));
  }
  SUBCASE("all of it") {
    store.apply(8, Configure{.stamp = base::seconds(63) + fills, .limits = {}, .dropped = {}});
    CHECK(store.records().size() == 1);  // of the shard itself
  }
}

TEST_CASE("a deletion is remembered by the shard that tells nodes of the limit") {
  for (std::uint32_t shard = 0; shard < 2; ++shard) {
    TokenStore store(ShardId(shard), 2);
    store.apply(2, declares(limit("a", 10), {}));
    CHECK_FALSE(store.meta().last_deletion);
    store.apply(3, deletes("a", {}));
    CHECK(store.meta().last_deletion == (store.is_home("a") ? Version(3) : Version()));
  }
}

TEST_CASE("a node that hears of a deletion goes on with all other limits") {
  Alone alone;
  alone.declare({limit("a", 10), keyed_limit("b", 10), owned_limit("c", 5), limit("d", 10)});
  for (const char* name : {"b", "d"}) {
    REQUIRE(std::holds_alternative<Done>(alone.admin(DeleteLimit{.name = name})));
  }
  alone.run(1000);
  CHECK(alone.node().limits().size() == 2);
  CHECK(alone.acquire({.limit = "a", .cost = Tokens::whole(10)}).admitted());
  CHECK(alone.acquire({.limit = "c", .cost = Tokens::whole(5)}).admitted());
  CHECK(alone.acquire({.limit = "d"}).verdict == Verdict::kUnknownLimit);
}

}  // namespace brigade::node::deleted_limits_test
