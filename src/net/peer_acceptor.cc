#include "net/peer_acceptor.h"

#include <array>
#include <string_view>
#include <utility>

#include <sys/socket.h>

#include "net/resolver.h"

namespace brigade::net {
namespace {

// The socket counts as readable once so many bytes are there, or the end.
void wake_at(asio::ip::tcp::socket& socket, int bytes) {
  setsockopt(socket.native_handle(), SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof bytes);
}

}  // namespace

PeerAcceptor::PeerAcceptor(MeshContext& context, asio::ip::tcp::socket socket)
    : context_(context), socket_{std::move(socket), nullptr}, timer_(context.io) {}

void PeerAcceptor::begin(Done done) {
  done_ = std::move(done);
  timer_.expires_after(context_.limits.greeting_patience);
  timer_.async_wait([self = shared_from_this()](const asio::error_code& error) {
    if (!error) {
      self->end(std::nullopt);
    }
  });
  asio::error_code ignored;
  socket_.tcp.non_blocking(true, ignored);
  wake_at(socket_.tcp, secure::kFirstBytes);
  socket_.tcp.async_wait(asio::socket_base::wait_read,
                         [self = shared_from_this()](const asio::error_code& error) {
                           if (error) {
                             self->end(std::nullopt);
                           } else {
                             self->sense();
                           }
                         });
}

void PeerAcceptor::sense() {
  if (!done_) {
    return;
  }
  std::array<char, secure::kFirstBytes> first{};
  const ssize_t size = ::recv(socket_.tcp.native_handle(), first.data(), first.size(), MSG_PEEK);
  wake_at(socket_.tcp, 1);
  if (size < static_cast<ssize_t>(first.size())) {
    end(std::nullopt);
  } else if (!secure::begins_tls({first.data(), first.size()})) {
    end(Accepted{.socket = std::move(socket_), .refused = {}});
  } else {
    context_.handshakes.add([self = shared_from_this()] {
      if (!self->done_) {
        return;
      }
      self->socket_.tls = std::make_unique<secure::TlsSession>(self->socket_.tcp.native_handle(),
                                                               self->context_.keys->ring());
      shake_hands(self->socket_,
                  [self](secure::TlsSession::Result result) { self->shaken(result); });
    });
  }
}

void PeerAcceptor::shaken(secure::TlsSession::Result result) {
  if (!done_) {
    return;
  }
  if (result == secure::TlsSession::Result::kDone) {
    end(Accepted{.socket = std::move(socket_), .refused = {}});
  } else if (result == secure::TlsSession::Result::kClosed) {
    end(std::nullopt);
  } else {
    const Refused refused = refusal();
    socket_.tls.reset();
    end(Accepted{.socket = std::move(socket_), .refused = refused});
  }
}

// Sentences that are true on both sides: both log them.
Refused PeerAcceptor::refusal() const {
  asio::error_code error;
  const std::string who = unmapped(socket_.tcp.remote_endpoint(error).address()).to_string();
  const std::string& self = context_.self.name;
  const auto offered = socket_.tls->offered();
  const secure::KeyRing& ring = *context_.keys->ring();
  if (!offered) {
    return {Refusal::kMalformed, who + " speaks TLS, but not as a node does"};
  }
  const std::string offers = who + " offers key " + secure::text(*offered);
  if (ring.keys.empty()) {
    return {Refusal::kNoKeys,
            offers + ", " + self + " has none: start " + self + " with the same --keys file"};
  }
  if (ring.find(*offered) == nullptr) {
    return {Refusal::kOtherKeys, offers + ", which " + self + " does not have (it has " +
                                     secure::text(ring.ids()) +
                                     "): give both the same --keys file, or a guest the one that "
                                     "`brigade keys guest` writes from it"};
  }
  return {Refusal::kMalformed, offers + " without having its secret"};
}

void PeerAcceptor::end(std::optional<Accepted> accepted) {
  const Done done = std::exchange(done_, nullptr);
  if (done) {
    cancel();
    done(std::move(accepted));
  }
}

void PeerAcceptor::cancel() {
  done_ = nullptr;
  timer_.cancel();
  asio::error_code ignored;
  socket_.tcp.close(ignored);
}

}  // namespace brigade::net
