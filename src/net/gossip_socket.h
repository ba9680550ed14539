// The gossip socket: bounded datagrams to and from address texts, sealed by the keys of this node
// if it has any. Datagrams may be lost; one to a name that is still being resolved is.
// Single-threaded (the io_context's).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <asio/io_context.hpp>
#include <asio/ip/udp.hpp>

#include "base/time.h"
#include "net/peer_keys.h"
#include "net/resolver.h"
#include "secure/sealed_datagram.h"

namespace brigade::net {

class GossipSocket {
 public:
  // Fits an Ethernet frame with room for tunnels; larger datagrams would travel in fragments.
  static constexpr std::size_t kMaxDatagram = 1400;
  // So much of it can be said.
  static constexpr std::size_t kMaxPlain = kMaxDatagram - secure::kSealBytes;
  // How long a name stands for an address before it is looked up again.
  static constexpr base::Duration kNameLife = base::seconds(10);

  // `from`: "address:port", numeric. `datagram` is valid during the call. `of_guest`: it came under
  // a guest key.
  using Receive =
      std::function<void(const std::string& from, std::string_view datagram, bool of_guest)>;

  struct Counters {
    std::uint64_t out = 0;
    std::uint64_t in = 0;
    std::uint64_t bytes_out = 0;
    std::uint64_t bytes_in = 0;
    std::uint64_t dropped = 0;  // too large, unresolved, or refused by the kernel
    // Arrived under a key that this node does not have, in the clear although it has keys, changed
    // on the way, or for the second time.
    std::uint64_t refused = 0;
  };

  GossipSocket(asio::ip::udp::socket socket, std::shared_ptr<PeerKeys> keys, Receive receive);

  // False if it was dropped here.
  bool send(const std::string& to, std::string_view datagram, bool to_guest = false);

  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  void receive();
  void received(std::string_view datagram);
  std::string_view sealed(const secure::Key* key, std::string_view datagram);
  std::optional<asio::ip::udp::endpoint> endpoint_of(const std::string& to);

  asio::ip::udp::socket socket_;
  asio::ip::udp protocol_ = asio::ip::udp::v4();  // of the socket
  Resolver& resolver_;
  std::shared_ptr<PeerKeys> keys_;
  std::optional<secure::DatagramSealer> sealer_;  // once there is a key
  secure::DatagramOpener opener_;
  Receive receive_;
  Counters counters_;
  std::array<char, kMaxDatagram + 1> buffer_{};  // one more byte shows what was cut off
  asio::ip::udp::endpoint from_;
  // Handlers that are queued already when this object dies see that it did.
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace brigade::net
