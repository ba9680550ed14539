// Reservations on keys in home mode: kept by the deciding leader, for its term and those it hands
// over to.
#include <doctest/doctest.h>

#include "node/owner/owned_buckets.h"

namespace brigade::node::owned_buckets_reserve_test {

constexpr KeyHash kKey{1, 2};
constexpr const char* kLimit = "users";

Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}
Instant at(std::int64_t ms) {
  const base::TimePoint time{base::seconds(1000) + base::milliseconds(ms)};
  return {.slow = time, .fast = time};
}
bucket::LimitSpec users(std::int64_t burst) {
  bucket::LimitSpec spec;
  spec.name = kLimit;
  spec.per_key = true;
  spec.rate = Rate::per_second(1);
  spec.burst = whole(burst);
  return spec;
}

struct Leader {
  TokenStore store{ShardId(0), 1};
  std::optional<OwnedBuckets> owner;
  Ticket ticket = 0;

  Leader() {
    store.apply(1, RaiseVersion{.version = kNewestVersion});
    store.apply(2, Configure{.limits = {users(10)}, .dropped = {}});
    owner.emplace(store, OwnerTerm{.begins = 2, .handover = nullptr, .drift = {}}, at(0));
    owner->confirmed(at(0), at(0));
  }
  void configure(Configure entry) {
    owner->begin_change(entry, at(0));
    store.apply(3, entry);
    owner->follow(at(0));
    owner->end_change();
  }
  DecisionReply reserve(std::uint64_t id, std::int64_t cost, std::int64_t ms) {
    DecisionRequest ask{.ticket = ++ticket,
                        .ledger = {.limit = kLimit, .key = kKey},
                        .cost = whole(cost),
                        .id = {id, id}};
    ask.reserve = true;
    const DecisionReply told = owner->decide(ask, at(ms)).value();
    owner->check_invariants();
    return told;
  }
  Settled settle(std::uint64_t id, std::int64_t actual, std::int64_t ms) {
    const SettlementReply told = owner->settle(
        {.ledger = {.limit = kLimit, .key = kKey}, .id = {id, id}, .actual = whole(actual)},
        at(ms));
    owner->check_invariants();
    return told.settled;
  }
  [[nodiscard]] Tokens level(std::int64_t ms) const {
    return owner->level({.limit = kLimit, .key = kKey}, at(ms));
  }
};

TEST_CASE("a request that is repeated is charged once when it reserves") {
  Leader leader;
  CHECK(leader.reserve(1, 8, 0).verdict == Verdict::kAdmitted);
  const DecisionReply again = leader.reserve(1, 8, 0);
  CHECK(again.verdict == Verdict::kAdmitted);
  CHECK(again.remaining == whole(2));
  CHECK(leader.level(0) == whole(2));
}

TEST_CASE("a request that is repeated because its answer is late is charged once") {
  Leader leader;
  DecisionRequest ask{.ticket = 7, .ledger = {.limit = kLimit, .key = kKey}, .cost = whole(8)};
  const DecisionReply first = leader.owner->decide(ask, at(0)).value();
  CHECK(first.verdict == Verdict::kAdmitted);
  const DecisionReply again = leader.owner->decide(ask, at(250)).value();
  CHECK(again.verdict == Verdict::kAdmitted);
  CHECK(again.remaining == first.remaining);
  ask.ticket = 8;
  CHECK(leader.owner->decide(ask, at(250)).value().verdict == Verdict::kRefused);
}

TEST_CASE("a key's reservation is settled once, and a repeated settlement is told the same") {
  Leader leader;
  REQUIRE(leader.reserve(1, 8, 0).verdict == Verdict::kAdmitted);
  CHECK(leader.settle(1, 3, 0).refunded == whole(5));
  CHECK(leader.settle(1, 3, 0).refunded == whole(5));
  CHECK(leader.settle(1, 4, 0).conflict);
  CHECK(leader.level(0) == whole(7));
}

TEST_CASE("minting eats into a key's reservation") {
  Leader leader;
  REQUIRE(leader.reserve(1, 8, 0).verdict == Verdict::kAdmitted);
  REQUIRE(leader.reserve(2, 2, 1).verdict == Verdict::kAdmitted);
  const Settled settled = leader.settle(1, 0, 6001);  // the second one is eaten last
  CHECK(settled.refunded > whole(2) - Tokens::micro(20'000));
  CHECK(settled.refunded < whole(2) + Tokens::micro(20'000));
  CHECK(leader.level(6001) + leader.owner->reservations().refundable(kLimit, kKey) <= whole(10));
}

TEST_CASE("an acquire that is called off before it arrives is not charged") {
  Leader leader;
  CHECK(leader.settle(1, 0, 0) == Settled{});
  CHECK(leader.reserve(1, 8, 0).verdict == Verdict::kRefused);
  CHECK(leader.level(0) == whole(10));
}

TEST_CASE("a refused reservation leaves nothing to settle") {
  Leader leader;
  CHECK(leader.reserve(1, 11, 0).verdict == Verdict::kRefused);
  CHECK(leader.owner->reservations().empty());
}

TEST_CASE("a limit that is lowered or deleted refunds no more than it has room for") {
  Leader leader;
  REQUIRE(leader.reserve(1, 8, 0).verdict == Verdict::kAdmitted);
  leader.configure({.limits = {users(5)}, .dropped = {}});
  CHECK(leader.settle(1, 0, 0).refunded == whole(5));
  REQUIRE(leader.reserve(2, 5, 0).verdict == Verdict::kAdmitted);
  leader.configure({.limits = {}, .dropped = {kLimit}});
  CHECK(leader.owner->reservations().empty());
  CHECK(leader.settle(2, 0, 0) == Settled{});
}

TEST_CASE("a handover takes the reservations along, a crash leaves them spent") {
  Leader leader;
  REQUIRE(leader.reserve(1, 8, 0).verdict == Verdict::kAdmitted);
  Handover handover;
  leader.owner->hand_over(handover, at(3000));
  OwnedBuckets next(leader.store, OwnerTerm{.begins = 9, .handover = &handover, .drift = {}},
                    at(3100));
  next.confirmed(at(3100), at(3100));
  const SettlementRequest ask{
      .ledger = {.limit = kLimit, .key = kKey}, .id = {1, 1}, .actual = whole(7)};
  CHECK(next.settle(ask, at(3100)).settled.refunded == whole(1));
  next.check_invariants();
  OwnedBuckets other(leader.store, OwnerTerm{.begins = 9, .handover = nullptr, .drift = {}},
                     at(3100));
  other.confirmed(at(3100), at(3100));
  CHECK(other.settle(ask, at(3100)).settled == Settled{});
}

}  // namespace brigade::node::owned_buckets_reserve_test
