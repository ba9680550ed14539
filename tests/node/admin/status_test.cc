// What a node says: whether it is ready, by which a balancer sends it requests, and who votes
// where.
#include <algorithm>

#include <doctest/doctest.h>

#include "node/node.h"
#include "wire/store_codec.h"

namespace brigade::node::status_test {

constexpr Boot kBoot{7, 7};

struct Member {
  Member() : node({.id = NodeId(1), .boot = kBoot, .shards = 3}, codec, base::Prng(1), at()) {}

  [[nodiscard]] Instant at() const { return {.slow = time, .fast = time}; }
  void pass(base::Duration duration) { time += duration; }
  // The leader of this shard, some other node, answers.
  void answered(std::uint32_t shard) {
    node.received(NodeId(2), RenewReply{.shard = ShardId(shard), .boot = kBoot}, at());
  }
  [[nodiscard]] std::string reason() const { return node.not_ready_because(at()); }

  wire::StoreCodec codec;
  TimePoint time{base::seconds(1000)};
  Node node;
};

TEST_CASE("a node is ready once every shard's leader has answered it") {
  Member member;
  member.answered(0);
  member.answered(2);
  CHECK(member.reason() == "shard 1 has no leader that answers");
  member.pass(base::seconds(5));  // not all within one moment
  member.answered(1);
  CHECK(member.node.ready(member.at()));
}

TEST_CASE("one lost shard takes no node away, to reach no leader at all does") {
  Member member;
  for (std::uint32_t shard = 0; shard < 3; ++shard) {
    member.answered(shard);
  }
  for (int i = 0; i < 60; ++i) {
    member.pass(base::seconds(1));
    member.answered(1);
    member.answered(2);
    CHECK(member.node.ready(member.at()));
  }
  member.pass(base::seconds(4));
  CHECK_FALSE(member.node.ready(member.at()));
  CHECK(member.reason() == "no shard has a leader that answers");
  member.answered(0);
  CHECK(member.node.ready(member.at()));
}

TEST_CASE("a node is not ready while most shards have no leader, but an election is no reason") {
  Member member;
  for (std::uint32_t shard = 0; shard < 3; ++shard) {
    member.answered(shard);
  }
  member.pass(base::seconds(4));
  member.answered(1);
  CHECK(member.node.ready(member.at()));
  member.pass(base::seconds(2));
  member.answered(1);
  CHECK(member.reason() == "2 of 3 shards have no leader that answers");
  member.answered(2);
  CHECK(member.node.ready(member.at()));
}

TEST_CASE("a dead voter whose name another member has now is told from it") {
  Member member;
  const auto see = [&](std::uint64_t id, const char* name, const char* state, bool live) {
    MemberInfo peer{.id = NodeId(id), .name = name, .state = state, .live = live};
    member.node.seen(peer, member.at());
  };
  see(2, "n2", "alive", true);
  see(3, "n3", "dead", false);
  see(4, "n4", "dead", false);
  see(5, "n4", "alive", true);
  member.node.admin(GetStatus{}, 1, member.at());
  Actions out;
  member.node.settle(member.at(), out);
  const ReplicaReport led{
      .shard = ShardId(0), .term = 5, .leads = true, .voters = {NodeId(2), NodeId(3), NodeId(4)}};
  const ReplicaReport behind{.shard = ShardId(0), .term = 4, .voters = {NodeId(5)}};
  for (const Send& send : std::exchange(out.sends, {})) {
    if (const auto* ask = std::get_if<SurveyRequest>(&send.message)) {
      const ReplicaReport& report = send.to == NodeId(2) ? led : behind;
      member.node.received(send.to, SurveyReply{.ticket = ask->ticket, .replicas = {report}},
                           member.at());
    }
  }
  member.node.settle(member.at(), out);
  REQUIRE(out.admin.size() == 1);
  const auto& status = std::get<StatusView>(out.admin[0].reply);
  CHECK(status.shards[0].voters == std::vector<std::string>{"n2", "n3", "n4 (dead 000000000004)"});
  REQUIRE(status.members.size() == 5);
  for (const MemberView& one : status.members) {
    const bool votes =
        one.info.id == NodeId(2) || one.info.id == NodeId(3) || one.info.id == NodeId(4);
    CHECK(one.votes == (votes ? 1 : 0));
  }
}

TEST_CASE("every member knows the latest changes, also of those that happened while it was away") {
  Member member;
  member.node.seen({.id = NodeId(2), .name = "n2", .state = "alive", .live = true}, member.at());
  const auto change = [](std::int64_t at_ms) { return ChangeEvent{.at_ms = at_ms, .limit = "a"}; };
  member.node.changed({change(7)});
  Actions out;
  member.node.settle(member.at(), out);
  const auto told = std::count_if(out.sends.begin(), out.sends.end(), [&](const Send& send) {
    const auto* news = std::get_if<SurveyReply>(&send.message);
    return send.to == NodeId(2) && news != nullptr && news->changes == std::vector{change(7)};
  });
  CHECK(told == 1);
  std::vector<ChangeEvent> theirs;
  for (std::int64_t i = 1; i <= 60; ++i) {
    theirs.push_back(change(i));
  }
  member.node.received(NodeId(2), SurveyReply{.changes = theirs}, member.at());
  member.node.admin(GetStatus{}, 1, member.at());
  member.pass(base::seconds(1));
  out.clear();
  member.node.settle(member.at(), out);
  REQUIRE(out.admin.size() == 1);
  const auto& changes = std::get<StatusView>(out.admin[0].reply).changes;
  REQUIRE(changes.size() == 50);
  CHECK(changes.front() == change(11));
  CHECK(changes.back() == change(60));
}

}  // namespace brigade::node::status_test
