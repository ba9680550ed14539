#include "net/peer_connector.h"

#include <span>
#include <utility>

namespace brigade::net {

using secure::TlsSession;

PeerConnector::PeerConnector(MeshContext& context) : context_(context), timer_(context.io) {}

void PeerConnector::begin(const std::string& address, bool to_guest, base::Duration patience,
                          Done done) {
  address_ = address;
  done_ = std::move(done);
  ends_ = std::chrono::steady_clock::now() + patience;
  offers_ = context_.keys->offers(address, to_guest);
  dial();
}

void PeerConnector::dial() {
  dial_ = std::make_shared<Connector>(context_.io);
  dial_->begin(address_, ends_ - std::chrono::steady_clock::now(),
               [self = shared_from_this()](base::Result<asio::ip::tcp::socket> result) {
                 self->dial_.reset();
                 if (result) {
                   self->connected(std::move(result).value());
                 } else {
                   self->end(result.error());
                 }
               });
}

void PeerConnector::connected(asio::ip::tcp::socket socket) {
  socket_.emplace(PeerSocket{std::move(socket), nullptr});
  if (offers_.empty()) {
    end(std::move(*socket_));
    return;
  }
  timer_.expires_at(ends_);
  timer_.async_wait([self = shared_from_this()](const asio::error_code& error) {
    if (!error) {
      self->fail("no answer to a TLS handshake in time");
    }
  });
  asio::error_code ignored;
  socket_->tcp.non_blocking(true, ignored);
  socket_->tls = std::make_unique<TlsSession>(socket_->tcp.native_handle(), offers_.front());
  shake_hands(*socket_,
              [self = shared_from_this()](TlsSession::Result result) { self->shaken(result); });
}

void PeerConnector::shaken(TlsSession::Result result) {
  if (!done_) {
    return;
  }
  if (result == TlsSession::Result::kDone) {
    end(std::move(*socket_));
  } else if (result == TlsSession::Result::kClosed) {
    fail("closed by the other side");
  } else {
    socket_->tls.reset();
    cutter_ = FrameCutter(kMaxGreetingBytes);
    hear_why();
  }
}

void PeerConnector::hear_why() {
  const std::span<char> room = cutter_.room();
  socket_->tcp.async_read_some(
      asio::buffer(room.data(), room.size()),
      [self = shared_from_this()](const asio::error_code& error, std::size_t n) {
        if (!self->done_) {
          return;
        }
        self->cutter_.filled(error ? 0 : n);
        const auto frame = self->cutter_.next();
        const auto refused = frame && frame->kind == FrameKind::kRefusal
                                 ? decode_refused(frame->payload)
                                 : std::nullopt;
        if (refused) {
          self->refused(*refused);
        } else if (error || frame || self->cutter_.broken() != nullptr) {
          self->fail("does not speak TLS as a node does; is that the --peer address of a node?");
        } else {
          self->hear_why();
        }
      });
}

void PeerConnector::refused(const Refused& refused) {
  ++context_.counters.refused_there;
  socket_.reset();
  if (!refused_) {
    refused_ = refused;
  }
  offers_.erase(offers_.begin());
  if (refused.code == Refusal::kNoKeys && context_.keys->ring()->allow_plain) {
    offers_.clear();
    dial();
  } else if (refused.code == Refusal::kOtherKeys && !offers_.empty()) {
    dial();
  } else {
    context_.distrusted(refused_->reason);
    fail("refused: " + refused_->reason);
  }
}

void PeerConnector::fail(const std::string& reason) {
  end(base::Error{address_ + ": " + reason});
}

void PeerConnector::end(base::Result<PeerSocket> result) {
  const Done done = std::exchange(done_, nullptr);
  if (done) {
    cancel();
    done(std::move(result));
  }
}

void PeerConnector::cancel() {
  done_ = nullptr;
  timer_.cancel();
  if (dial_) {
    dial_->cancel();
    dial_.reset();
  }
  if (socket_) {
    asio::error_code ignored;
    socket_->tcp.close(ignored);
  }
}

}  // namespace brigade::net
