// Limits that the shard of their name has decided about, and nobody told the others.
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "bucket/limit_defaults.h"
#include "tests/node/alone.h"
#include "tests/node/decide/requester.h"

namespace brigade::node::limit_copies_test {

constexpr std::uint32_t kShards = 3;

class Cluster : public Alone {
 public:
  explicit Cluster(Bug bug = Bug::kNone) : Alone(bug, kShards) {}

  // As if whoever was asked for this had died then.
  void decide(const char* limit, Configure change) {
    node().received(kSelf,
                    ProposeRequest{.shard = ShardMap::home_of(limit, kShards),
                                   .ticket = 1'000'000,
                                   .command = std::move(change)},
                    now());
    run(3000);
  }
  // Shards that know this limit with this burst.
  std::size_t having(const char* limit, std::int64_t burst) {
    std::size_t shards = 0;
    for (const auto& [shard, replica] : node().replicas()) {
      const ConfigRecord* known = replica->store().limit(limit);
      shards += known != nullptr && known->spec.burst == Tokens::whole(burst) ? 1 : 0;
    }
    return shards;
  }
};

TEST_CASE("shards copy what the shard of a limit's name has decided") {
  Cluster cluster;
  cluster.decide("users", {.limits = {keyed_limit("users", 10)}});
  CHECK(cluster.having("users", 10) == kShards);
  cluster.decide("users", {.limits = {keyed_limit("users", 20)}});
  CHECK(cluster.having("users", 20) == kShards);
  cluster.decide("users", {.dropped = {"users"}});
  CHECK(cluster.having("users", 20) == 0);
}

TEST_CASE("a shard that has deleted a limit waits before it copies one that its node serves") {
  Cluster cluster;
  cluster.declare({keyed_limit("users", 10)});
  cluster.run(3000);
  const ShardId other((ShardMap::home_of("users", kShards).value() + 1) % kShards);
  cluster.node().received(
      kSelf,
      ProposeRequest{
          .shard = other, .ticket = 1'000'000, .command = Configure{.dropped = {"users"}}},
      cluster.now());
  cluster.run(1900);
  CHECK(cluster.having("users", 10) == kShards - 1);
  cluster.run(3000);
  CHECK(cluster.having("users", 10) == kShards);
}

TEST_CASE("the unused values of a stored limit are no difference to a declaration") {
  for (bucket::LimitSpec declared : {limit("a", 10), keyed_limit("a", 10)}) {
    declared.fairness = bucket::Fairness::kMaxMin;
    bucket::resolve_defaults(declared, true);
    bucket::LimitSpec stored = declared;
    stored.fairness = bucket::Fairness::kUnused;
    stored.lend.unused_share = 250;
    stored.unused_keep = true;
    Cluster cluster;
    cluster.decide("a", {.limits = {stored}});
    CHECK(std::get<Done>(cluster.admin(PutLimits{.limits = {declared}})).changed.listed.empty());
    const auto& home = cluster.node().replicas().at(ShardMap::home_of("a", kShards));
    CHECK(home->store().limit("a")->spec == stored);
  }
}

TEST_CASE("without copies they stay different") {
  Cluster cluster(Bug::kCopiesForgotten);
  cluster.decide("users", {.limits = {keyed_limit("users", 10)}});
  CHECK(cluster.having("users", 10) == 1);
}

TEST_CASE("an older copy changes nothing, whenever it comes") {
  Cluster cluster;
  cluster.declare({keyed_limit("users", 10)});
  cluster.declare({keyed_limit("users", 20)});
  CHECK(cluster.having("users", 20) == kShards);
  for (std::uint32_t i = 0; i < kShards; ++i) {
    cluster.node().received(
        kSelf,
        ProposeRequest{
            .shard = ShardId(i),
            .ticket = 1'000'000 + i,
            .command = Configure{.limits = {keyed_limit("users", 10)}, .versions = {Version(1)}}},
        cluster.now());
  }
  cluster.run(100);
  CHECK(cluster.having("users", 20) == kShards);
}

TEST_CASE("thousands of limits are replaced by others, though all together are too many") {
  const auto named = [](const std::string& prefix) {
    std::vector<bucket::LimitSpec> limits;
    for (int i = 0; i < 6500; ++i) {
      limits.push_back(keyed_limit((prefix + std::to_string(i)).c_str(), 10));
    }
    return limits;
  };
  Cluster cluster;
  REQUIRE(std::holds_alternative<Done>(cluster.admin(PutLimits{.limits = named("old")})));
  const PutLimits others{.limits = named("new"), .prune = true};
  REQUIRE(std::holds_alternative<Done>(cluster.admin(others)));
  CHECK(cluster.having("old7", 10) == 0);
  CHECK(cluster.having("new7", 10) == kShards);
}

TEST_CASE("the reply to a request for copies is not taken for a renewal") {
  for (const bool answers_copies : {false, true}) {
    requester::Requester asker;
    asker.tell(RenewReply{.boot = {1, 1},
                          .config_version = Version(10),
                          .limits = {{.spec = limit("new", 100), .version = Version(10)}},
                          .answers_copies = answers_copies});
    CHECK((asker.node().bucket({.limit = "new", .key = {}}) == nullptr) == answers_copies);
  }
}

TEST_CASE("pruning drops a limit from all shards") {
  Cluster cluster;
  cluster.declare(
      {keyed_limit("a", 10), keyed_limit("b", 10), keyed_limit("c", 10), keyed_limit("d", 10)});
  REQUIRE(std::holds_alternative<Done>(
      cluster.admin(PutLimits{.limits = {keyed_limit("a", 10)}, .prune = true})));
  for (const char* gone : {"b", "c", "d"}) {
    CHECK(cluster.having(gone, 10) == 0);
  }
  CHECK(cluster.having("a", 10) == kShards);
}

}  // namespace brigade::node::limit_copies_test
