// One end of a TLS connection, on a non-blocking socket that somebody else owns and waits for.
//
// Between nodes: TLS 1.3. Both ends prove that they have one of the keys (RFC 8446, 2.2: an
// external pre-shared key with X25519); there are no certificates, no tickets and no early data.
//
//   identity := "brigade1:" key-id as 8 hex digits
//   psk      := HKDF-SHA256(secret, no salt, "brigade peer tls 1", 32 bytes)
//
// With clients: the server shows a certificate (server_certificate.h, server_trust.h).
//
// Works on the socket itself: asio::ssl::stream takes four times the memory for each connection.
// Single-threaded. Requires: the socket outlives this.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "secure/key_ring.h"

struct ssl_ctx_st;
struct ssl_st;

namespace brigade::secure {

class ServerCertificate;
class ServerTrust;

// Whether a connection whose first kFirstBytes are these begins with a TLS handshake. A greeting
// between nodes in the clear begins with its length, which is far below 64 Ki: its third byte is 0.
constexpr std::size_t kFirstBytes = 3;
bool begins_tls(std::string_view first);

std::string psk_of(const Key& key);

// What all connections have in common, to be set further and freed.
ssl_ctx_st* new_tls_context();

class TlsSession {
 public:
  enum class Result : std::uint8_t {
    kDone,
    kWaitsToRead,   // again, once the socket can be read
    kWaitsToWrite,  // again with the same bytes, once it can be written
    kClosed,        // by the other side
    kFailed,
  };
  struct Progress {
    Result result = Result::kFailed;
    std::size_t bytes = 0;  // read or written when done, never zero then
  };

  // The end that opened the connection, and offers this key.
  TlsSession(int socket, const Key& key);
  // The end that accepted it, and takes any key of the ring.
  TlsSession(int socket, std::shared_ptr<const KeyRing> ring);
  // The end that a client connected to. With `http2` the client may ask for that (RFC 7301).
  TlsSession(int socket, const ServerCertificate& certificate, bool http2);
  // The client's end, which means the server `host`. With `http2` it speaks nothing else.
  TlsSession(int socket, const ServerTrust& trust, const std::string& host, bool http2 = false);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // First of all, until it is done. When it failed, no byte behind the other side's last record
  // was taken from the socket.
  Result handshake();
  // Requires: the handshake is done; `room` and `bytes` are not empty. The first `taken` bytes of
  // `room` came from the socket already: who waits by reading from it needs one call to the kernel
  // less than who waits until it can be read.
  Progress read(std::span<char> room, std::size_t taken = 0);
  Progress write(std::string_view bytes);
  // A part of write(), for who writes to many connections: OpenSSL and the kernel take turns in the
  // processor's cache otherwise, and each takes twice as long. The next write() begins with
  // `bytes`.
  Result seal(std::string_view bytes);
  // Tells the other side that nothing follows. Nobody waits for its answer.
  void finish();
  // Something may be read although nothing comes from the socket.
  [[nodiscard]] bool has_pending() const;

  // The key that the other side offered, or was offered; nothing: it offered none that nodes have.
  [[nodiscard]] std::optional<KeyId> offered() const { return offered_; }
  // Whether this end of a client's connection speaks HTTP/2.
  [[nodiscard]] bool http2() const { return http2_; }
  // Why the client's end failed: what is wrong with the server's certificate; empty: nothing is.
  // Requires: this is the client's end.
  [[nodiscard]] const std::string& distrust() const { return dialled_->distrust; }
  // What the user of a client command can do about it.
  [[nodiscard]] const std::string& advice() const { return dialled_->advice; }

 private:
  friend struct TlsCallbacks;

  // What only the end has that opened the connection: idle clients keep thousands of the others.
  struct Dialled {
    std::string identity;  // what it offers a node
    std::string psk;
    std::string distrust;
    std::string advice;
  };

  void attach(int socket, ssl_ctx_st* context);
  Result flush();
  [[nodiscard]] Result result_of(int returned) const;

  struct Free {
    void operator()(ssl_st* session) const;
  };
  std::unique_ptr<ssl_st, Free> session_;
  int socket_ = -1;
  bool needs_more_ = false;   // of the socket, before anything can be read
  std::string taken_;         // from the socket; OpenSSL has not asked for it yet
  std::string_view arrived_;  // the same within read(), still in the caller's room
  std::string unsent_;        // records for the socket
  std::size_t sealed_ = 0;    // bytes that write() has not reported yet
  std::unique_ptr<Dialled> dialled_;
  std::shared_ptr<const KeyRing> ring_;  // of a node that accepted the connection of another
  std::optional<KeyId> offered_;
  bool http2_ = false;
  bool checks_server_ = false;
};

}  // namespace brigade::secure
