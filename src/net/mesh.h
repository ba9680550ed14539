// The mesh: TCP connections between this node and every peer it knows, and one-shot exchanges with
// addresses whose node is not known yet.
//
// Each node dials each peer it knows, on two lanes: small urgent frames never wait behind a
// snapshot. Frames of one lane arrive in order while the connection lasts; between lanes and across
// connections there is no order, and any frame may be lost. Both sides greet with who they are
// (handshake.h) and refuse another cluster, another protocol and their own node id, saying why.
// Whoever greets as a peer is listened to once that peer, asked at the address where it is known,
// says that the connection is its own: what arrives comes from whom it says, unless somebody reads
// or takes over what passes between the nodes.
//
// Threads: single-threaded (the io_context's). Ownership: outlives no io_context; what it calls
// back may call it again, but must not destroy it. Limits: MeshLimits; at a bound the newest is
// dropped.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "net/inbound_peer.h"
#include "net/mesh_context.h"
#include "net/outbound_peer.h"
#include "net/single_request.h"

namespace brigade::net {

enum class Lane : std::uint8_t {
  kUrgent,   // decisions, small appends, renewals, loans
  kBulk,     // snapshots and large appends
  kControl,  // heartbeats and votes; they take kUrgent until it is open
};

// What an exchange's answerer calls once, now or later; without effect when the requester has gone.
using Answer = std::function<void(std::string)>;

class MeshEvents {
 public:
  virtual ~MeshEvents() = default;
  // `frame` is valid during the call.
  virtual void received(base::NodeId from, std::string_view frame) = 0;
  // What this node sends to `peer` arrives from now on (and until disconnected).
  virtual void connected(base::NodeId peer) = 0;
  // Also when a first attempt fails, once per reason.
  virtual void disconnected(base::NodeId peer, const std::string& reason) = 0;
  virtual void asked(const Handshake& from, std::string_view question, Answer answer) = 0;
  // Another process has this node's id.
  virtual void duplicate_id(const std::string& reason, DuplicateEvidence twin) = 0;
  // This node and another one do not have a key in common, one of them speaks in the clear, or has
  // too old a program: what to do about it. Said at both of them, and again at every attempt.
  virtual void distrusted(const std::string& reason) = 0;
  // A member of another cluster has called, with this node's key if it has one.
  virtual void called_by_other_cluster(const Handshake& /*from*/) {}
  // A reason not to talk with them (a removed node, a name that is taken); none: welcome.
  virtual std::optional<std::string> turn_away(const Handshake& from) = 0;
};

struct MeshOptions {
  Handshake self;          // cluster, node, boot, name and advertised address
  std::uint64_t seed = 0;  // for the jitter of retries
  MeshLimits limits;
  std::shared_ptr<PeerKeys> keys = std::make_shared<PeerKeys>();  // none: all in the clear
};

class Mesh final : private OutboundPeer::Owner, private InboundPeer::Owner {
 public:
  Mesh(asio::io_context& io, const MeshOptions& options, MeshEvents& events);
  ~Mesh();
  Mesh(const Mesh&) = delete;
  Mesh& operator=(const Mesh&) = delete;

  // Begins to accept peers.
  void accept_from(asio::ip::tcp::acceptor acceptor);
  // This node became a member: leaves peers of other clusters.
  void join_cluster(base::ClusterId cluster);
  // From now on nodes that do not know this version are refused, and their connections end.
  void need_version(std::uint16_t version);

  // Keeps a connection to this peer from now on; again with another address: it moved.
  void know(base::NodeId peer, const std::string& address, bool guest = false);
  // The keys of this node or of others are not what they were: connections change to the newest
  // that both ends have, and those under one that is gone end.
  void keys_changed();
  // Closes what leads to and comes from it.
  void forget(base::NodeId peer);
  // Queues a frame of at most kMaxFrameBytes. False if it was dropped (unknown peer, no connection,
  // full queue); true is no promise that it arrives.
  bool send(base::NodeId peer, std::string frame, Lane lane);
  // Asks whoever is at `address`. `done` is called once, within `patience` of the connection
  // (and MeshLimits::dial_patience for that), never from within ask().
  void ask(const std::string& address, std::string question, base::Duration patience,
           SingleRequest::Done done, SingleRequest::Asker asker = SingleRequest::Asker::kMember);

  // Asks the node that `claim` names, at `address`, whether it opened the connection that was
  // greeted so. Requires that this is still open. `done` is called as that of ask(), with why
  // not.
  void check(const Handshake& claim, const std::string& address, base::Duration patience,
             std::function<void(const std::optional<Refused>&)> done);

  [[nodiscard]] bool is_connected(base::NodeId peer) const;
  // As know() was told. Only such a peer can have a lane under a guest key.
  [[nodiscard]] bool is_guest(base::NodeId peer) const;
  // Lanes in the clear, to and from others.
  [[nodiscard]] std::size_t plain_connections() const;
  // The key of the connection to this peer; zero: it is in the clear. Nothing: there is none.
  [[nodiscard]] std::optional<secure::KeyId> key_of(base::NodeId peer) const;
  [[nodiscard]] const MeshCounters& counters() const { return context_.counters; }

 private:
  struct Peer {
    std::shared_ptr<OutboundPeer> urgent;
    std::shared_ptr<OutboundPeer> bulk;
    std::shared_ptr<OutboundPeer> control;
  };

  void accept();
  void accepted(asio::ip::tcp::socket socket);
  void make_room();
  [[nodiscard]] const InboundPeer* active_duplicate(const Handshake& theirs) const;
  [[nodiscard]] std::optional<Refused> refusal_of(const Handshake& theirs);
  void check_peer(InboundPeer& inbound, const std::string& address);
  [[nodiscard]] std::string disown(const Handshake& asker, std::string_view connection) const;

  void link_up(const OutboundPeer& link) override;
  void link_down(const OutboundPeer& link, const std::string& reason) override;
  void inbound_claimed(InboundPeer& inbound) override;
  std::optional<Refused> inbound_greeted(InboundPeer& inbound, const Handshake& theirs) override;
  void inbound_message(const InboundPeer& inbound, std::string_view message) override;
  void inbound_question(InboundPeer& inbound, std::string_view question) override;
  void inbound_closed(InboundPeer& inbound) override;

  MeshContext context_;
  MeshEvents& events_;
  std::optional<asio::ip::tcp::acceptor> acceptor_;
  asio::steady_timer accept_again_;
  std::map<base::NodeId, Peer> peers_;
  std::map<const InboundPeer*, std::shared_ptr<InboundPeer>> inbounds_;
  std::deque<std::weak_ptr<InboundPeer>> arrivals_;  // those not greeted yet are among them
  // At most one inbound connection per peer and lane: a newer one replaces what a dead process left
  // behind.
  std::map<std::pair<base::NodeId, Purpose>, InboundPeer*> lanes_in_;
  std::map<const SingleRequest*, std::shared_ptr<SingleRequest>> exchanges_;
  std::size_t unknown_inbounds_ = 0;
  std::size_t pending_answers_ = 0;
  // Handlers that are queued already when this object dies see that it did.
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace brigade::net
