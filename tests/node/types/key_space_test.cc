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

TEST_CASE("a redacted key has the hash of its secret, and shows little of it") {
  for (const bool one_owner : {false, true}) {
    const KeySpace keys("users", {.value = 7, .one_owner = one_owner});
    const auto redacted = [&](std::string key, std::size_t prefix) {
      const KeyHash hash = keys.hash(key);
      keys.redact(key, prefix);
      CHECK(KeySpace::is_redacted(key));
      CHECK(keys.hash(key) == hash);
      return key.substr(0, key.size() - 32);
    };
    CHECK(redacted("sk_live_0123456789abWXYZ", 0) == "...WXYZ:");
    CHECK(redacted("sk_live_0123456789abWXYZ", 8) == "sk_live_...WXYZ:");
    CHECK(redacted("sk_live_0123456789ab\xc3\xa4 Z", 0) == "...___Z:");
    CHECK(redacted("hunter2", 0) == "...____:");
  }
}

TEST_CASE("the digits of a redacted key name its bucket only with the same text and seed") {
  const KeySpace keys("users", {.value = 7});
  std::string key = "sk_live_0123456789abWXYZ";
  const KeyHash hash = keys.hash(key);
  keys.redact(key, 0);
  CHECK(key == "...WXYZ:5f671126ecd1f7e3873187b7cd0de024");  // bills and backups hold such keys
  CHECK(keys.hash("premium-" + key) != hash);
  CHECK(KeySpace("users", {.value = 8}).hash(key) != hash);
  CHECK_FALSE(KeySpace::is_whole(keys.hash("...WXYZ:" + std::string(32, '0'))));
  CHECK(keys.hash("...WXYZ:" + std::string(32, 'x')) !=
        keys.hash("...WXYZ:" + std::string(32, 'y')));
}

}  // namespace brigade::node::key_space_test
