// A client's connection to one of this node's ports, in the clear or under TLS: its first byte
// tells which. Who speaks otherwise than the port does is told so, and heard no further.
//
// Reads and writes as Asio's sockets do: `done` is called once, never from within, with an error
// after close(). Single-threaded. Requires: whoever `done` belongs to keeps this alive until then.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <system_error>
#include <utility>

#include <asio/buffer.hpp>
#include <asio/error.hpp>
#include <asio/post.hpp>
#include <asio/write.hpp>

#include "api/decision_service.h"
#include "api/socket/client_tls.h"
#include "api/socket/listener.h"
#include "secure/tls_session.h"
#include "transport/tcp_reader.h"

namespace brigade::api {

class ClientSocket {
 public:
  using Done = std::function<void(std::error_code, std::size_t)>;

  // `tls`: null when the port speaks in the clear only.
  ClientSocket(Listener::Socket socket, Protocol protocol, DecisionService& service,
               ClientTls* tls);
  ~ClientSocket();
  ClientSocket(const ClientSocket&) = delete;
  ClientSocket& operator=(const ClientSocket&) = delete;

  // What the client sent, some of it.
  template <class Handler>
  void read(std::span<char> room, Handler done) {
    if (stage_ == Stage::kPlain) {
      reader_.read(socket_, room, std::move(done));
    } else if (stage_ == Stage::kSealed && !tls_->has_pending()) {
      reader_.read(
          socket_, room,
          [this, room, done = std::move(done)](std::error_code error, std::size_t size) mutable {
            if (error) {
              done(error, 0);
              return;
            }
            // After the others that can be read now: as with seal().
            asio::post(socket_.get_executor(),
                       [this, room, size, done = std::move(done)]() mutable {
                         open_sealed(room, size, std::move(done));
                       });
          });
    } else {
      read_otherwise(room, std::move(done));
    }
  }
  // Prepares the next write, which begins with `bytes` (TlsSession::seal).
  void seal(std::string_view bytes) {
    if (tls_ != nullptr) {
      tls_->seal(bytes);
    }
  }
  // As much as can be sent at once; would_block when that is not everything. What is left must be
  // the beginning of the next write. Requires: something was read.
  std::size_t write_some(std::string_view bytes, std::error_code& error);
  // All of it. Requires: `bytes` stay until `done` is called.
  template <class Handler>
  void write(std::string_view bytes, Handler done) {
    written_at_ = std::chrono::steady_clock::now();
    if (tls_ == nullptr) {
      asio::async_write(socket_, asio::buffer(bytes), std::move(done));
    } else {
      write_sealed(bytes, std::move(done));
    }
  }
  // Nothing more will be sent.
  void finish();
  void close();

  // In the middle of a handshake, which takes more memory than what comes after it.
  [[nodiscard]] bool is_shaking_hands() const { return stage_ == Stage::kHandshake; }
  // Under TLS.
  [[nodiscard]] bool is_sealed() const { return tls_ != nullptr; }
  [[nodiscard]] bool is_open() const { return socket_.is_open(); }
  // Bytes that wait in the kernel. Like has_ended(), it costs a system call.
  [[nodiscard]] std::size_t unread() const;
  // The client sends nothing more, though some may be unread.
  [[nodiscard]] bool has_ended();
  // In the far future before the first write.
  [[nodiscard]] std::chrono::steady_clock::time_point written_at() const { return written_at_; }
  [[nodiscard]] auto get_executor() { return socket_.get_executor(); }
  [[nodiscard]] Remote remote() const { return remote_of(socket_); }

 private:
  enum class Stage : std::uint8_t {
    kNew,        // the client has said nothing yet
    kPlain,      // in the clear
    kHandshake,  // under TLS, soon
    kSealed,
    kRefused,  // told so; what it still sends is read, so that it reads that
  };

  void read_otherwise(std::span<char> room, Done done);
  void await(asio::socket_base::wait_type what, std::span<char> room, Done done);
  void go_on(std::span<char> room, Done done);
  void look_at_first(std::span<char> room, Done done);
  void shake_hands(std::span<char> room, Done done);
  // `taken` bytes of `room` came from the socket.
  template <class Handler>
  void open_sealed(std::span<char> room, std::size_t taken, Handler done) {
    using Result = secure::TlsSession::Result;
    if (!socket_.is_open()) {
      done(asio::error::operation_aborted, 0);  // the descriptor may be another connection's by now
      return;
    }
    const auto progress = tls_->read(room, taken);
    if (progress.result == Result::kDone) {
      done({}, progress.bytes);
    } else if (progress.result == Result::kWaitsToRead) {
      read(room, std::move(done));
    } else if (progress.result == Result::kWaitsToWrite) {
      await(asio::socket_base::wait_write, room, std::move(done));
    } else if (progress.result == Result::kClosed) {
      done(asio::error::eof, 0);
    } else {
      done(asio::error::connection_reset, 0);
    }
  }
  void refuse(std::string_view answer, std::string_view why);
  void report(std::string_view why);
  void write_sealed(std::string_view rest, Done done);

  Listener::Socket socket_;
  transport::TcpReader reader_;
  std::unique_ptr<secure::TlsSession> tls_;  // null: in the clear
  DecisionService& service_;
  ClientTls* port_;
  std::chrono::steady_clock::time_point written_at_ = std::chrono::steady_clock::time_point::max();
  Protocol protocol_;
  Stage stage_ = Stage::kNew;
};

}  // namespace brigade::api
