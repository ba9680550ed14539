#include "node/owner/key_lender.h"

#include <doctest/doctest.h>

namespace brigade::node::key_lender_test {

constexpr KeyHash kKey{1, 7};
constexpr NodeId kNode(2);
constexpr NodeId kOther(3);
constexpr TimePoint kStart{base::seconds(100)};
constexpr Duration kLasts = base::milliseconds(200);

Tokens whole(std::int64_t tokens) {
  return Tokens::whole(tokens);
}

// A leader's side of one key: 100 tokens, 100 a second.
struct Leader {
  explicit Leader(Bug bug = Bug::kNone) : lender(42, Drift{}, bug) {}

  bucket::KeyBuckets keys{
      {.rate = base::Rate::per_second(100), .size = whole(100)}, bucket::Spent{}, kStart};
  KeyLender lender;
  TimePoint now = kStart;
  KeyLender::Offer offer{.reserve = {}, .lasts = kLasts};

  LeaseReply ask(std::int64_t want, std::uint64_t number, NodeId from = kNode,
                 std::int64_t least = 1) {
    const LeaseRequest request{
        .ledger = {.limit = "users", .key = kKey},
        .number = number,
        .wants = {.want = whole(want), .least = whole(least), .unit = whole(1)}};
    const LeaseReply reply = lender.lend(from, request, offer, keys, now);
    lender.check_invariants();
    return reply;
  }
  void report(const LeaseReply& reply, std::int64_t spent, std::int64_t returned,
              NodeId from = kNode) {
    lender.hear(from, kKey,
                {{.lease = reply.lease, .spent = whole(spent), .returned = whole(returned)}}, keys,
                now);
    lender.check_invariants();
  }
  [[nodiscard]] Tokens level() {
    lender.touch(&keys, kKey, now);
    return keys.level(kKey, now);
  }
};

TEST_CASE("what is lent leaves the key's bucket, and is not minted again while it is out") {
  Leader leader;
  const LeaseReply reply = leader.ask(40, 1);
  CHECK(reply.amount == whole(40));
  CHECK(reply.lasts == kLasts);
  CHECK(leader.level() == whole(60));
  leader.now += base::milliseconds(100);
  CHECK(leader.level() == whole(60));
  CHECK(leader.lender.out(kKey) == whole(40));
}

TEST_CASE("a request that comes twice has one lease") {
  Leader leader;
  const LeaseReply first = leader.ask(10, 1);
  leader.offer.lasts = kLasts * 2;  // its holder must not hear of more time than it was given
  const LeaseReply again = leader.ask(10, 1);
  CHECK(again.lease == first.lease);
  CHECK(again.lasts == kLasts);
  CHECK(leader.level() == whole(90));
  CHECK(leader.ask(10, 2).lease != first.lease);
}

TEST_CASE("spent leases make room, returned ones bring their tokens, once") {
  Leader leader;
  const LeaseReply reply = leader.ask(40, 1);
  leader.report(reply, 10, 0);
  CHECK(leader.lender.out(kKey) == whole(30));
  leader.report(reply, 10, 30, kOther);  // it is not its lease
  CHECK(leader.lender.out(kKey) == whole(30));
  leader.report(reply, 10, 30);
  leader.report(reply, 10, 30);
  CHECK(leader.lender.empty());
  CHECK(leader.level() == whole(90));
}

TEST_CASE("a part of the level stays for others, and the reserve") {
  Leader leader;
  CHECK(leader.ask(90, 1).amount == whole(50));
  CHECK(leader.ask(90, 2, kOther).amount == Tokens{});  // half of the size is out
  Leader reserved;
  reserved.offer.reserve = whole(80);
  CHECK(reserved.ask(90, 1).amount == whole(20));
}

TEST_CASE("too little for one request is not lent") {
  Leader leader;
  CHECK(leader.ask(60, 1, kNode, 60).amount == Tokens{});
  CHECK(leader.level() == whole(100));
}

TEST_CASE("a key for which its limit has no room is not lent, and nothing waits for its leases") {
  Leader leader;
  leader.keys.allow(0);
  CHECK(leader.ask(10, 1).amount == Tokens{});
  CHECK(leader.lender.empty());
}

TEST_CASE("a lease ends when its holder's time is over for certain, and its tokens are gone") {
  Leader leader;
  leader.ask(40, 1);
  leader.now += kLasts;
  CHECK(leader.lender.ended(leader.now).empty());
  CHECK(leader.level() == whole(60));
  leader.now += base::milliseconds(1);
  REQUIRE(leader.lender.ended(leader.now).size() == 1);
  CHECK(leader.level() == whole(60));  // from now on it fills up again
  CHECK(leader.lender.empty());
  leader.now += base::milliseconds(100);
  CHECK(leader.level() == whole(70));
}

TEST_CASE("the leases of a key whose limit is gone end without a bucket") {
  Leader leader;
  leader.ask(40, 1);
  leader.lender.touch(nullptr, kKey, leader.now);
  CHECK_FALSE(leader.lender.empty());
  leader.lender.touch(nullptr, kKey, leader.now + 2 * kLasts);
  CHECK(leader.lender.empty());
}

TEST_CASE("a key that is stopped lends nothing until then") {
  Leader leader;
  leader.lender.stop(kKey, leader.now + base::milliseconds(50));
  CHECK(leader.ask(10, 1).amount == Tokens{});
  leader.now += base::milliseconds(50);
  CHECK(leader.ask(10, 2).amount == whole(10));
  leader.lender.stop_all(leader.now + base::milliseconds(50));
  CHECK(leader.ask(10, 3).amount == Tokens{});
  leader.offer.lasts = Duration::zero();
  leader.now += base::milliseconds(50);
  CHECK(leader.ask(10, 4).amount == Tokens{});
}

TEST_CASE("a size that was lowered stays beside what is out") {
  Leader leader;
  leader.ask(40, 1);
  leader.keys.change({.rate = base::Rate::per_second(100), .size = whole(50)}, leader.now);
  CHECK(leader.level() <= whole(10));
}

}  // namespace brigade::node::key_lender_test
