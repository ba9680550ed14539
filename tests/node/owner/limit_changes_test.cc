// Which limits wait while a change is on its way to the log.
#include <doctest/doctest.h>

#include "node/owner/owned_buckets.h"
#include "tests/node/alone.h"

namespace brigade::node::limit_changes_test {

bucket::LimitSpec keyed(const char* name, std::int64_t rate) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = true;
  spec.rate = Rate::per_second(rate);
  spec.burst = Tokens::whole(60);
  return spec;
}

using Names = std::vector<std::string>;

// Known are "fast" and "slow".
struct Shard {
  TokenStore store{ShardId(0), 1};

  Shard() {
    store.apply(1, RaiseVersion{.version = kNewestVersion});
    store.apply(2, Configure{.limits = {keyed("fast", 20), keyed("slow", 5)}});
  }
  // Of these limits those that nothing is decided of until the entry is applied.
  Names held_by(Configure entry) {
    OwnedBuckets owner(store, OwnerTerm{.begins = 9, .handover = nullptr, .drift = {}}, {});
    owner.begin_change(entry, {});
    CHECK(owner.change_under_way());
    Names held;
    for (const char* name : {"all", "fast", "new", "slow"}) {
      if (owner.changing(name)) {
        held.emplace_back(name);
      }
    }
    owner.end_change();
    CHECK_FALSE(owner.changing("fast"));
    return held;
  }
};

TEST_CASE("a limit is held while an entry is under way that may end it") {
  Shard shard;
  CHECK(shard.held_by({.limits = {keyed("fast", 5)}}) == Names{"fast"});
  CHECK(shard.held_by({.dropped = {"fast", "slow"}}) == Names{"fast", "slow"});
}

TEST_CASE("changes that change no bucket hold nothing") {
  Shard shard;
  bucket::LimitSpec shadow = keyed("slow", 5);
  shadow.shadow = true;
  CHECK(shard.held_by({.limits = {keyed("fast", 20), shadow}}).empty());
  bucket::LimitSpec higher = keyed("slow", 5);
  higher.burst = Tokens::whole(600);
  CHECK(shard.held_by({.limits = {keyed("fast", 21), higher}}) == Names{"fast", "slow"});
}

TEST_CASE("a limit is held when nodes get shares of it, or have no longer shares of it") {
  Shard shard;
  bucket::LimitSpec shared = keyed("all", 20);
  shared.per_key = false;
  shared.spread = bucket::Spread::kYes;
  bucket::LimitSpec few = shared;
  few.spread = bucket::Spread::kNo;
  shard.store.apply(3, Configure{.limits = {shared}});
  CHECK(shard.held_by({.limits = {few}}) == Names{"all"});
  shard.store.apply(4, Configure{.limits = {few}});
  CHECK(shard.held_by({.limits = {shared}}) == Names{"all"});
  few.shadow = true;
  CHECK(shard.held_by({.limits = {few}}).empty());
}

TEST_CASE("a declared name may have been an implicit limit's, and is held until it is known") {
  Shard shard;
  CHECK(shard.held_by({.limits = {keyed("new", 5)}}) == Names{"new"});
  CHECK(shard.held_by({.dropped = {"new"}}) == Names{"new"});
}

TEST_CASE("pruning holds what is not listed") {
  Shard shard;
  CHECK(shard.held_by({.limits = {keyed("fast", 20)}, .prune = true}) == Names{"slow"});
}

// What is in memory of a limit goes into the log with each change, so it must be true then.
TEST_CASE("changes that come together are made one after the other, and keep what was spent") {
  Alone alone;
  alone.declare({keyed("fast", 20)});
  CHECK(alone.acquire(of_key("fast", "x", 50)).remaining.floor() == 10);
  alone.stall_disk(true);
  for (Ticket ticket = 1; ticket <= 3; ++ticket) {
    const Configure change{.limits = {keyed("fast", 6 + static_cast<std::int64_t>(ticket))}};
    alone.node().received(NodeId(7), ProposeRequest{.ticket = ticket, .command = change},
                          alone.now());
  }
  alone.run(5);
  alone.stall_disk(false);
  alone.run(20);
  std::vector<Ticket> done;
  for (const Send& send : alone.take_sent()) {
    if (const auto* reply = std::get_if<ProposeReply>(&send.message)) {
      CHECK(reply->outcome.applied == Applied::kDone);
      done.push_back(reply->ticket);
    }
  }
  CHECK(done == std::vector<Ticket>{1, 2, 3});
  const TokenStore& store = alone.node().replicas().at(ShardId(0))->store();
  CHECK(store.limit("fast")->spec.rate == Rate::per_second(9));
  CHECK(alone.acquire(of_key("fast", "x", 1)).remaining.floor() == 9);
}

}  // namespace brigade::node::limit_changes_test
