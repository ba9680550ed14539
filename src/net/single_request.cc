#include "net/single_request.h"

#include <algorithm>
#include <utility>

namespace brigade::net {

SingleRequest::SingleRequest(MeshContext& context, std::string question, Asker asker, Done done)
    : context_(context), question_(std::move(question)), asker_(asker), done_(std::move(done)) {}

SingleRequest::~SingleRequest() {
  if (dial_) {
    dial_->cancel();
  }
  if (stream_ && stream_->is_open()) {
    stream_->close();
  }
}

void SingleRequest::begin(const std::string& address, base::Duration patience) {
  address_ = address;
  patience_ = patience;
  dial_ = std::make_shared<PeerConnector>(context_);
  dial_->begin(address, asks_guest(), std::min(patience, context_.limits.dial_patience),
               [this](base::Result<PeerSocket> result) {
                 const auto keep = shared_from_this();
                 dial_.reset();
                 if (result) {
                   greet(std::move(result).value());
                 } else {
                   ++context_.counters.dials_failed;
                   end(result.error());
                 }
               });
}

Handshake SingleRequest::hello() const {
  Handshake mine = context_.hello(Purpose::kExchange);
  if (asker_ == Asker::kStranger) {
    mine.cluster.reset();
  }
  return mine;
}

// The question follows the greeting at once: one round trip. Who refuses the greeting does not look
// at the question.
void SingleRequest::greet(PeerSocket socket) {
  stream_ = std::make_shared<FrameStream>(std::move(socket), kMaxGreetingBytes,
                                          context_.limits.send_patience, *this);
  stream_->expect_within(patience_, "no answer in time");
  stream_->start();
  Handshake mine = hello();
  mine.connection = connection_ = context_.rng.next();
  stream_->send(FrameKind::kHello, encode(mine));
  stream_->send(FrameKind::kQuestion, std::move(question_));
}

void SingleRequest::on_frame(const Frame& frame) {
  const auto keep = shared_from_this();
  if (frame.kind == FrameKind::kRefusal) {
    const auto refused = decode_refused(frame.payload);
    ++context_.counters.refused_there;
    fail(refused ? "refused: " + refused->reason : "refused");
    if (refused) {
      context_.heed(*refused, asks_guest());
    }
  } else if (frame.kind == FrameKind::kHello && !peer_) {
    peer_ = decode_hello(frame.payload);
    if (!peer_) {
      fail_unmet("sent a greeting that is not understood");
    } else if (const auto refused = judge(hello(), *peer_, base::NodeId())) {
      ++context_.counters.refused_here;
      stream_->send(FrameKind::kRefusal, encode(*refused));
      stream_->finish();
      fail(refused->reason);
      context_.heed(*refused, asks_guest());
    } else {
      stream_->allow(kMaxFrameBytes);
    }
  } else if (frame.kind == FrameKind::kAnswer && peer_) {
    end(Exchanged{*peer_, std::string(frame.payload)});
  } else {
    ++context_.counters.broken;
    fail_unmet("unexpected bytes");
  }
}

void SingleRequest::on_closed(const std::string& reason) {
  const auto keep = shared_from_this();
  fail_unmet(reason);
}

void SingleRequest::fail_unmet(const std::string& reason) {
  fail(peer_ ? reason : reason + "; is that the --peer address of a node?");
}

void SingleRequest::fail(const std::string& reason) {
  end(base::Error{address_ + ": " + reason});
}

void SingleRequest::end(base::Result<Exchanged> result) {
  if (stream_) {
    if (stream_->is_open()) {
      stream_->close();
    }
    stream_.reset();
  }
  if (const Done done = std::exchange(done_, nullptr)) {
    done(std::move(result));
  }
}

}  // namespace brigade::net
