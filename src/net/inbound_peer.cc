#include "net/inbound_peer.h"

#include <utility>

namespace brigade::net {

InboundPeer::InboundPeer(MeshContext& context, asio::ip::tcp::socket socket, Owner& owner)
    : context_(context),
      acceptor_(std::make_shared<PeerAcceptor>(context, std::move(socket))),
      owner_(owner) {}

InboundPeer::~InboundPeer() {
  if (acceptor_) {
    acceptor_->cancel();
  }
  if (stream_ && stream_->is_open()) {  // one that is finishing ends by itself
    stream_->close();
  }
}

void InboundPeer::start() {
  acceptor_->begin([this](std::optional<PeerAcceptor::Accepted> accepted) {
    const auto keep = shared_from_this();
    opened(std::move(accepted));
  });
}

void InboundPeer::opened(std::optional<PeerAcceptor::Accepted> accepted) {
  acceptor_.reset();
  if (!accepted) {
    owner_.inbound_closed(*this);
    return;
  }
  stream_ = std::make_shared<FrameStream>(std::move(accepted->socket), kMaxGreetingBytes,
                                          context_.limits.send_patience, *this);
  stream_->expect_within(context_.limits.greeting_patience, "no greeting in time");
  stream_->start();
  if (accepted->refused) {
    refuse(*accepted->refused);
  }
}

std::optional<secure::KeyId> InboundPeer::key() const {
  return stream_ ? std::optional(stream_->key()) : std::nullopt;
}

void InboundPeer::greeting(const Frame& frame) {
  if (frame.kind != FrameKind::kHello || claim_) {
    ++context_.counters.broken;
    close();
    return;
  }
  const auto hello = decode_hello(frame.payload);
  if (!hello) {
    refuse({Refusal::kMalformed, "sent a greeting that is not understood"});
    return;
  }
  if (!stream_->key() && !context_.keys->ring()->accepts_plain()) {
    refuse({Refusal::kInTheClear,
            hello->name + " (" + hello->advertised + ") speaks in the clear, " +
                context_.self.name + " does not: start " + hello->name +
                " with the same --keys file, or put \"allow plain\" into the file of " +
                context_.self.name + " while the cluster moves over"});
    return;
  }
  if (stream_->key() && !context_.keys->accepts(stream_->key())) {
    close();  // it was removed meanwhile
    return;
  }
  if (!hello->guest && !context_.self.guest &&
      context_.keys->ring()->is_guest_key(stream_->key())) {
    refuse({Refusal::kTurnedAway, "a node without --guest cannot use a guest key"});
    return;
  }
  if (const auto refused = judge(context_.self, *hello, base::NodeId())) {
    if (refused->code == Refusal::kSameNode) {
      context_.duplicate_id(refused->reason, DuplicateEvidence::kClaimed);
    } else if (refused->code == Refusal::kCluster) {
      context_.called_by_other_cluster(*hello);
    } else if (needs_full_restart(refused->reason)) {
      context_.distrusted(refused->reason);
    }
    refuse(*refused);
    return;
  }
  claim_ = hello;
  if (hello->guest) {  // it is asked back before gossip knows its keys
    context_.keys->heard(hello->advertised, stream_->key());
  }
  if (hello->purpose == Purpose::kExchange) {
    go_on();
  } else {
    stream_->expect_within(context_.limits.confirm_patience, "not confirmed in time");
    owner_.inbound_claimed(*this);
  }
}

void InboundPeer::go_on() {
  if (const auto refused = owner_.inbound_greeted(*this, *claim_)) {
    refuse(*refused);
    return;
  }
  peer_ = claim_;
  const bool exchange = peer_->purpose == Purpose::kExchange;
  stream_->allow(exchange ? context_.limits.question_bytes : kMaxFrameBytes);
  stream_->expect_within(exchange ? context_.limits.greeting_patience : base::Duration::zero(),
                         "no question in time");
  stream_->send(FrameKind::kHello, encode(context_.hello(peer_->purpose)));
}

void InboundPeer::confirm() {
  const auto keep = shared_from_this();
  if (stream_->is_open() && !peer_) {
    go_on();
  }
}

void InboundPeer::on_frame(const Frame& frame) {
  const auto keep = shared_from_this();
  if (!peer_) {
    greeting(frame);
    return;
  }
  if (frame.kind == FrameKind::kRefusal) {  // they do not go on with this node: they say why
    ++context_.counters.refused_there;
    close();
  } else if (frame.kind == FrameKind::kMessage && peer_->purpose != Purpose::kExchange) {
    ++context_.counters.frames_in;
    context_.counters.bytes_in += frame.payload.size();
    spoke_ = std::chrono::steady_clock::now();
    owner_.inbound_message(*this, frame.payload);
  } else if (frame.kind == FrameKind::kQuestion && peer_->purpose == Purpose::kExchange &&
             !asked_) {
    asked_ = true;
    stream_->expect_within(context_.limits.answer_patience, "no answer in time");
    owner_.inbound_question(*this, frame.payload);
  } else {
    ++context_.counters.broken;
    close();
  }
}

bool InboundPeer::spoke_within(base::Duration time) const {
  return spoke_ && std::chrono::steady_clock::now() - *spoke_ < time;
}

void InboundPeer::on_closed(const std::string&) {
  const auto keep = shared_from_this();
  context_.counters.broken += stream_->malformed() ? 1 : 0;
  owner_.inbound_closed(*this);
}

void InboundPeer::answer(std::string text) {
  if (!stream_->is_open()) {
    return;
  }
  if (text.size() > kMaxFrameBytes) {
    close();
    return;
  }
  stream_->send(FrameKind::kAnswer, std::move(text));
  stream_->finish();
  owner_.inbound_closed(*this);
}

void InboundPeer::refuse(const Refused& refused) {
  if (!stream_->is_open()) {
    return;
  }
  ++context_.counters.refused_here;
  if (refused.code >= Refusal::kNoKeys) {
    context_.distrusted(refused.reason);
  }
  stream_->send(FrameKind::kRefusal, encode(refused));
  stream_->finish();
  owner_.inbound_closed(*this);
}

void InboundPeer::close() {
  if (acceptor_) {
    acceptor_->cancel();
    acceptor_.reset();
    owner_.inbound_closed(*this);
  } else if (stream_ && stream_->is_open()) {
    stream_->close();
    owner_.inbound_closed(*this);
  }
}

}  // namespace brigade::net
