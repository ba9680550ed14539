// The typed messages of two nodes, over real loopback sockets.
#include "app/cluster/peers.h"

#include <doctest/doctest.h>

#include "node/types/replica_id.h"
#include "tests/e2e/io_loop.h"

namespace brigade::peers_test {
namespace {

// Counts the Raft messages that arrive.
struct Member final : app::PeerInbox {
  Member(asio::io_context& io, std::uint64_t number) : id(number) {
    auto sockets = net::bind_peer_sockets(io, {"127.0.0.1", 0});
    REQUIRE(sockets);
    address = sockets->bound.text();
    const net::Handshake self{.cluster = base::ClusterId{1, 2},
                              .node = id,
                              .boot = {number, 1},
                              .name = "n" + std::to_string(number),
                              .advertised = address};
    peers.emplace(io, std::move(*sockets), net::MeshOptions{.self = self, .limits = {}}, *this);
  }

  void send(const Member& to, raft::Body body) {
    peers->send(node::RaftSend{.to = to.id,
                               .shard = base::ShardId(0),
                               .message = {.from = node::replica_id(id, 1),
                                           .to = node::replica_id(to.id, 1),
                                           .term = raft::Term(1),
                                           .body = std::move(body)}});
  }

  void received(base::ShardId /*shard*/, const raft::Message& message) override {
    ++(std::holds_alternative<raft::Append>(message.body) ? appends : others);
  }
  void received(base::NodeId /*from*/, const node::PeerMessage& /*message*/) override {}
  void received(const gossip::BootstrapMessage& /*message*/) override {}
  void received(gossip::DatagramReceived /*datagram*/) override {}
  void reached(base::NodeId /*peer*/) override {}
  void requested(gossip::StreamRequested /*request*/, net::Answer /*answer*/) override {}
  void duplicate_id(const std::string& /*problem*/, net::DuplicateEvidence /*evidence*/) override {}
  std::optional<gossip::InitialCluster> initial_cluster() override { return std::nullopt; }

  base::NodeId id;
  std::string address;
  std::optional<app::Peers> peers;
  int appends = 0;
  int others = 0;
};

// Sends 6 MB of appends and then `body`, round after round. Returns whether `body` ever arrives
// before half of them. A lane is opened when it is first needed, so the first rounds may lack it.
bool overtakes_appends(const raft::Body& body, int rounds) {
  constexpr int kAppends = 200;
  asio::io_context io;
  Member from(io, 1);
  Member to(io, 2);
  from.peers->know(to.id, to.address, {});
  to.peers->know(from.id, from.address, {});
  raft::Append append;
  raft::Entry& entry = append.entries.emplace_back();
  entry.id.term = raft::Term(1);
  entry.id.index = raft::Index(1);
  entry.data = base::Bytes(std::string(30'000, 'x'));
  for (int round = 0; round < rounds; ++round) {
    to.appends = to.others = 0;
    for (int i = 0; i < kAppends; ++i) {
      from.send(to, append);
    }
    from.send(to, body);
    REQUIRE(run_until(io, [&] { return to.others == 1; }));
    const int earlier = to.appends;
    REQUIRE(run_until(io, [&] { return to.appends == kAppends; }));
    if (earlier < kAppends / 2) {
      return true;
    }
  }
  return false;
}

}  // namespace

TEST_SUITE("e2e/peers") {
  TEST_CASE("heartbeats and votes do not wait behind the entries of requests") {
    for (const raft::Body& body : std::vector<raft::Body>{raft::Heartbeat{}, raft::HeartbeatReply{},
                                                          raft::VoteRequest{}, raft::VoteReply{}}) {
      CAPTURE(body.index());
      CHECK(overtakes_appends(body, 50));
    }
  }

  TEST_CASE("other messages stay in order") {
    CHECK_FALSE(overtakes_appends(raft::AppendReply{}, 5));
  }
}

}  // namespace brigade::peers_test
