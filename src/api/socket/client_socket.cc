#include "api/socket/client_socket.h"

#include <string>

#include <asio/error.hpp>
#include <asio/post.hpp>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include "api/http/http_message.h"

namespace brigade::api {
namespace {

using Result = secure::TlsSession::Result;

// A TLS record with a handshake. No text of a protocol that ports speak in the clear begins so.
constexpr char kHandshakeRecord = 22;

// In the clear, whatever the client speaks: one that begins with TLS tells its user that the other
// side does not.
std::string refusal(Protocol protocol, const char* to_redis, const char* to_http) {
  if (protocol == Protocol::kRedis) {
    return std::string("-ERR ") + to_redis + "\r\n";
  }
  const std::string body = error_response(400, "other_protocol", to_http).body;
  return "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: " +
         std::to_string(body.size()) + "\r\nConnection: close\r\n\r\n" + body;
}

// At once. The client has the last word of a handshake, and many hold their first request back
// until that has arrived (Nagle): the kernel would say so after 40 ms.
void acknowledge(int socket) {
  constexpr int kNow = 1;
  setsockopt(socket, IPPROTO_TCP, TCP_QUICKACK, &kNow, sizeof kNow);
}

}  // namespace

ClientSocket::ClientSocket(Listener::Socket socket, Protocol protocol, DecisionService& service,
                           ClientTls* tls)
    : socket_(std::move(socket)), service_(service), port_(tls), protocol_(protocol) {
  std::error_code ignored;
  socket_.non_blocking(true, ignored);
}

ClientSocket::~ClientSocket() = default;

// ---- in ----

void ClientSocket::read_otherwise(std::span<char> room, Done done) {
  if (stage_ == Stage::kSealed && tls_->has_pending()) {
    // Others have their turn in between, as with a socket.
    asio::post(socket_.get_executor(),
               [this, room, done = std::move(done)]() mutable { go_on(room, std::move(done)); });
  } else {
    await(asio::socket_base::wait_read, room, std::move(done));
  }
}

void ClientSocket::await(asio::socket_base::wait_type what, std::span<char> room, Done done) {
  socket_.async_wait(what, [this, room, done = std::move(done)](std::error_code error) mutable {
    if (error) {
      done(error, 0);
    } else {
      go_on(room, std::move(done));
    }
  });
}

void ClientSocket::go_on(std::span<char> room, Done done) {
  if (!socket_.is_open()) {
    done(asio::error::operation_aborted, 0);  // the descriptor may be another connection's by now
    return;
  }
  switch (stage_) {
    case Stage::kHandshake:
      shake_hands(room, std::move(done));
      return;
    case Stage::kSealed:
      open_sealed(room, 0, std::move(done));
      return;
    default:
      look_at_first(room, std::move(done));
  }
}

void ClientSocket::look_at_first(std::span<char> room, Done done) {
  std::error_code error;
  if (stage_ == Stage::kRefused) {
    socket_.read_some(asio::buffer(room.data(), room.size()), error);
  } else {
    char first = 0;
    socket_.receive(asio::buffer(&first, 1), asio::socket_base::message_peek, error);
    const bool speaks_tls = first == kHandshakeRecord;
    if (error) {
      // The end, or nothing yet.
    } else if (speaks_tls && port_ == nullptr) {
      refuse(refusal(protocol_, "this port does not speak TLS: redis://",
                     "this port speaks http, not https"),
             "it speaks TLS, which this node does not: --tls-cert, or --tls auto");
    } else if (speaks_tls) {
      stage_ = Stage::kHandshake;
      port_->handshakes.add([this, room, done] { go_on(room, done); });
      return;
    } else if (port_ != nullptr && port_->required) {
      refuse(refusal(protocol_, "this port speaks TLS: rediss://, or redis-cli --tls",
                     "this port speaks https"),
             "it speaks in the clear, and this node asks for TLS");
    } else {
      stage_ = Stage::kPlain;
      read(room, std::move(done));
      return;
    }
  }
  if (error && error != asio::error::would_block) {
    done(error, 0);
  } else {
    await(asio::socket_base::wait_read, room, std::move(done));
  }
}

// For the node's operator.
void ClientSocket::report(std::string_view why) {
  service_.refused_client(protocol_, remote().address.to_string(), why);
}

void ClientSocket::refuse(std::string_view answer, std::string_view why) {
  stage_ = Stage::kRefused;
  std::error_code ignored;
  report(why);
  socket_.write_some(asio::buffer(answer), ignored);
  socket_.shutdown(asio::socket_base::shutdown_send, ignored);
}

void ClientSocket::shake_hands(std::span<char> room, Done done) {
  if (tls_ == nullptr) {
    tls_ = std::make_unique<secure::TlsSession>(socket_.native_handle(), *port_->certificate,
                                                protocol_ == Protocol::kEnvoy);
  }
  switch (tls_->handshake()) {
    case Result::kDone:
      stage_ = Stage::kSealed;
      acknowledge(socket_.native_handle());
      read_otherwise(room, std::move(done));
      return;
    case Result::kWaitsToRead:
      await(asio::socket_base::wait_read, room, std::move(done));
      return;
    case Result::kWaitsToWrite:
      await(asio::socket_base::wait_write, room, std::move(done));
      return;
    case Result::kFailed:
      report("its TLS handshake failed: it may not trust this node's certificate");
      [[fallthrough]];
    default:
      done(asio::error::connection_reset, 0);
  }
}

// ---- out ----

std::size_t ClientSocket::write_some(std::string_view bytes, std::error_code& error) {
  written_at_ = std::chrono::steady_clock::now();
  if (tls_ == nullptr) {
    return socket_.write_some(asio::buffer(bytes), error);
  }
  error.clear();
  std::size_t sent = 0;
  while (!error && sent < bytes.size()) {
    const auto progress = tls_->write(bytes.substr(sent));
    sent += progress.bytes;
    if (progress.result == Result::kWaitsToWrite || progress.result == Result::kWaitsToRead) {
      error = asio::error::would_block;
    } else if (progress.result != Result::kDone) {
      error = asio::error::connection_reset;
    }
  }
  return sent;
}

void ClientSocket::write_sealed(std::string_view rest, Done done) {
  std::error_code error;
  rest.remove_prefix(write_some(rest, error));
  if (error == asio::error::would_block) {
    socket_.async_wait(asio::socket_base::wait_write,
                       [this, rest, done = std::move(done)](std::error_code failed) mutable {
                         if (failed || !socket_.is_open()) {
                           done(asio::error::operation_aborted, 0);
                         } else {
                           write_sealed(rest, std::move(done));
                         }
                       });
  } else {
    asio::post(socket_.get_executor(), [error, done = std::move(done)] { done(error, 0); });
  }
}

void ClientSocket::finish() {
  if (stage_ == Stage::kSealed) {
    tls_->finish();
  }
  std::error_code ignored;
  socket_.shutdown(asio::socket_base::shutdown_send, ignored);
}

void ClientSocket::close() {
  if (stage_ == Stage::kSealed && socket_.is_open()) {
    tls_->finish();
  }
  std::error_code ignored;
  socket_.close(ignored);
}

std::size_t ClientSocket::unread() const {
  std::error_code ignored;
  return socket_.available(ignored);
}

bool ClientSocket::has_ended() {
  pollfd asked{.fd = socket_.native_handle(), .events = POLLRDHUP, .revents = 0};
  return ::poll(&asked, 1, 0) > 0;
}

}  // namespace brigade::api
