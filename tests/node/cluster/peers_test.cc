// What a node believes of its peers: lenders in the peer table, leaders in the directory.
#include <doctest/doctest.h>

#include "node/cluster/leader_cache.h"
#include "node/lease/peer_table.h"

namespace brigade::node::peers_test {

base::TimePoint at(std::int64_t ms) {
  return base::TimePoint(base::milliseconds(ms));
}

TEST_CASE("a peer that is there may lend, until it fails five times in a row") {
  PeerTable book({.region = "eu", .zone = "a"});
  CHECK_FALSE(book.candidate(NodeId(1), at(0)));
  CHECK_FALSE(book.admit(NodeId(1), at(0)));
  book.joined(NodeId(1), {.region = "us", .zone = "a"});
  book.pressed(NodeId(1), true);
  const auto one = book.candidate(NodeId(1), at(0));
  REQUIRE(one);
  CHECK_FALSE(one->same_region);
  CHECK(one->overloaded);
  for (int i = 0; i < 5; ++i) {
    CHECK(book.admit(NodeId(1), at(i)));
    book.failed(NodeId(1), at(i));
  }
  CHECK_FALSE(book.candidate(NodeId(1), at(6)));
  book.left(NodeId(1));
  CHECK(book.empty());
}

TEST_CASE("a breaker is reported once it has opened, also while its peer is away") {
  using State = base::Breaker::State;
  PeerTable book({}, {.failures = 2, .open = base::seconds(1)});
  const NodeId peer(1);
  const auto report = [&](std::int64_t ms) { return book.breakers(at(ms)).at(0); };
  book.joined(peer, {});
  book.joined(NodeId(2), {});
  book.failed(peer, at(0));
  CHECK(book.breakers(at(0)).empty());
  book.failed(peer, at(0));
  CHECK(book.breakers(at(0)).size() == 1);
  CHECK(report(400).state == State::kOpen);
  CHECK(report(400).open_for == base::milliseconds(600));
  CHECK(report(1000).state == State::kHalfOpen);

  REQUIRE(book.admit(peer, at(1000)));
  book.failed(peer, at(1050));
  CHECK(report(1050).opened == 1);  // a failed probe is no new opening
  REQUIRE(book.admit(peer, at(3050)));
  book.answered(peer, base::milliseconds(1), at(3051));
  CHECK(report(3051).state == State::kClosed);

  book.failed(peer, at(4000));
  book.failed(peer, at(4000));
  book.left(peer);
  CHECK(report(99'000).state == State::kOpen);
  CHECK(report(99'000).open_for == base::Duration::zero());
  book.joined(peer, {});
  CHECK(report(99'000).state == State::kClosed);
  CHECK(report(99'000).opened == 2);
  book.forget(peer);
  CHECK(book.breakers(at(99'000)).empty());
}

TEST_CASE("what changed hands is summed up by peer") {
  PeerTable book({});
  book.joined(NodeId(1), {});
  book.lent(NodeId(1), Tokens::whole(5));
  book.lent(NodeId(1), Tokens::whole(2));
  book.borrowed(NodeId(1), Tokens::whole(3));
  book.lent(NodeId(2), Tokens::whole(9));  // a stranger
  CHECK(book.traded(NodeId(1)).lent == Tokens::whole(7));
  CHECK(book.traded(NodeId(1)).borrowed == Tokens::whole(3));
  CHECK(book.traded(NodeId(2)).lent == Tokens{});
}

TEST_CASE("round trips are believed within bounds") {
  PeerTable book({});
  CHECK(book.rtt_p99() == std::chrono::microseconds(200));
  book.joined(NodeId(1), {});
  for (int i = 0; i < 100; ++i) {
    book.answered(NodeId(1), base::seconds(20), at(i));
  }
  CHECK(book.rtt_p99() <= base::milliseconds(500));
}

TEST_CASE("the directory believes the leader of the newest term and doubts on request") {
  LeaderCache directory(2);
  CHECK_FALSE(directory.leader(ShardId(0)));
  CHECK(directory.heard(ShardId(0), NodeId(1), 5));
  CHECK_FALSE(directory.heard(ShardId(0), NodeId(2), 4));  // old news
  CHECK_FALSE(directory.heard(ShardId(0), NodeId(1), 5));  // no news
  CHECK(directory.leader(ShardId(0)) == NodeId(1));
  directory.doubt(ShardId(0), NodeId(2));  // not whom we believe in
  CHECK(directory.leader(ShardId(0)) == NodeId(1));
  directory.doubt(ShardId(0), NodeId(1));
  CHECK_FALSE(directory.leader(ShardId(0)));
  directory.heard(ShardId(0), NodeId(1), 5);
  CHECK(directory.leader(ShardId(0)) == NodeId(1));
  directory.left(NodeId(1));
  CHECK_FALSE(directory.leader(ShardId(0)));
}

TEST_CASE("a shard that does not exist changes nothing") {
  LeaderCache directory(2);
  CHECK_FALSE(directory.heard(ShardId(2), NodeId(1), 5));
  directory.doubt(ShardId(9), NodeId(1));
  CHECK_FALSE(directory.leader(ShardId(9)));
}

TEST_CASE("who is not the leader is doubted, and whom it names is asked next") {
  LeaderCache directory(2);
  directory.heard(ShardId(1), NodeId(1), 4);
  CHECK_FALSE(directory.redirected(ShardId(1), NodeId(1), NodeId(1)));
  CHECK(directory.leader(ShardId(1)) == NodeId());
  CHECK_FALSE(directory.redirected(ShardId(1), NodeId(1), NodeId()));
  CHECK(directory.redirected(ShardId(1), NodeId(1), NodeId(2)));
  CHECK(directory.leader(ShardId(1)) == NodeId(2));
  CHECK_FALSE(directory.redirected(ShardId(7), NodeId(1), NodeId(2)));  // no such shard
}

TEST_CASE("a leader that is heard of again after a redirect is no news") {
  LeaderCache directory(1);
  CHECK(directory.heard(ShardId(0), NodeId(1), 4));
  CHECK(directory.redirected(ShardId(0), NodeId(1), NodeId(2)));
  CHECK_FALSE(directory.heard(ShardId(0), NodeId(1), 4));
  CHECK(directory.leader(ShardId(0)) == NodeId(1));
  CHECK(directory.redirected(ShardId(0), NodeId(1), NodeId(2)));
  CHECK(directory.heard(ShardId(0), NodeId(2), 5));
}

}  // namespace brigade::node::peers_test
