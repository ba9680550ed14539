#include "net/outbound_peer.h"

#include <algorithm>
#include <utility>

namespace brigade::net {

OutboundPeer::OutboundPeer(MeshContext& context, Target target, Owner& owner)
    : context_(context), target_(std::move(target)), owner_(owner), retry_(context.io) {}

OutboundPeer::~OutboundPeer() {
  if (dial_) {
    dial_->cancel();
  }
  if (stream_ && stream_->is_open()) {
    stream_->close();
  }
}

void OutboundPeer::open() {
  if (dial_ || stream_ || retrying_) {
    return;
  }
  dialled_ = std::chrono::steady_clock::now();
  dial_ = std::make_shared<PeerConnector>(context_);
  dial_->begin(target_.address, target_.guest, context_.limits.dial_patience,
               [this](base::Result<PeerSocket> result) {
                 const auto keep = shared_from_this();
                 dial_.reset();
                 if (result) {
                   greet(std::move(result).value());
                 } else {
                   ++context_.counters.dials_failed;
                   down(result.error().message);
                 }
               });
}

void OutboundPeer::greet(PeerSocket socket) {
  stream_ = std::make_shared<FrameStream>(std::move(socket), kMaxGreetingBytes,
                                          context_.limits.send_patience, *this);
  stream_->expect_within(context_.limits.greeting_patience, "no greeting in time");
  stream_->start();
  Handshake mine = context_.hello(target_.lane);
  mine.connection = connection_ = context_.rng.next();
  stream_->send(FrameKind::kHello, encode(mine));
}

void OutboundPeer::on_frame(const Frame& frame) {
  const auto keep = shared_from_this();
  if (frame.kind == FrameKind::kRefusal) {
    const auto refused = decode_refused(frame.payload);
    ++context_.counters.refused_there;
    stream_->close();
    down(refused ? "refused: " + refused->reason : "refused");
    if (refused) {
      context_.heed(*refused, target_.guest);
    }
    return;
  }
  const auto hello =
      frame.kind == FrameKind::kHello && !up_ ? decode_hello(frame.payload) : std::nullopt;
  if (!hello) {
    ++context_.counters.broken;
    stream_->close();
    down("unexpected bytes");
    return;
  }
  if (const auto refused = judge(context_.self, *hello, target_.peer)) {
    ++context_.counters.refused_here;
    stream_->send(FrameKind::kRefusal, encode(*refused));
    stream_->finish();
    down(refused->reason);
    context_.heed(*refused, target_.guest);
    return;
  }
  greeted();
}

void OutboundPeer::greeted() {
  if (!context_.keys->accepts(stream_->key())) {
    stream_->close();
    down("its key was removed meanwhile");
    return;
  }
  stream_->expect_within(base::Duration::zero(), "");
  up_ = true;
  last_reason_.clear();
  pending_bytes_ = 0;
  for (std::string& frame : std::exchange(pending_, {})) {
    stream_->send(FrameKind::kMessage, std::move(frame));
  }
  owner_.link_up(*this);
}

void OutboundPeer::on_closed(const std::string& reason) {
  const auto keep = shared_from_this();
  down(reason);
}

bool OutboundPeer::has_room(std::size_t bytes, std::size_t frames, std::size_t more) const {
  const std::size_t bound =
      target_.lane == Purpose::kBulk ? context_.limits.bulk_bytes : context_.limits.urgent_bytes;
  return bytes + more <= bound && frames < context_.limits.frames;
}

bool OutboundPeer::send(std::string frame) {
  open();
  if (retrying_) {
    ++context_.counters.dropped_down;
    return false;
  }
  const bool fits = up_ ? has_room(stream_->queued_bytes(), stream_->queued_frames(), frame.size())
                        : has_room(pending_bytes_, pending_.size(), frame.size());
  if (!fits || frame.size() > kMaxFrameBytes) {
    ++context_.counters.dropped_full;
    return false;
  }
  ++context_.counters.frames_out;
  context_.counters.bytes_out += frame.size();
  if (up_) {
    stream_->send(FrameKind::kMessage, std::move(frame));
  } else {
    pending_bytes_ += frame.size();
    pending_.push_back(std::move(frame));
  }
  return true;
}

void OutboundPeer::down(const std::string& reason) {
  const bool was_up = std::exchange(up_, false);
  context_.counters.dropped_down += pending_.size();
  pending_.clear();
  pending_bytes_ = 0;
  stream_.reset();
  connection_ = 0;
  retry_later();
  if (was_up || reason != last_reason_) {
    last_reason_ = reason;
    owner_.link_down(*this, reason);
  }
}

// Attempts keep their distance from beginning to beginning: a connection that lasted is replaced at
// once, one that was refused is not tried again in a hurry.
void OutboundPeer::retry_later() {
  const base::Duration step = context_.limits.retry_every;
  retrying_ = true;
  retry_.expires_at(dialled_ + context_.rng.between(step / 2, step + step / 2));
  retry_.async_wait([weak = weak_from_this()](const asio::error_code& error) {
    const auto self = weak.lock();
    if (error || !self || !self->retrying_) {
      return;
    }
    self->retrying_ = false;
    if (self->target_.lane == Purpose::kUrgent) {
      self->open();
    }
  });
}

void OutboundPeer::hurry() {
  if (retrying_) {
    retrying_ = false;
    retry_.cancel();
    if (target_.lane == Purpose::kUrgent) {
      open();
    }
  }
}

void OutboundPeer::keys_changed() {
  if (up_ && key() != context_.keys->common_id(target_.address, target_.guest)) {
    stream_->finish();
    down("connects anew: the newest common key is another one now");
    hurry();
  }
}

void OutboundPeer::redirect(const std::string& address) {
  if (address == target_.address) {
    return;
  }
  target_.address = address;
  // A connection that works is the right node's, whatever its address is called now.
  if (dial_) {
    dial_->cancel();
    dial_.reset();
    open();
  }
  hurry();
}

}  // namespace brigade::net
