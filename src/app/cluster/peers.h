// Typed messages between this node and its peers, over the mesh and the gossip socket: encodes what
// leaves, decodes and checks what arrives, and counts what made no sense.
//
// Threads: single-threaded (the io_context's). Trust: a peer's bytes are dropped unless they decode
// and come from whom they say. A storage node takes from a guest only what guest_gate.h lists.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <asio/io_context.hpp>

#include "gossip/actions.h"
#include "gossip/bootstrap_messages.h"
#include "net/gossip_socket.h"
#include "net/mesh.h"
#include "net/peer_sockets.h"
#include "net/resolver.h"
#include "node/types/actions.h"
#include "node/types/messages.h"
#include "node/types/relayed.h"
#include "node/types/versions.h"
#include "wire/packing.h"

namespace brigade::app {

// What arrives. Called on the loop, one at a time.
class PeerInbox {
 public:
  virtual ~PeerInbox() = default;
  virtual void received(base::NodeId from, const node::PeerMessage& message) = 0;
  virtual void received(base::ShardId shard, const raft::Message& message) = 0;
  virtual void relayed(base::NodeId /*from*/, const node::RelayMessage& /*message*/) {}
  virtual void received(const gossip::BootstrapMessage& message) = 0;
  virtual void received(gossip::DatagramReceived datagram) = 0;
  virtual void reached(base::NodeId peer) = 0;  // what is sent to it arrives from now on
  // `answer` takes an encoded StreamMessage (Peers::text) once, now or never.
  virtual void requested(gossip::StreamRequested request, net::Answer answer) = 0;
  // Another process has this node's id (net::MeshEvents::duplicate_id).
  virtual void duplicate_id(const std::string& problem, net::DuplicateEvidence evidence) = 0;
  // A host of another cluster takes this address for one of its own.
  virtual void called_by_other_cluster(const std::string& /*address*/) {}
  // A member has refused this node, because its program does not know the cluster's version.
  virtual void outdated(const std::string& /*reason*/) {}
  // The initial cluster as this node has it, for one that wants to join.
  virtual std::optional<gossip::InitialCluster> initial_cluster() = 0;
};

class Peers final : private net::MeshEvents {
 public:
  struct Counters {
    std::uint64_t malformed = 0;  // frames, questions and datagrams that were dropped
    std::uint64_t late = 0;       // messages whose tokens had expired before they left
  };

  // Begins to accept and receive at once. Requires: `io` and `inbox` outlive this.
  Peers(asio::io_context& io, net::PeerSockets sockets, const net::MeshOptions& options,
        PeerInbox& inbox);
  ~Peers() override;
  Peers(const Peers&) = delete;
  Peers& operator=(const Peers&) = delete;

  // This node is a member of this cluster from now on.
  void join(base::ClusterId cluster) { mesh_.join_cluster(cluster); }
  // `keys`: of this member's keys file, as it says.
  void know(base::NodeId peer, const std::string& address, std::vector<secure::KeyId> keys,
            bool guest = false);
  void forget(base::NodeId peer) { mesh_.forget(peer); }
  void forget_keys_at(const std::string& address) { keys_->forget(address); }
  [[nodiscard]] bool is_connected(base::NodeId peer) const { return mesh_.is_connected(peer); }

  // Nodes whose programs do not know this version of the cluster are refused from now on.
  void need_version(node::ClusterVersion version) { mesh_.need_version(version); }

  // This node's keys are these from now on.
  void use_keys(secure::KeyRing keys);
  [[nodiscard]] const secure::KeyRing& keys() const { return *keys_->ring(); }
  // The key of the connection to this peer; zero: it is in the clear. Nothing: there is none.
  [[nodiscard]] std::optional<secure::KeyId> key_of(base::NodeId peer) const {
    return mesh_.key_of(peer);
  }
  [[nodiscard]] std::size_t plain_connections() const { return mesh_.plain_connections(); }

  // False: it expired. `fast` is this machine's fast line now (protocol 3.5).
  bool send(const node::Send& send, base::TimePoint fast);
  void send(const node::RaftSend& send);
  // False: it did not leave this node.
  bool send(base::NodeId to, const node::RelayMessage& message);
  // `done` hears whether it arrived, and at whom.
  void send(const std::string& address, const gossip::BootstrapMessage& message,
            net::SingleRequest::Done done);
  void send(const gossip::SendDatagram& send);

  // `done` gets the answer, or nothing when there was none or it made no sense.
  void ask(const gossip::SendStream& send, base::Duration patience,
           std::function<void(std::optional<gossip::StreamMessage>)> done);
  // Of whatever cluster is there.
  void ask_initial_cluster(const std::string& address,
                           std::function<void(base::Result<gossip::InitialCluster>)> done);

  // Why a node was refused in the last seconds, if its cluster needs a full restart. Else empty.
  [[nodiscard]] std::string full_restart_advice() const {
    return std::chrono::steady_clock::now() < old_release_until_ ? old_release_ : std::string();
  }

  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] const net::MeshCounters& mesh_counters() const { return mesh_.counters(); }
  [[nodiscard]] const net::GossipSocket::Counters& gossip_counters() const {
    return gossip_.counters();
  }

 private:
  void received(base::NodeId from, std::string_view frame) override;
  void connected(base::NodeId peer) override;
  void disconnected(base::NodeId peer, const std::string& reason) override;
  void asked(const net::Handshake& from, std::string_view question, net::Answer answer) override;
  void duplicate_id(const std::string& reason, net::DuplicateEvidence evidence) override {
    inbox_.duplicate_id(reason, evidence);
  }
  void distrusted(const std::string& reason) override;
  std::optional<std::string> turn_away(const net::Handshake& from) override;
  void called_by_other_cluster(const net::Handshake& from) override {
    if (!from.guest) {  // it will join this one
      inbox_.called_by_other_cluster(from.advertised);
    }
  }
  // The longer founding takes, the longer each of its messages may.
  [[nodiscard]] base::Duration stretched(base::Duration patience);
  void datagram(const std::string& from, std::string_view bytes, bool of_guest);
  void asked_to_found(const net::Handshake& from, gossip::BootstrapMessage message,
                      net::Answer answer);

  PeerInbox& inbox_;
  std::string name_;
  bool is_guest_;
  std::string asking_guest_;  // its address, while its bootstrap message is answered
  std::shared_ptr<net::PeerKeys> keys_;
  net::Resolver& resolver_;
  std::set<std::string> told_;  // reasons of distrusted(), in the log since told_since_
  std::chrono::steady_clock::time_point told_since_;
  std::string old_release_;
  std::chrono::steady_clock::time_point old_release_until_;
  Counters counters_;
  std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  net::Mesh mesh_;
  net::GossipSocket gossip_;
};

}  // namespace brigade::app
