#include "net/gossip_socket.h"

#include <utility>

#include <asio/ip/address.hpp>

#include "net/address.h"

namespace brigade::net {

using asio::ip::udp;

GossipSocket::GossipSocket(udp::socket socket, std::shared_ptr<PeerKeys> keys, Receive receive)
    : socket_(std::move(socket)),
      resolver_(asio::use_service<Resolver>(static_cast<asio::io_context&>(
          asio::query(socket_.get_executor(), asio::execution::context)))),
      keys_(std::move(keys)),
      receive_(std::move(receive)) {
  asio::error_code ignored;
  socket_.non_blocking(true, ignored);
  protocol_ = socket_.local_endpoint(ignored).protocol();
  this->receive();
}

void GossipSocket::receive() {
  socket_.async_receive_from(
      asio::buffer(buffer_), from_,
      [this, alive = std::weak_ptr(alive_)](const asio::error_code& error, std::size_t n) {
        if (alive.expired() || error == asio::error::operation_aborted) {
          return;
        }
        // Other errors are news about datagrams sent earlier (port unreachable).
        if (!error && n <= kMaxDatagram) {
          ++counters_.in;
          counters_.bytes_in += n;
          received(std::string_view(buffer_.data(), n));
        }
        if (!alive.expired()) {
          receive();
        }
      });
}

void GossipSocket::received(std::string_view datagram) {
  const std::string from = HostPort{unmapped(from_.address()).to_string(), from_.port()}.text();
  const secure::KeyRing& ring = *keys_->ring();
  if (ring.keys.empty()) {
    receive_(from, datagram, false);
    return;
  }
  secure::KeyId key;
  if (secure::is_sealed(datagram)) {
    const base::TimePoint now(std::chrono::steady_clock::now().time_since_epoch());
    const auto opened = opener_.open(ring, datagram, now);
    if (opened.verdict != secure::DatagramOpener::Verdict::kOpened) {
      ++counters_.refused;
      return;
    }
    key = opened.key;
    datagram = opened.plain;
  } else if (!ring.allow_plain) {
    ++counters_.refused;
    return;
  }
  keys_->heard(from, key);
  receive_(from, datagram, ring.is_guest_key(key));
}

std::string_view GossipSocket::sealed(const secure::Key* key, std::string_view datagram) {
  if (key == nullptr) {
    return datagram;
  }
  if (!sealer_) {
    sealer_.emplace(secure::random_bytes(secure::kSaltBytes));
  }
  return sealer_->seal(*key, datagram);
}

bool GossipSocket::send(const std::string& to, std::string_view datagram, bool to_guest) {
  const auto endpoint = endpoint_of(to);
  asio::error_code error = asio::error::host_not_found;
  if (endpoint && datagram.size() <= kMaxPlain) {
    datagram = sealed(keys_->common(to, to_guest), datagram);
    socket_.send_to(asio::buffer(datagram.data(), datagram.size()), *endpoint, 0, error);
  }
  if (error) {
    ++counters_.dropped;
    return false;
  }
  ++counters_.out;
  counters_.bytes_out += datagram.size();
  return true;
}

std::optional<udp::endpoint> GossipSocket::endpoint_of(const std::string& to) {
  const auto target = parse_host_port(to);
  if (!target) {
    return std::nullopt;
  }
  const Addresses addresses = resolver_.known(target->host, kNameLife).addresses;
  const bool v6 = protocol_ == udp::v6();
  for (const asio::ip::address& address : addresses) {
    if (address.is_v6() == v6) {
      return udp::endpoint(address, target->port);
    }
  }
  // A socket of IPv6 reaches IPv4 addresses by others that stand for them.
  if (v6 && !addresses.empty()) {
    return udp::endpoint(asio::ip::make_address_v6(asio::ip::v4_mapped, addresses.front().to_v4()),
                         target->port);
  }
  return std::nullopt;
}

}  // namespace brigade::net
