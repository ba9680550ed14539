#include "node/lease/token_borrower.h"

#include <vector>

#include <doctest/doctest.h>

#include "node/types/injected_bugs.h"

namespace brigade::node::token_borrower_test {

constexpr NodeId kLeader(9);

Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}
Instant at(std::int64_t ms) {
  const TimePoint when{base::milliseconds(ms)};
  return {.slow = when, .fast = when};
}

// A node with nothing, two peers that it knows, and a leader that knows more.
struct Borrower {
  PeerTable peers{{}};
  bucket::HeldLeases held;
  TokenBorrower borrower;
  std::vector<Send> sends;
  bool quiet = false;  // otherwise it has just admitted a request

  explicit Borrower(Bug bug = Bug::kNone) : borrower({.limit = "api", .key = {}}, 100, bug) {
    for (const NodeId peer : {NodeId(2), NodeId(3)}) {
      peers.joined(peer, {});
    }
  }
  void knows(std::uint64_t peer, std::int64_t level, std::int64_t ms = 0) {
    borrower.heard(NodeId(peer), {.level = whole(level), .most = whole(level)},
                   base::Duration::zero(), at(ms).slow);
  }
  // Requests that cost so much wait.
  std::vector<LeaseRequest> lacks(std::int64_t cost, std::int64_t ms, NodeId leader = kLeader) {
    sends.clear();
    borrower.consider({.own = {},
                       .waiting = whole(cost),
                       .first = whole(cost),
                       .unit = whole(1),
                       .leader = leader,
                       .ahead = base::milliseconds(10),
                       .shortage = {.cost = whole(cost),
                                    .rate = Rate::per_second(1000),
                                    .quiet = base::milliseconds(14),
                                    .admitted_at = quiet ? TimePoint::min() : at(ms).slow}},
                      held, peers, at(ms), sends);
    std::vector<LeaseRequest> asked;
    for (const Send& send : sends) {
      asked.push_back(std::get<LeaseRequest>(send.message));
    }
    return asked;
  }
  Tokens left;  // what peers say that they have still
  Tokens answer(NodeId from, const LeaseRequest& request, std::int64_t amount, std::int64_t ms,
                bool dry = false) {
    return borrower.on(from,
                       {.ledger = request.ledger,
                        .number = request.number,
                        .lease = 7 + request.number,
                        .amount = whole(amount),
                        .lasts = bucket::kLeaseLasts,
                        .own = {.level = left, .most = left},
                        .dry = dry},
                       held, peers, at(ms));
  }
};

TEST_CASE("peers that are known to have enough are asked, all at once") {
  Borrower one;
  one.knows(2, 60);
  one.knows(3, 60);
  const auto asked = one.lacks(100, 10);
  REQUIRE(asked.size() >= 2);
  CHECK(one.borrower.asking());
  CHECK(one.answer(NodeId(2), asked[0], 50, 11) == whole(50));
  CHECK(one.borrower.asking());
  CHECK(one.answer(NodeId(3), asked[1], 50, 11) == whole(50));
  CHECK(one.held.available(0) == whole(100));
}

TEST_CASE("the shard's leader is asked when the known peers do not suffice") {
  Borrower one;
  one.knows(2, 10);
  const auto asked = one.lacks(100, 10);
  REQUIRE(asked.size() == 2);
  CHECK(one.sends[1].to == kLeader);
  CHECK(asked[1].waits);
  // Without a leader nobody else can be asked.
  Borrower alone;
  CHECK(alone.lacks(100, 10, NodeId()).empty());
}

TEST_CASE("a quiet node asks all peers, and again only while a part of the rate is newly absent") {
  Borrower one;
  one.quiet = true;
  one.knows(2, 0);  // of peer 3 it knows nothing
  // The replies name no share, as if all of the limit were moving.
  const auto passes = [&](std::int64_t from) {
    int count = 0;
    for (std::int64_t ms = from; ms < from + 50; ++ms) {
      const auto asked = one.lacks(100, ms, NodeId());
      for (std::size_t i = 0; i < asked.size(); ++i) {
        CHECK(asked.size() == 2);
        one.answer(one.sends[i].to, asked[i], 0, ms);
      }
      count += asked.empty() ? 0 : 1;
    }
    CHECK(one.borrower.take_gave_up());
    return count;
  };
  CHECK(passes(10) == 5);
  CHECK(passes(60) == 0);  // the tokens cannot be there yet
  CHECK(passes(110) == 1);
}

TEST_CASE("one answer of each request is accepted, from the one that was asked (L6)") {
  for (const Bug bug : {Bug::kNone, Bug::kAnsweredTwice}) {
    Borrower one(bug);
    one.knows(2, 100);
    const auto asked = one.lacks(50, 1000);
    REQUIRE_FALSE(asked.empty());
    CHECK(one.answer(NodeId(3), asked[0], 50, 1001) == Tokens{});
    CHECK(one.answer(NodeId(2), asked[0], 50, 1001) == whole(50));
    const Tokens again = one.answer(NodeId(2), asked[0], 50, 1001);
    CHECK(again == (bug == Bug::kNone ? Tokens{} : whole(50)));
  }
}

TEST_CASE("a lease is dated from the request, not from the answer (L3)") {
  for (const Bug bug : {Bug::kNone, Bug::kLeaseFromReceipt}) {
    Borrower one(bug);
    one.knows(2, 100);
    const auto asked = one.lacks(50, 1000);
    REQUIRE_FALSE(asked.empty());
    one.answer(NodeId(2), asked[0], 50, 1150);
    one.held.expire(at(1200).fast);
    CHECK(one.held.available(0) == (bug == Bug::kNone ? Tokens{} : whole(50)));
  }
}

TEST_CASE("an answer that comes after the lease's end adds nothing") {
  Borrower one;
  one.knows(2, 100);
  const auto asked = one.lacks(50, 1000);
  REQUIRE_FALSE(asked.empty());
  CHECK(one.answer(NodeId(2), asked[0], 50, 1200) == Tokens{});
}

TEST_CASE("after the leader has said that nobody has tokens nobody is asked for a while") {
  Borrower one;
  const auto asked = one.lacks(50, 1000);
  REQUIRE(asked.size() == 1);
  one.answer(kLeader, asked[0], 0, 1001, true);
  CHECK(one.borrower.take_gave_up());
  CHECK_FALSE(one.borrower.take_gave_up());
  CHECK_FALSE(one.borrower.hopeful(whole(50), {}, at(1002).slow));
  CHECK(one.lacks(50, 1002).empty());
  // Unless it hears that somebody has some.
  one.borrower.on(
      TokensFound{.ledger = {},
                  .peer = {.node = NodeId(2), .state = {.level = whole(50), .most = whole(50)}}},
      at(1003));
  CHECK(one.borrower.hopeful(whole(50), {}, at(1003).slow));
  CHECK(one.lacks(50, 1003).size() == 1);
}

TEST_CASE("who says to have tokens is asked again a few times before requests are refused") {
  Borrower one;
  one.left = whole(100);
  one.knows(2, 100);
  int rounds = 0;
  for (std::int64_t ms = 1000; ms < 1100 && !one.borrower.take_gave_up(); ++ms) {
    const auto asked = one.lacks(50, ms);
    rounds += asked.empty() ? 0 : 1;
    for (std::size_t i = 0; i < asked.size(); ++i) {
      one.answer(one.sends[i].to, asked[i], 0, ms);
    }
  }
  CHECK(rounds >= 3);
  CHECK(rounds <= 6);
}

TEST_CASE("requests do not wait where peers are known to have nothing") {
  Borrower one;
  one.knows(2, 100);
  const auto asked = one.lacks(50, 1000);
  REQUIRE_FALSE(asked.empty());
  for (std::size_t i = 0; i < asked.size(); ++i) {
    one.answer(one.sends[i].to, asked[i], 0, 1001);
  }
  CHECK(one.borrower.take_gave_up());
  CHECK_FALSE(one.borrower.hopeful(whole(50), {}, at(1002).slow));
}

TEST_CASE("a lender that does not answer in time is waited for no longer") {
  Borrower one;
  one.knows(2, 100);
  REQUIRE_FALSE(one.lacks(50, 1000).empty());
  CHECK(one.borrower.next_deadline() == at(1050).slow);
  one.borrower.expire(one.peers, at(1049));
  CHECK(one.borrower.asking());
  one.borrower.expire(one.peers, at(1050));
  CHECK_FALSE(one.borrower.asking());
  CHECK(one.borrower.counts().timed_out >= 1);
}

}  // namespace brigade::node::token_borrower_test
