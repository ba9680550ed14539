// Which connections a listener keeps when more want in than it takes.
//
// Whoever connects beyond the bounds takes the place of an idle connection: first of the oldest one
// that never sent a whole request, then of the one whose last request is longest ago. A connection
// whose request is being decided or answered is never closed for another. Threads: single-threaded.
// No sockets, no clock: time is handed in.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include <asio/ip/address.hpp>

namespace brigade::api {

struct ConnectionLimits {
  std::size_t all = 10'000;
  std::size_t per_address = 0;  // 0: half of all. An IPv6 network (/64) counts as one address.
  // Of all, kept for this machine and for health checks; an eighth of all at most.
  std::size_t reserved = 16;
  // A client that has sent a request before is closed for another one after so long without one;
  // > 0.
  std::chrono::steady_clock::duration idle = std::chrono::seconds(10);
};

class ClientConnection {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  virtual ~ClientConnection() = default;
  // When the client last sent a whole request or took an answer: `now` in the middle of that,
  // nullopt before its first one, and when nothing more is expected of it.
  [[nodiscard]] virtual std::optional<TimePoint> last_request(TimePoint now) const = 0;
  // Ends it, and has the limiter remove() it.
  virtual void close() = 0;
};

class ConnectionLimiter {
 public:
  using TimePoint = ClientConnection::TimePoint;
  enum class Place : std::uint8_t { kNone, kOrdinary, kReserved };

  explicit ConnectionLimiter(const ConnectionLimits& limits);

  // The place for a client that connects from `address`, which may have closed another connection
  // for it; kReserved only when there is no other and `may_use_reserved`.
  Place make_room(const asio::ip::address& address, bool may_use_reserved, TimePoint now);
  // The client is there. Requires: `place` is what make_room just said of this address, and the
  // connection is removed before it goes.
  void add(ClientConnection& connection, const asio::ip::address& address, Place place,
           TimePoint now);
  void remove(ClientConnection& connection);

 private:
  // The first is closed first: last request, accepted, which.
  using Rank = std::tuple<std::optional<TimePoint>, TimePoint, ClientConnection*>;
  using Ranking = std::set<Rank>;
  struct Entry {
    Rank rank;
    Place place;
    asio::ip::address address;
  };

  bool close_idle(const Ranking& ranking, TimePoint now);
  void insert(const Entry& entry);
  void erase(const Entry& entry);

  std::size_t ordinary_max_;
  std::size_t reserved_max_;
  std::size_t per_address_max_;
  std::chrono::steady_clock::duration idle_;
  std::map<ClientConnection*, Entry> entries_;
  Ranking ordinary_;
  Ranking reserved_;
  std::map<asio::ip::address, Ranking> by_address_;  // the ordinary ones
};

// What the log says of a client that found no place.
constexpr const char* kAllBusy = "the port is at its connection limit and all connections are busy";

// The address itself; an IPv4 one that came through an IPv6 socket as IPv4.
asio::ip::address plain_address(const asio::ip::address& address);

}  // namespace brigade::api
