#include "net/mesh.h"

#include <utility>

#include <asio/post.hpp>

#include "base/endian.h"
#include "base/hex.h"

namespace brigade::net {
namespace {

// Begins a question of one mesh to another: "did you open the connection with this number (u64)?"
// The answer is empty, or says why not. Questions of the layers above begin with a letter.
constexpr char kWhoseConnection = '\1';
constexpr int kAcceptedAtOnce = 64;

}  // namespace

Mesh::Mesh(asio::io_context& io, const MeshOptions& options, MeshEvents& events)
    : context_{io,
               options.self,
               base::Prng(options.seed),
               options.limits,
               {},
               [this](const std::string& reason, DuplicateEvidence duplicate) {
                 events_.duplicate_id(reason, duplicate);
               },
               [this](const std::string& reason) { events_.distrusted(reason); },
               options.keys,
               secure::HandshakeQueue(
                   [&io](std::function<void()> soon) { asio::post(io, std::move(soon)); }),
               [this](const Handshake& from) { events_.called_by_other_cluster(from); }},
      events_(events),
      accept_again_(io) {}

Mesh::~Mesh() = default;

void Mesh::accept_from(asio::ip::tcp::acceptor acceptor) {
  acceptor_.emplace(std::move(acceptor));
  acceptor_->non_blocking(true);
  accept();
}

void Mesh::accept() {
  acceptor_->async_accept(
      [this, alive = std::weak_ptr(alive_)](asio::error_code error, asio::ip::tcp::socket socket) {
        if (alive.expired() || error == asio::error::operation_aborted) {
          return;
        }
        if (!error) {
          // Those behind it come along: one in each turn, peers would wait for long behind a crowd.
          for (int taken = 1; !error; ++taken) {
            accepted(std::move(socket));
            if (taken == kAcceptedAtOnce) {
              break;
            }
            socket = acceptor_->accept(error);
          }
          accept();
          return;
        }
        // Out of file descriptors, most likely: the connection stays in the kernel's queue
        // meanwhile.
        ++context_.counters.accept_failures;
        accept_again_.expires_after(std::chrono::milliseconds(100));
        accept_again_.async_wait([this, alive](const asio::error_code& cancelled) {
          if (!cancelled && !alive.expired()) {
            accept();
          }
        });
      });
}

void Mesh::accepted(asio::ip::tcp::socket socket) {
  if (inbounds_.size() >= context_.limits.inbounds) {
    ++context_.counters.refused_here;
    return;  // closes it; too many to be polite
  }
  make_room();
  const auto inbound = std::make_shared<InboundPeer>(context_, std::move(socket),
                                                     static_cast<InboundPeer::Owner&>(*this));
  inbounds_.emplace(inbound.get(), inbound);
  arrivals_.push_back(inbound);
  ++unknown_inbounds_;
  inbound->start();
}

// Who connects and says nothing must not keep out those who do: a peer greets at once.
void Mesh::make_room() {
  while (!arrivals_.empty()) {
    const auto oldest = arrivals_.front().lock();
    const bool waits = oldest && !oldest->peer() && inbounds_.contains(oldest.get());
    if (waits && unknown_inbounds_ < context_.limits.unknown_inbounds) {
      return;
    }
    arrivals_.pop_front();
    if (waits) {
      ++context_.counters.refused_here;
      oldest->close();
    }
  }
}

// A process that died leaves connections behind, and says nothing more on them, except that what it
// said last may arrive late. Whoever answers at its address has taken its place.
const InboundPeer* Mesh::active_duplicate(const Handshake& theirs) const {
  for (const Purpose lane : {Purpose::kUrgent, Purpose::kBulk, Purpose::kControl}) {
    const auto found = lanes_in_.find({theirs.node, lane});
    if (found != lanes_in_.end() && found->second->peer()->boot != theirs.boot &&
        found->second->peer()->advertised != theirs.advertised &&
        found->second->spoke_within(context_.limits.silence)) {
      return found->second;
    }
  }
  return nullptr;
}

std::optional<Refused> Mesh::refusal_of(const Handshake& theirs) {
  if (auto reason = events_.turn_away(theirs)) {
    return Refused{Refusal::kTurnedAway, std::move(*reason)};
  }
  if (theirs.purpose != Purpose::kExchange && context_.self.cluster && !theirs.cluster) {
    return Refused{Refusal::kCluster, theirs.name + " belongs to no cluster, " +
                                          context_.self.name + " to " +
                                          base::text(*context_.self.cluster)};
  }
  return std::nullopt;
}

void Mesh::inbound_claimed(InboundPeer& inbound) {
  if (const auto refused = refusal_of(*inbound.claim())) {
    inbound.refuse(*refused);
    return;
  }
  const auto peer = peers_.find(inbound.claim()->node);
  if (peer != peers_.end()) {
    check_peer(inbound, peer->second.urgent->target().address);
  }  // else it waits for know()
}

void Mesh::check_peer(InboundPeer& inbound, const std::string& address) {
  check(*inbound.claim(), address, context_.limits.confirm_patience,
        [weak = inbound.weak_from_this()](const std::optional<Refused>& refused) {
          const auto checked = weak.lock();
          if (checked && refused) {
            checked->refuse(*refused);
          } else if (checked) {
            checked->confirm();
          }
        });
}

void Mesh::check(const Handshake& claim, const std::string& address, base::Duration patience,
                 std::function<void(const std::optional<Refused>&)> done) {
  std::string question(1, kWhoseConnection);
  base::append_le(question, claim.connection);
  ask(
      address, std::move(question), patience,
      [this, claim, address, done = std::move(done)](const base::Result<Exchanged>& answer) {
        if (!answer) {
          done(Refused{Refusal::kOtherNode,
                       context_.self.name + " cannot ask " + claim.name +
                           " whether it is the one: " + answer.error().message});
        } else if (answer->peer.node != claim.node) {
          done(Refused{Refusal::kOtherNode,
                       answer->peer.name + " answers at " + address + ", not " + claim.name});
        } else if (answer->answer.empty()) {
          done(std::nullopt);
        } else if (answer->peer.boot != claim.boot) {
          done(Refused{Refusal::kDoubled, duplicate_id(claim, answer->peer)});
        } else {
          done(Refused{Refusal::kOtherNode, answer->answer});
        }
      },
      claim.guest ? SingleRequest::Asker::kOfGuest : SingleRequest::Asker::kMember);
}

// Why the connection that `requester` means is not one of this node's to it; empty if it is.
std::string Mesh::disown(const Handshake& asker, std::string_view connection) const {
  const std::uint64_t number =
      connection.size() == sizeof(number) ? base::load_le<std::uint64_t>(connection) : 0;
  for (const auto& [id, peer] : peers_) {
    for (const OutboundPeer* link : {peer.urgent.get(), peer.bulk.get(), peer.control.get()}) {
      if (number != 0 && link->connection() == number) {
        const auto refused = judge(context_.self, asker, id);
        return refused ? refused->reason : std::string();
      }
    }
  }
  for (const auto& [key, exchange] : exchanges_) {
    if (number != 0 && exchange->is(number, asker.advertised)) {
      return {};
    }
  }
  return context_.self.name + " did not open this connection";
}

std::optional<Refused> Mesh::inbound_greeted(InboundPeer& inbound, const Handshake& theirs) {
  if (auto refused = refusal_of(theirs)) {
    return refused;
  }
  if (theirs.purpose == Purpose::kExchange) {
    if (pending_answers_ >= context_.limits.pending_answers) {
      return Refused{Refusal::kBusy, context_.self.name + " has too many questions to answer"};
    }
    ++pending_answers_;
    --unknown_inbounds_;
    return std::nullopt;
  }
  const auto peer = peers_.find(theirs.node);
  if (peer == peers_.end()) {
    return Refused{Refusal::kBusy, context_.self.name + " does not know " + theirs.name};
  }
  if (theirs.guest && !is_guest(theirs.node)) {
    return Refused{Refusal::kTurnedAway, "a guest cannot have the id of a storage node"};
  }
  if (const InboundPeer* const duplicate = active_duplicate(theirs)) {
    return Refused{Refusal::kDoubled, duplicate_id(theirs, *duplicate->peer())};
  }
  --unknown_inbounds_;
  InboundPeer*& slot = lanes_in_[{theirs.node, theirs.purpose}];
  if (InboundPeer* const older = std::exchange(slot, &inbound)) {
    older->close();
  }
  peer->second.urgent->hurry();
  return std::nullopt;
}

void Mesh::inbound_message(const InboundPeer& inbound, std::string_view message) {
  events_.received(inbound.peer()->node, message);
}

void Mesh::inbound_question(InboundPeer& inbound, std::string_view question) {
  if (question.starts_with(kWhoseConnection)) {
    inbound.answer(disown(*inbound.peer(), question.substr(1)));
    return;
  }
  events_.asked(*inbound.peer(), question, [weak = inbound.weak_from_this()](std::string text) {
    if (const auto asker = weak.lock()) {
      asker->answer(std::move(text));
    }
  });
}

void Mesh::inbound_closed(InboundPeer& inbound) {
  const auto entry = inbounds_.find(&inbound);
  if (entry == inbounds_.end()) {
    return;
  }
  const auto& peer = inbound.peer();
  if (!peer) {
    --unknown_inbounds_;
  } else if (peer->purpose == Purpose::kExchange) {
    --pending_answers_;
  } else {
    const auto lane = lanes_in_.find({peer->node, peer->purpose});
    if (lane != lanes_in_.end() && lane->second == &inbound) {
      lanes_in_.erase(lane);
    }
  }
  inbounds_.erase(entry);
}

void Mesh::know(base::NodeId peer, const std::string& address, bool guest) {
  const auto [entry, inserted] = peers_.try_emplace(peer);
  if (!inserted) {
    entry->second.urgent->redirect(address);
    entry->second.bulk->redirect(address);
    entry->second.control->redirect(address);
    return;
  }
  const auto link = [&](Purpose lane) {
    return std::make_shared<OutboundPeer>(context_,
                                          OutboundPeer::Target{peer, lane, address, guest},
                                          static_cast<OutboundPeer::Owner&>(*this));
  };
  entry->second = {link(Purpose::kUrgent), link(Purpose::kBulk), link(Purpose::kControl)};
  entry->second.urgent->open();
  for (const auto& [key, inbound] : inbounds_) {
    if (inbound->claim() && !inbound->peer() && inbound->claim()->node == peer) {
      check_peer(*inbound, address);
    }
  }
}

void Mesh::keys_changed() {
  for (const auto& [id, peer] : std::map(peers_)) {
    peer.urgent->keys_changed();
    peer.bulk->keys_changed();
    peer.control->keys_changed();
  }
  for (const auto& [key, inbound] : std::map(inbounds_)) {
    if (inbound->key() && !context_.keys->accepts(*inbound->key())) {
      inbound->close();
    }
  }
}

std::size_t Mesh::plain_connections() const {
  std::size_t plain = 0;
  for (const auto& [id, peer] : peers_) {
    for (const OutboundPeer* link : {peer.urgent.get(), peer.bulk.get(), peer.control.get()}) {
      plain += link->is_up() && !link->key() ? 1 : 0;
    }
  }
  for (const auto& [lane, inbound] : lanes_in_) {
    plain += inbound->key() == secure::KeyId() ? 1 : 0;
  }
  return plain;
}

std::optional<secure::KeyId> Mesh::key_of(base::NodeId peer) const {
  const auto entry = peers_.find(peer);
  return entry != peers_.end() && entry->second.urgent->is_up()
             ? std::optional(entry->second.urgent->key())
             : std::nullopt;
}

void Mesh::forget(base::NodeId peer) {
  peers_.erase(peer);
  for (const Purpose lane : {Purpose::kUrgent, Purpose::kBulk, Purpose::kControl}) {
    const auto inbound = lanes_in_.find({peer, lane});
    if (inbound != lanes_in_.end()) {
      inbound->second->close();
    }
  }
}

bool Mesh::send(base::NodeId peer, std::string frame, Lane lane) {
  const auto entry = peers_.find(peer);
  if (entry == peers_.end()) {
    ++context_.counters.dropped_down;
    return false;
  }
  const Peer& links = entry->second;
  if (lane == Lane::kControl && links.urgent->is_up()) {
    links.control->open();
  }
  OutboundPeer& link = lane == Lane::kBulk                                ? *links.bulk
                       : lane == Lane::kControl && links.control->is_up() ? *links.control
                                                                          : *links.urgent;
  return link.send(std::move(frame));
}

bool Mesh::is_connected(base::NodeId peer) const {
  const auto entry = peers_.find(peer);
  return entry != peers_.end() && entry->second.urgent->is_up();
}

bool Mesh::is_guest(base::NodeId peer) const {
  const auto entry = peers_.find(peer);
  return entry != peers_.end() && entry->second.urgent->target().guest;
}

void Mesh::ask(const std::string& address, std::string question, base::Duration patience,
               SingleRequest::Done done, SingleRequest::Asker asker) {
  // Its own key is known only once it exists: the callback looks it up in this cell.
  const auto key = std::make_shared<const SingleRequest*>(nullptr);
  const auto exchange = std::make_shared<SingleRequest>(
      context_, std::move(question), asker,
      [this, key, done = std::move(done)](base::Result<Exchanged> result) {
        exchanges_.erase(*key);
        done(std::move(result));
      });
  *key = exchange.get();
  exchanges_.emplace(exchange.get(), exchange);
  exchange->begin(address, patience);
}

void Mesh::join_cluster(base::ClusterId cluster) {
  context_.self.cluster = cluster;
  for (const auto& [key, inbound] : std::map(inbounds_)) {
    const auto& hello = inbound->peer();
    if (hello && hello->cluster && *hello->cluster != cluster) {
      inbound->close();
    }
  }
}

void Mesh::need_version(std::uint16_t version) {
  if (std::exchange(context_.self.oldest, version) >= version) {
    return;
  }
  for (const auto& [key, inbound] : std::map(inbounds_)) {
    if (const auto& hello = inbound->peer(); hello && hello->newest < version) {
      inbound->close();
    }
  }
}

void Mesh::link_up(const OutboundPeer& link) {
  if (link.target().lane == Purpose::kUrgent) {
    events_.connected(link.target().peer);
  }
}

void Mesh::link_down(const OutboundPeer& link, const std::string& reason) {
  if (link.target().lane == Purpose::kUrgent) {
    events_.disconnected(link.target().peer, reason);
  }
}

}  // namespace brigade::net
