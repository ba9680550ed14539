#include "node/types/key_space.h"

#include <doctest/doctest.h>

namespace brigade::node::key_space_test {

TEST_CASE("a key lives in the shard that its hash leaves over, however many shards there are") {
  const std::uint64_t placement = ShardMap::placement("users");
  const KeySpace keys("users");
  for (const std::uint32_t shards : {1U, 2U, 3U, 7U, 8U, 12U, 64U}) {
    for (const char* name : {"alice", "bob", "carol"}) {
      const KeyHash key = keys.hash(name);
      CHECK(keys.home(key, shards).value() == (placement ^ key.high) % shards);
    }
  }
}

TEST_CASE("a limit's name is found by its hash as by its text") {
  const KeySpace keys("users");
  CHECK(keys.named("users").hash == base::HashedName("users").hash);
  CHECK(base::NameHash{}(keys.named("users")) == base::NameHash{}(std::string("users")));
}

TEST_CASE("another cluster's keys have other hashes, the same cluster's the same for ever") {
  CHECK(KeySpace("users", {.value = 1}).hash("alice") !=
        KeySpace("users", {.value = 2}).hash("alice"));
  CHECK(KeySpace("users", {.value = 1}).hash("alice") ==
        KeySpace("users", {.value = 1}).hash("alice"));
  CHECK(KeySpace("users", {.value = 1}).hash("alice") !=
        KeySpace("teams", {.value = 1}).hash("alice"));
}

TEST_CASE("with one owner, a key has one shard in all limits, which clients can compute") {
  const KeySeed seed{.value = 7, .one_owner = true};
  const KeySpace users("users", seed);
  const KeySpace teams("teams", seed);
  for (const std::uint32_t shards : {3U, 16U, 1000U}) {
    for (const char* name : {"alice", "bob", "carol"}) {
      const ShardId home = users.home(users.hash(name), shards);
      CHECK(teams.home(teams.hash(name), shards) == home);
      CHECK(users.hash(name).low != teams.hash(name).low);
      CHECK((users.placement(true) ^ base::hash_key(name, users.seed()).high) % shards ==
            home.value());
    }
    CHECK(users.home(users.hash(""), shards) == ShardMap::home_of("users", shards));
    CHECK(users.placement(false) % shards == ShardMap::home_of("users", shards).value());
  }
  CHECK(users.placement(true) != 0);
}

}  // namespace brigade::node::key_space_test
