#include "app/cluster/peers.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>

#include "app/log_warning.h"
#include "base/hex.h"
#include "base/overloaded.h"
#include "node/cluster/guest_gate.h"
#include "node/types/replica_id.h"
#include "wire/bootstrap_codec.h"
#include "wire/gossip_codec.h"
#include "wire/peer_codec.h"

namespace brigade::app {
namespace {

// The first byte of a question says what it is about.
constexpr char kBootstrap = 'F';
constexpr char kGossip = 'G';
constexpr char kInitialCluster = 'C';

// What is wrong with keys is told once in this time, and so many reasons: strangers have many.
constexpr auto kTellAgain = std::chrono::minutes(1);
constexpr std::size_t kToldMax = 16;
// A node of a cluster that needs a full restart tries again well within this time.
constexpr auto kOldReleaseNear = std::chrono::seconds(10);

constexpr base::Duration kBootstrapPatience = base::seconds(2);
constexpr base::Duration kInitialClusterPatience = base::seconds(5);
constexpr base::Duration kCheckPatience = base::milliseconds(800);  // less than a founder's

// Appends of at least this many bytes, and snapshots, must not hold up what is urgent.
constexpr std::size_t kBulkBytes = std::size_t{64} << 10U;

net::Lane lane_of(const std::string& frame) {
  return frame.size() >= kBulkBytes ? net::Lane::kBulk : net::Lane::kUrgent;
}

bool is_heartbeat_or_vote(const raft::Body& body) {
  return std::holds_alternative<raft::Heartbeat>(body) ||
         std::holds_alternative<raft::HeartbeatReply>(body) ||
         std::holds_alternative<raft::VoteRequest>(body) ||
         std::holds_alternative<raft::VoteReply>(body);
}

net::SingleRequest::Asker asker_of(bool guest) {
  return guest ? net::SingleRequest::Asker::kOfGuest : net::SingleRequest::Asker::kMember;
}

std::string question(char kind, const std::string& bytes) {
  return std::string(1, kind) + bytes;
}

// Bytes at an 8-byte boundary, which the codec reads in place.
std::string aligned(std::string_view question) {
  return std::string(question.substr(1));
}

}  // namespace

Peers::Peers(asio::io_context& io, net::PeerSockets sockets, const net::MeshOptions& options,
             PeerInbox& inbox)
    : inbox_(inbox),
      name_(options.self.name),
      is_guest_(options.self.guest),
      keys_(options.keys),
      resolver_(asio::use_service<net::Resolver>(io)),
      mesh_(io, options, *this),
      gossip_(std::move(sockets.udp), options.keys,
              [this](const std::string& from, std::string_view bytes, bool of_guest) {
                datagram(from, bytes, of_guest);
              }) {
  resolver_.configure({.changed = [this](const std::string& host, const std::string& problem) {
    if (problem.empty()) {
      log_info({"DNS resolves ", host, " now"});
    } else {
      distrusted(problem);  // with its bound on the log: strangers can make names up
    }
  }});
  mesh_.accept_from(std::move(sockets.tcp));
}

Peers::~Peers() {
  resolver_.configure({});
}

// ---- keys ----

void Peers::know(base::NodeId peer, const std::string& address, std::vector<secure::KeyId> keys,
                 bool guest) {
  const bool news = keys_->learn(address, std::move(keys));
  mesh_.know(peer, address, guest);
  if (news) {
    mesh_.keys_changed();
  }
}

void Peers::use_keys(secure::KeyRing keys) {
  keys_->replace(std::move(keys));
  mesh_.keys_changed();
}

void Peers::distrusted(const std::string& reason) {
  const auto now = std::chrono::steady_clock::now();
  if (net::needs_full_restart(reason)) {
    old_release_ = reason;
    old_release_until_ = now + kOldReleaseNear;
  }
  if (net::calls_too_old(reason, name_)) {
    inbox_.outdated(reason);
  }
  if (now - told_since_ >= kTellAgain) {
    told_since_ = now;
    told_.clear();
  }
  if (told_.size() < kToldMax && told_.insert(reason).second) {
    log_warning({reason});
  }
}

// ---- what leaves ----

bool Peers::send(const node::Send& send, base::TimePoint fast) {
  if (fast >= send.expires) {
    ++counters_.late;
    return false;
  }
  std::string frame = wire::encode(send.message, wire::Packing::kPacked);
  const net::Lane lane = lane_of(frame);
  mesh_.send(send.to, std::move(frame), lane);
  return true;
}

void Peers::send(const node::RaftSend& send) {
  std::string frame = wire::encode(wire::ShardMessage{.shard = send.shard, .message = send.message},
                                   wire::Packing::kPacked);
  const net::Lane lane =
      is_heartbeat_or_vote(send.message.body) ? net::Lane::kControl : lane_of(frame);
  mesh_.send(send.to, std::move(frame), lane);
}

bool Peers::send(base::NodeId to, const node::RelayMessage& message) {
  std::string frame = wire::encode(message, wire::Packing::kPacked);
  const net::Lane lane = lane_of(frame);
  return mesh_.is_connected(to) && mesh_.send(to, std::move(frame), lane);
}

base::Duration Peers::stretched(base::Duration patience) {
  const auto steps = (std::chrono::steady_clock::now() - started_) / std::chrono::seconds(3);
  return patience * std::min<std::int64_t>(1 + steps, inbox_.initial_cluster() ? 3 : 12);
}

void Peers::send(const std::string& address, const gossip::BootstrapMessage& message,
                 net::SingleRequest::Done done) {
  mesh_.ask(address, question(kBootstrap, wire::encode(message)), stretched(kBootstrapPatience),
            std::move(done), asker_of(address == asking_guest_));
}

void Peers::send(const gossip::SendDatagram& send) {
  gossip_.send(send.address, wire::encode(send.datagram, wire::Packing::kPacked), send.to_guest);
}

void Peers::ask(const gossip::SendStream& send, base::Duration patience,
                std::function<void(std::optional<gossip::StreamMessage>)> done) {
  mesh_.ask(
      send.address, question(kGossip, wire::encode(send.message)), patience,
      [this, address = send.address,
       done = std::move(done)](const base::Result<net::Exchanged>& answer) {
        if (!answer) {
          log_debug({address, ": ", answer.error().message});
          done(std::nullopt);
          return;
        }
        auto reply = wire::decode_stream(answer->answer);
        if (!reply || reply->from != answer->peer.node) {
          ++counters_.malformed;
          done(std::nullopt);
          return;
        }
        done(std::move(reply).value());
      },
      asker_of(send.to_guest));
}

void Peers::ask_initial_cluster(const std::string& address,
                                std::function<void(base::Result<gossip::InitialCluster>)> done) {
  mesh_.ask(
      address, question(kInitialCluster, {}), kInitialClusterPatience,
      [done = std::move(done)](const base::Result<net::Exchanged>& answer) {
        if (!answer) {
          done(answer.error());
          return;
        }
        auto initial_cluster = wire::decode_initial_cluster(answer->answer);
        if (initial_cluster && !gossip::well_formed(*initial_cluster)) {
          initial_cluster = base::Error{"its charter makes no sense"};
        }
        done(std::move(initial_cluster));
      },
      net::SingleRequest::Asker::kStranger);
}

// ---- what arrives ----

void Peers::received(base::NodeId from, std::string_view frame) {
  auto decoded = wire::decode_frame(frame);
  if (!decoded) {
    ++counters_.malformed;
    log_debug({"a frame of ", base::text(from), ": ", decoded.error().message});
    return;
  }
  const base::Overloaded admit{[](const wire::ShardMessage&) { return false; },
                               [](node::PeerMessage& one) { return node::admit_from_guest(one); },
                               [](node::RelayMessage& one) { return node::admit_from_guest(one); }};
  if (!is_guest_ && mesh_.is_guest(from) && !std::visit(admit, *decoded)) {
    ++counters_.malformed;
    distrusted("the guest " + base::text(from) + " has sent what only a storage node may send");
    return;
  }
  if (const auto* message = std::get_if<node::PeerMessage>(&*decoded)) {
    inbox_.received(from, *message);
    return;
  }
  if (const auto* message = std::get_if<node::RelayMessage>(&*decoded)) {
    inbox_.relayed(from, *message);
    return;
  }
  const auto& [shard, message] = std::get<wire::ShardMessage>(*decoded);
  if (node::node_of(message.from) != from) {
    ++counters_.malformed;
    return;
  }
  inbox_.received(shard, message);
}

void Peers::datagram(const std::string& from, std::string_view bytes, bool of_guest) {
  auto decoded = wire::decode_datagram(bytes);
  if (!decoded) {
    ++counters_.malformed;
    return;
  }
  inbox_.received(gossip::DatagramReceived{
      .from = from, .datagram = std::move(decoded).value(), .of_guest = of_guest});
}

// One word of a seed can end a start: it must be the seed's.
void Peers::asked_to_found(const net::Handshake& from, gossip::BootstrapMessage message,
                           net::Answer answer) {
  const std::string address = message.from.address;
  mesh_.check(from, address, stretched(kCheckPatience),
              [this, of_guest = from.guest, message = std::move(message),
               answer = std::move(answer)](const std::optional<net::Refused>& refused) {
                answer({});
                if (refused) {
                  log_debug({"founding: ", refused->reason});
                  return;
                }
                asking_guest_ = of_guest ? message.from.address : "";
                inbox_.received(message);
                asking_guest_.clear();
              });
}

void Peers::asked(const net::Handshake& from, std::string_view question, net::Answer answer) {
  const char kind = question.empty() ? '\0' : question.front();
  if (kind == kBootstrap) {
    auto message = wire::decode_bootstrap(aligned(question));
    if (message && message->from.id == from.node && gossip::well_formed(*message) &&
        (is_guest_ || !from.guest ||
         std::holds_alternative<gossip::IdentityRequest>(message->body))) {
      return asked_to_found(from, std::move(message).value(), std::move(answer));
    }
    answer({});
  } else if (kind == kGossip) {
    auto message = wire::decode_stream(aligned(question));
    if (message && message->from == from.node) {
      inbox_.requested({.token = gossip::RequestToken(1),
                        .message = std::move(message).value(),
                        .of_guest = from.guest},
                       std::move(answer));
      return;
    }
  } else if (kind == kInitialCluster) {
    const auto initial_cluster = inbox_.initial_cluster();
    answer(initial_cluster ? wire::encode(*initial_cluster) : std::string());
    return;
  }
  ++counters_.malformed;
}

void Peers::connected(base::NodeId peer) {
  log_debug({"peer ", base::text(peer), ": connected"});
  inbox_.reached(peer);
}

void Peers::disconnected(base::NodeId peer, const std::string& reason) {
  log_info({"peer ", base::text(peer), ": ", reason});
}

std::optional<std::string> Peers::turn_away(const net::Handshake& from) {
  if (from.name == name_ && from.purpose != net::Purpose::kExchange) {
    return "the name " + name_ + " is taken: choose another --name";
  }
  return std::nullopt;
}

}  // namespace brigade::app
