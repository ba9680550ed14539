// Reaches the node at an address: connects, and agrees with it on a key. Each key that this node
// has is offered on a connection of its own until one is taken; one that speaks in the clear is
// talked with so only while the keys file allows it.
//
// Who takes no key says why in the clear, as a refusal behind the alert that ends the handshake.
// Nothing but that is believed from a connection without a key that both have.
//
// Single-threaded. `done` is called at most once, never from within begin(), never after cancel().
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <asio/steady_timer.hpp>

#include "base/result.h"
#include "net/connector.h"
#include "net/frame.h"
#include "net/mesh_context.h"
#include "net/peer_socket.h"

namespace brigade::net {

class PeerConnector : public std::enable_shared_from_this<PeerConnector> {
 public:
  using Done = std::function<void(base::Result<PeerSocket>)>;

  explicit PeerConnector(MeshContext& context);

  // Gives up after `patience`.
  void begin(const std::string& address, bool to_guest, base::Duration patience, Done done);
  void cancel();

 private:
  void dial();
  void connected(asio::ip::tcp::socket socket);
  void shaken(secure::TlsSession::Result result);
  void hear_why();
  void refused(const Refused& refused);
  void end(base::Result<PeerSocket> result);
  void fail(const std::string& reason);

  MeshContext& context_;
  asio::steady_timer timer_;
  std::string address_;
  std::chrono::steady_clock::time_point ends_;
  std::vector<secure::Key> offers_;  // none: in the clear
  std::optional<Refused> refused_;   // the newest key
  std::shared_ptr<Connector> dial_;
  std::optional<PeerSocket> socket_;
  FrameCutter cutter_{kMaxGreetingBytes};
  Done done_;
};

}  // namespace brigade::net
