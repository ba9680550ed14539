// stolen-key KEYS PEER_ADDRESS, for test_guest_keys.py: sends every kind of message to a cluster of
// one shard, and prints what it was told. With a guest key it tries three identities. With the
// cluster key it only administers, which shows that its commands would work.
#include <chrono>
#include <cstdio>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "app/cluster/peers.h"
#include "host/entropy.h"
#include "node/types/key_space.h"
#include "node/types/replica_id.h"
#include "secure/secret_file.h"
#include "tests/wire/samples.h"
#include "wire/gossip_codec.h"
#include "wire/publish_codec.h"

namespace brigade {
namespace {

using base::NodeId;
using base::Tokens;
using gossip::Founder;

constexpr gossip::Incarnation kFirst = gossip::Incarnation::of_start(1);
constexpr gossip::Incarnation kLater = gossip::Incarnation::of_start(9);
constexpr int kSamples = 20;  // of each kind

base::Bytes meta_of(bool guest) {
  return wire::encode(node::MemberMeta{.cluster_version = node::kNewestVersion, .guest = guest})
      .value();
}

class Thief final : public app::PeerInbox {
 public:
  Thief(const secure::KeyRing& keys, NodeId id, bool guest) : guest_(guest) {
    auto sockets = net::bind_peer_sockets(io_, {"127.0.0.1", 0}).value();
    self_ = {.id = id, .name = "thief", .address = sockets.bound.text()};
    const net::Handshake hello{.node = id,
                               .boot = {1, 1},
                               .name = self_.name,
                               .advertised = self_.address,
                               .guest = guest};
    peers_.emplace(io_, std::move(sockets),
                   net::MeshOptions{.self = hello,
                                    .seed = host::draw_seed(),
                                    .keys = std::make_shared<net::PeerKeys>(keys)},
                   *this);
  }

  std::optional<gossip::InitialCluster> ask_for_cluster(const std::string& address) {
    std::optional<base::Result<gossip::InitialCluster>> told;
    peers_->ask_initial_cluster(address, [&](auto answer) { told.emplace(std::move(answer)); });
    while (!told) {
      io_.run_one();
    }
    return *told ? std::optional(**told) : std::nullopt;
  }

  // Returns whether all founders have let it in within so many tenths of a second.
  bool join(const gossip::InitialCluster& cluster, int tenths) {
    cluster_ = cluster;
    peers_->join(cluster.cluster);
    const auto is_in = [&](const Founder& host) { return peers_->is_connected(host.id); };
    for (; tenths > 0 && !std::ranges::all_of(cluster.founders, is_in); --tenths) {
      for (const Founder& host : cluster.founders) {
        peers_->know(host.id, host.address, {});
        gossip(host, self_.id,
               {gossip::Alive{self_.id, self_.name, self_.address, meta_of(guest_), kFirst}});
      }
      wait(100);
    }
    return tenths > 0;
  }

  // A leader ignores these requests until it can answer them, so they are repeated for so many
  // tenths of a second.
  void read(int tenths) {
    for (; tenths > 0 && told_.size() < 3; --tenths) {
      send(node::BackupRequest{.ticket = 1});
      send(node::UsageRequest{.ticket = 2, .limit = "calls", .most = 100});
      send(node::SurveyRequest{.ticket = 3, .keys = true});
      wait(100);
    }
  }

  void administer() {
    const node::KeySpace keys("calls", {.value = cluster_.cluster.low, .one_owner = true});
    const node::LedgerId eve{.limit = "calls", .key = keys.hash("eve")};
    const node::TopUp credit{.key = eve, .order = {.id = 1, .amount = Tokens::whole(1'000'000)}};
    const node::KeyChange plan{.act = node::KeyChange::Act::kOverride,
                               .id = eve,
                               .key = "eve",
                               .rule = {.terms = bucket::KeyTerms{.exempt = true}}};
    const node::KeyChange reset{.act = node::KeyChange::Act::kReset,
                                .id = {.limit = "calls", .key = keys.hash("ann")},
                                .key = "ann",
                                .request = {1, 1}};
    node::KeyChange clients_reset = reset;
    clients_reset.by_client = true;
    bucket::LimitSpec limit{.name = "stolen"};
    limit.burst = Tokens::whole(5);
    limit.set_rate({.amount = limit.burst, .period = base::seconds(1)});
    send(node::SurveyReply{.changes = {{.at_ms = 1, .who = "thief", .limit = "calls"}}});
    node::Ticket ticket = 10;
    for (const node::Configure& change :
         {node::Configure{.top_up = credit}, node::Configure{.limits = {limit}},
          node::Configure{.dropped = {"site"}}, node::Configure{.keys = {reset}},
          node::Configure{.keys = {clients_reset}}, node::Configure{.keys = {plan}},
          node::Configure{.dropped = {"site"}, .keys = {clients_reset}}}) {
      send(node::ProposeRequest{.ticket = ++ticket, .command = change});
    }
    wait(500);
  }

  void send_every_message() {
    for (std::size_t kind = 0; kind < kSamples * std::variant_size_v<node::PeerMessage>; ++kind) {
      auto message = sampler_.make_alternative<node::PeerMessage>(kind / kSamples);
      std::visit(
          [](auto& one) {
            if constexpr (requires { one.shard; }) {
              one.shard = {};
            }
          },
          message);
      send(message);
    }
    for (const Founder& host : cluster_.founders) {
      send(node::ProposeRequest{.ticket = 100, .command = node::RemoveNode{.node = host.id}});
      for (std::size_t kind = 0; kind < std::variant_size_v<raft::Body>; ++kind) {
        peers_->send(
            node::RaftSend{.to = host.id,
                           .shard = {},
                           .message = {.from = node::replica_id(self_.id, 0),
                                       .to = node::replica_id(host.id, 0),
                                       .term = raft::Term(1'000'000),
                                       .body = sampler_.make_alternative<raft::Body>(kind)}});
      }
      using Body = decltype(gossip::BootstrapMessage::body);
      for (std::size_t kind = 0; kind < std::variant_size_v<Body>; ++kind) {
        peers_->send(host.address,
                     {self_, cluster_.cluster_name, sampler_.make_alternative<Body>(kind)},
                     [](const auto&) {});
      }
    }
    wait(500);
  }

  // To each storage node about each, in its own name and in that of the one concerned.
  void slander() {
    const base::Bytes leads = wire::encode(node::NodeDigest{
        .draining = true, .leaving = true, .leads = {{.shard = {}, .term = 1'000'000}}});
    for (const Founder& to : cluster_.founders) {
      for (const Founder& host : cluster_.founders) {
        const NodeId fake(host.id.value() + 1);
        const std::vector<gossip::Alive> records{
            {host.id, host.name, self_.address, meta_of(false), kLater},
            {host.id, host.name, self_.address, meta_of(true), kLater},
            {fake, "voter", self_.address, meta_of(false), kFirst},
            {self_.id, host.name, self_.address, meta_of(true), kLater},
            {self_.id, self_.name, host.address, meta_of(true), kLater}};
        for (const NodeId from : {self_.id, host.id}) {
          for (const gossip::Alive& one : records) {
            gossip(to, from, {one});
            const gossip::SyncRequest push{
                1, {{one.id, one.name, one.address, one.meta, one.incarnation}}};
            peers_->ask({to.address, {}, {cluster_.cluster, cluster_.cluster_name, self_.id, push}},
                        base::seconds(1), [](const auto&) {});
          }
          gossip(to, from,
                 {gossip::Suspect{host.id, kLater, from}, gossip::Dead{host.id, kLater, from},
                  gossip::Left{host.id, kLater}},
                 {{host.id, kFirst, 1'000'000, leads}, {self_.id, kFirst, 1, leads}});
          wait(50);
        }
      }
    }
  }

 private:
  void wait(int ms) { io_.run_for(std::chrono::milliseconds(ms)); }
  void note(const char* answer) {
    told_.insert(answer);
    std::puts(answer);
  }
  void send(const node::PeerMessage& message) {
    for (const Founder& host : cluster_.founders) {
      peers_->send(node::Send{.to = host.id, .message = message}, {});
    }
  }
  void gossip(const Founder& to, NodeId from, std::vector<gossip::Update> updates,
              std::vector<gossip::Digest> digests = {}) {
    peers_->send(gossip::SendDatagram{to.address,
                                      {cluster_.cluster, from, kLater, gossip::Gossip{},
                                       std::move(updates), std::move(digests)}});
  }

  void received(NodeId /*from*/, const node::PeerMessage& message) override {
    if (std::holds_alternative<node::BackupReply>(message)) {
      note("backup");
    } else if (std::holds_alternative<node::UsageReply>(message)) {
      note("bills");
    } else if (std::holds_alternative<node::SurveyReply>(message)) {
      note("survey");
    }
  }
  void received(base::ShardId /*shard*/, const raft::Message& /*message*/) override {
    std::puts("raft");
  }
  // It answers for whoever is asked about.
  void received(gossip::DatagramReceived input) override {
    if (const auto* const ping = std::get_if<gossip::Ping>(&input.datagram.body)) {
      peers_->send(gossip::SendDatagram{
          input.from, {cluster_.cluster, ping->target, kLater, gossip::Ack{ping->seq}, {}, {}}});
    }
  }
  void received(const gossip::BootstrapMessage& /*message*/) override {}
  void reached(NodeId /*peer*/) override {}
  void requested(gossip::StreamRequested /*request*/, net::Answer answer) override { answer({}); }
  void duplicate_id(const std::string& /*problem*/, net::DuplicateEvidence /*evidence*/) override {}
  std::optional<gossip::InitialCluster> initial_cluster() override { return std::nullopt; }

  asio::io_context io_;
  bool guest_;
  Founder self_;
  gossip::InitialCluster cluster_;
  std::set<std::string> told_;
  wire::Sampler sampler_{1};
  std::optional<app::Peers> peers_;
};

int steal(const std::string& path, const std::string& address) {
  const secure::KeyRing keys =
      secure::parse_keys(secure::read_secret_file(path, path).value().text, path).value();
  const auto cluster = Thief(keys, NodeId(7), true).ask_for_cluster(address);
  if (!cluster) {
    return 1;
  }
  const auto act = [&](const char* role, NodeId id, bool guest, int tenths) {
    Thief thief(keys, id, guest);
    if (thief.join(*cluster, tenths)) {
      std::printf("joined as %s\n", role);
    }
    thief.read(keys.is_for_guests() ? 10 : tenths);
    thief.administer();
    if (keys.is_for_guests()) {
      thief.send_every_message();
      thief.slander();
    }
  };
  if (keys.is_for_guests()) {
    act("guest", NodeId(8), true, 600);
    act("founder", cluster->founders.front().id, true, 10);
    act("storage node", NodeId(9), false, 10);
  } else {
    act("storage node", NodeId(10), false, 600);
  }
  return 0;
}

}  // namespace
}  // namespace brigade

int main(int argc, char** argv) {
  return argc == 3 ? brigade::steal(argv[1], argv[2]) : 2;
}
