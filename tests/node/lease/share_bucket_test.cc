#include "node/lease/share_bucket.h"

#include <doctest/doctest.h>

#include "node/types/injected_bugs.h"

namespace brigade::node::share_bucket_test {

constexpr Account kAccount(7);
const LedgerId kApi{.limit = "api", .key = {}};
constexpr Drift kExact{.ppm = 0};

Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}
Instant at(std::int64_t ms) {
  const TimePoint when{base::milliseconds(ms)};
  return {.slow = when, .fast = when};
}
Rights rights(std::int64_t size, std::int64_t granted, std::uint64_t epoch) {
  return {.ledger = kApi,
          .rate = Rate::per_second(size),
          .size = whole(size),
          .granted = whole(granted),
          .epoch = Epoch(epoch)};
}
// 100/s, room for 100, 50 tokens, valid until 3000 ms.
ShareBucket held() {
  ShareBucket own;
  own.open(kAccount, at(0).slow);
  own.renew(at(3000).fast);
  own.adopt(kAccount, rights(100, 50, 10), at(0), kExact);
  own.check_invariants();
  return own;
}

TEST_CASE("granted tokens are added once, however often they are told") {
  ShareBucket own = held();
  CHECK(own.bucket().level() == whole(50));
  own.adopt(kAccount, rights(100, 50, 10), at(0), kExact);
  CHECK(own.bucket().level() == whole(50));
  own.adopt(kAccount, rights(100, 60, 11), at(0), kExact);
  CHECK(own.bucket().level() == whole(60));
}

TEST_CASE("rights of another session or an older epoch are ignored") {
  ShareBucket own = held();
  own.adopt(Account(8), rights(900, 900, 99), at(0), kExact);
  own.adopt(kAccount, rights(900, 900, 9), at(0), kExact);
  CHECK(own.bucket().size() == whole(100));
  CHECK(own.bucket().level() == whole(50));
}

// A part of every bucket is kept from some class; 90 tokens lie in room for 120.
ShareBucket divided() {
  ShareBucket own = held();
  own.divide_evenly(true);
  own.adopt(kAccount, rights(120, 90, 11), at(0), kExact);
  REQUIRE(own.bucket().level() == whole(90));
  return own;
}

TEST_CASE("what is divided evenly hands over the tokens that lie in the room it gives up") {
  ShareBucket own = divided();
  own.adopt(kAccount, rights(40, 90, 12), at(0), kExact);
  CHECK(own.bucket().level() == whole(30));
  REQUIRE(own.shrunk());
  CHECK(own.shrunk()->surplus == whole(60));
  // Room that comes back brings none.
  own.adopt(kAccount, rights(80, 90, 13), at(0), kExact);
  CHECK(own.bucket().level() == whole(30));
  own.adopt(kAccount, rights(0, 90, 14), at(0), kExact);
  CHECK(own.bucket().level() == Tokens{});
  CHECK(own.shrunk()->surplus == whole(30));
  own.check_invariants();
}

TEST_CASE("what may be refunded is divided with the tokens, and stays as far as it has room") {
  ShareBucket own = divided();
  REQUIRE(own.take(whole(60), Tokens{}));
  own.reserve(1, whole(60));
  own.adopt(kAccount, rights(80, 90, 12), at(0), kExact);
  CHECK(own.refundable_at(at(0)) == whole(60));
  CHECK(own.bucket().level() == Tokens{});
  CHECK(own.shrunk()->surplus == whole(30));
  own.adopt(kAccount, rights(40, 90, 13), at(0), kExact);
  CHECK(own.refundable_at(at(0)) == whole(30));
  CHECK(own.shrunk()->surplus == Tokens{});
  own.check_invariants();
}

TEST_CASE("C moves on even where the tokens did not fit") {
  ShareBucket own = held();
  own.adopt(kAccount, rights(100, 200, 11), at(0), kExact);
  CHECK(own.bucket().level() == whole(100));
  CHECK(own.granted_seen() == whole(200));
  CHECK(own.take(whole(100), Tokens{}));
  own.adopt(kAccount, rights(100, 200, 12), at(0), kExact);
  CHECK(own.bucket().level() == Tokens{});
}

TEST_CASE("a shrink cuts the level and reports the cut under its epoch") {
  ShareBucket own = held();
  own.adopt(kAccount, rights(20, 50, 11), at(0), kExact);
  REQUIRE(own.shrunk());
  CHECK(own.shrunk()->epoch == Epoch(11));
  CHECK(own.shrunk()->surplus == whole(30));
  CHECK(own.bucket().level() == whole(20));
  own.adopt(kAccount, rights(40, 50, 12), at(0), kExact);
  CHECK_FALSE(own.shrunk());
}

TEST_CASE("a shrink cuts what may be refunded before it cuts the level") {
  ShareBucket own = held();
  REQUIRE(own.take(whole(30), Tokens{}));
  own.reserve(1, whole(30));
  own.adopt(kAccount, rights(40, 50, 11), at(0), kExact);
  CHECK(own.bucket().level() == whole(20));
  CHECK(own.shrunk()->surplus == Tokens{});
  CHECK(own.refundable_at(at(0)) == whole(20));
  CHECK(own.settle(1, Tokens{})->refunded == whole(20));
  own.check_invariants();
}

TEST_CASE("what is minted beside a lease eats into what may be refunded, also when it is over") {
  ShareBucket own = held();  // 50 of 100
  REQUIRE(own.take(whole(50), Tokens{}));
  own.reserve(1, whole(50));
  own.adopt(kAccount, rights(100, 100, 11), at(0), kExact);
  REQUIRE(own.lend({.holder = NodeId(2), .request = 1, .amount = whole(50), .lasts = {}}, at(0)));
  own.mint(at(300));  // 30 tokens' worth of time, and room for 50
  CHECK(own.given().empty());
  CHECK(own.bucket().level() == whole(30));
  CHECK(own.settle(1, Tokens{})->refunded == whole(20));
}

TEST_CASE("nothing is valid from valid_until of the fast line on") {
  const ShareBucket own = held();
  CHECK(own.valid(at(2999)));
  CHECK_FALSE(own.valid(at(3000)));
  CHECK_FALSE(own.valid({.slow = at(2000).slow, .fast = at(3000).fast}));
}

TEST_CASE("a lapsed session leaves nothing, and a dead account's tokens stay gone") {
  ShareBucket own = held();
  REQUIRE(own.take(whole(10), Tokens{}));
  own.lapse();
  own.check_invariants();
  CHECK(own.level_at(at(1000)) == Tokens{});
  own.undo(kAccount, whole(10));
  CHECK(own.bucket().level() == Tokens{});
  own.open(Account(9), at(10).slow);
  own.undo(kAccount, whole(10));
  CHECK(own.bucket().level() == Tokens{});
}

TEST_CASE("minting follows the slow line, whatever may be refunded") {
  ShareBucket own = held();
  REQUIRE(own.take(whole(30), Tokens{}));
  own.reserve(1, whole(30));
  own.mint({.slow = at(100).slow, .fast = at(200).fast});
  CHECK(own.bucket().level() == whole(30));
  own.mint(at(2000));
  CHECK(own.bucket().level() == whole(100));
}

// ---- leases: each rule of protocol 5.2, and what happens without it ----

constexpr NodeId kHolder(2);

// 100/s, room for 100, 50 tokens, valid until 3000 ms; clocks may be wrong by a tenth.
struct Giver {
  ShareBucket own;
  explicit Giver(Bug bug = Bug::kNone) : own(100, Drift{.ppm = 100'000}, bug) {
    own.open(kAccount, at(0).slow);
    own.renew(at(3000).fast);
    own.adopt(kAccount, rights(100, 50, 10), at(0), kExact);
  }
  const bucket::GivenLeases::Lease* lend(std::int64_t amount, Instant now,
                                         std::uint64_t request = 1) {
    own.mint(now);
    return own.lend({.holder = kHolder,
                     .request = request,
                     .amount = whole(amount),
                     .lasts = base::milliseconds(200)},
                    now);
  }
  Tokens level(std::int64_t ms) {
    own.mint(at(ms));
    return own.bucket().level();
  }
};

TEST_CASE("what is lent is gone before anybody is told (L1)") {
  Giver giver;
  REQUIRE(giver.lend(40, at(0)));
  CHECK(giver.level(0) == whole(10));
  CHECK_FALSE(giver.lend(11, at(0), 2));
  CHECK(giver.own.totals().lent == whole(40));
  Giver injected(Bug::kLeaseNotDeducted);
  REQUIRE(injected.lend(40, at(0)));
  CHECK(injected.level(0) == whole(50));
}

TEST_CASE("a lease takes room until it is reported or over (L2)") {
  Giver giver;
  const auto* lease = giver.lend(40, at(0));
  REQUIRE(lease);
  // Time for 90 tokens, of which 60 have room. A tenth more than 200 ms, twice, is 245 ms.
  giver.own.adopt(kAccount, rights(100, 140, 11), at(100), kExact);
  CHECK(giver.level(100) == whole(60));
  giver.own.hear(kHolder, {{.lease = lease->number, .spent = whole(15), .returned = whole(5)}},
                 at(100));
  CHECK(giver.level(100) == whole(65));
  CHECK(giver.own.given().out() == whole(20));
  Giver injected(Bug::kLeaseNotCounted);
  REQUIRE(injected.lend(40, at(0)));
  injected.own.adopt(kAccount, rights(100, 140, 11), at(100), kExact);
  CHECK(injected.level(100) == whole(100));
}

TEST_CASE("a lease is over when the holder's time is over by any honest clock (L4)") {
  Giver giver;
  REQUIRE(giver.lend(40, at(0)));
  giver.own.mint(at(244));
  CHECK(giver.own.given().out() == whole(40));
  giver.own.mint(at(245));
  CHECK(giver.own.given().empty());
  Giver injected(Bug::kLeaseWithoutDrift);
  REQUIRE(injected.lend(40, at(0)));
  injected.own.mint(at(200));
  CHECK(injected.own.given().empty());
}

TEST_CASE("no lease outlives the session that it was given under (L5)") {
  Giver giver;
  CHECK(giver.lend(1, at(2755)));
  CHECK_FALSE(giver.lend(1, at(2756), 2));
  Giver injected(Bug::kLeaseOutlivesSession);
  CHECK(injected.lend(1, at(2999)));
}

TEST_CASE("an expired lease gives back room, never tokens (L10)") {
  const auto after = [](Bug bug) {
    Giver giver(bug);
    REQUIRE(giver.lend(50, at(0)));
    // It shrinks to no rate, so that nothing is minted.
    giver.own.adopt(kAccount, {.ledger = kApi, .size = whole(100), .epoch = Epoch(11)}, at(0),
                    kExact);
    return giver.level(300);
  };
  CHECK(after(Bug::kNone) == Tokens{});
  CHECK(after(Bug::kExpiredGivesTokens) == whole(50));
}

TEST_CASE("a bucket shrinks to no less than its leases take, and says so (L11)") {
  const auto kept = [](Bug bug) {
    Giver giver(bug);
    REQUIRE(giver.lend(40, at(0)));
    giver.own.adopt(kAccount, rights(20, 50, 11), at(0), kExact);
    REQUIRE(giver.own.shrunk());
    CHECK(giver.own.shrunk()->surplus == whole(10));
    return giver.own.shrunk()->size;
  };
  CHECK(kept(Bug::kNone) == whole(40));
  CHECK(kept(Bug::kShrunkBelowLeases) == whole(20));
}

TEST_CASE("where a part is kept from some class a bucket shrinks when its leases are over (L19)") {
  Giver injected(Bug::kDividedAroundLeases);
  injected.own.divide_evenly(true);
  REQUIRE(injected.lend(40, at(0)));
  injected.own.adopt(kAccount, rights(50, 50, 11), at(0), kExact);
  // Half is kept from a class that has 40 of the 50 already.
  CHECK(injected.own.shrunk()->size == whole(50));
  Giver giver;
  giver.own.divide_evenly(true);
  REQUIRE(giver.lend(40, at(0)));
  giver.own.adopt(kAccount, rights(20, 50, 11), at(0), kExact);
  CHECK_FALSE(giver.own.shrunk());
  CHECK(giver.own.epoch() == Epoch(10));
  CHECK_FALSE(giver.lend(1, at(1), 2));  // it would never end
  CHECK(giver.own.shrink_due() == nullptr);
  giver.own.mint(at(245));
  REQUIRE(giver.own.shrink_due() != nullptr);
  giver.own.adopt(kAccount, Rights(*giver.own.shrink_due()), at(245), kExact);
  CHECK(giver.own.shrink_due() == nullptr);
  REQUIRE(giver.own.shrunk());
  CHECK(giver.own.shrunk()->size == whole(20));
  CHECK(giver.lend(1, at(245), 2));
}

TEST_CASE("a session that is over has no leases") {
  Giver giver;
  REQUIRE(giver.lend(40, at(0)));
  giver.own.lapse();
  giver.own.check_invariants();
  CHECK(giver.own.given().empty());
}

}  // namespace brigade::node::share_bucket_test
