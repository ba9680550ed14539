// Keys in debt when their leader hands over or is lost (protocol 6.12).
#include <doctest/doctest.h>

#include "node/owner/owned_buckets.h"

namespace brigade::node::debt_test {

constexpr KeyHash kKey{1, 2};
constexpr const char* kLimit = "llm";

Instant at(std::int64_t ms) {
  const base::TimePoint time{base::seconds(1000) + base::milliseconds(ms)};
  return {.slow = time, .fast = time};
}

DecisionReply charge(OwnedBuckets& owner, std::int64_t cost, Ticket ticket = 0) {
  DecisionRequest ask{
      .ticket = ticket, .ledger = {.limit = kLimit, .key = kKey}, .cost = Tokens::whole(cost)};
  ask.charge = true;
  return owner.decide(ask, at(0)).value();
}

TEST_CASE("debt goes along in a handover; without one every key counts as fully in debt") {
  TokenStore store(ShardId(0), 1);
  bucket::LimitSpec spec;
  spec.name = kLimit;
  spec.per_key = true;
  spec.rate = Rate::per_second(1);
  spec.burst = Tokens::whole(10);
  spec.charges = true;
  store.apply(1, RaiseVersion{.version = kNewestVersion});
  store.apply(2, Configure{.limits = {spec}, .dropped = {}});
  OwnedBuckets owner(store, OwnerTerm{.begins = 2, .handover = nullptr, .drift = {}}, at(0));
  owner.confirmed(at(0), at(0));
  CHECK(charge(owner, 13, 7).verdict == Verdict::kRefused);
  CHECK(charge(owner, 13, 7).remaining == Tokens::whole(-3));  // the same request again
  const LedgerId id{.limit = kLimit, .key = kKey};
  CHECK(owner.level(id, at(0)) == Tokens::whole(-3));
  LeaseRequest request{.ledger = id, .number = 1};
  request.wants = {.want = Tokens::whole(1), .least = Tokens::whole(1), .unit = Tokens::whole(1)};
  CHECK(owner.lend(NodeId(2), request, at(0)).amount == Tokens{});
  Handover handover;
  owner.hand_over(handover, at(0));
  const auto next = [&](const Handover* from) {
    return OwnedBuckets(store, OwnerTerm{.begins = 9, .handover = from, .drift = {}}, at(0))
        .level(id, at(0));
  };
  CHECK(next(&handover) == Tokens::whole(-3));
  CHECK(next(nullptr) == Tokens::whole(-10));
}

}  // namespace brigade::node::debt_test
