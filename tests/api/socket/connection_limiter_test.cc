#include "api/socket/connection_limiter.h"

#include <deque>
#include <string>

#include <doctest/doctest.h>

namespace brigade::api::connection_limiter_test {

using Place = ConnectionLimiter::Place;
using TimePoint = ClientConnection::TimePoint;

TimePoint at(int seconds) {
  return TimePoint(std::chrono::seconds(seconds));
}

struct Client final : ClientConnection {
  explicit Client(ConnectionLimiter& owner) : limiter(owner) {}
  std::optional<TimePoint> last_request(TimePoint now) const override { return busy ? now : last; }
  void close() override {
    closed = true;
    limiter.remove(*this);
  }

  ConnectionLimiter& limiter;
  std::optional<TimePoint> last;
  bool busy = false;
  bool closed = false;
};

struct World {
  ConnectionLimiter limiter;
  std::deque<Client> clients;
  Place place = Place::kNone;  // the last one's

  // Nobody when there is no place.
  Client* connect(const std::string& address, int second, bool may_use_reserved = true) {
    const auto from = asio::ip::make_address(address);
    place = limiter.make_room(from, may_use_reserved, at(second));
    if (place == Place::kNone) {
      return nullptr;
    }
    Client& client = clients.emplace_back(limiter);
    limiter.add(client, from, place, at(second));
    return &client;
  }
};

TEST_CASE(
    "the oldest connection that never asked makes room first, then who was idle for longest") {
  World world{ConnectionLimiter({.all = 3, .per_address = 3})};
  Client& pooled = *world.connect("10.0.0.1", 0);
  pooled.last = at(1);
  Client& older = *world.connect("10.0.0.2", 2);
  Client& newer = *world.connect("10.0.0.3", 3);
  Client& fourth = *world.connect("10.0.0.4", 4);
  CHECK(older.closed);
  CHECK_FALSE(newer.closed);
  newer.last = at(5);
  fourth.last = at(6);
  // All have asked: none of them lately enough to be closed, then the first.
  CHECK(world.connect("10.0.0.5", 10) == nullptr);
  CHECK(world.connect("10.0.0.5", 11) != nullptr);
  CHECK(pooled.closed);
  CHECK_FALSE(newer.closed);
}

TEST_CASE("nobody who is in the middle of a request or an answer is closed") {
  World world{ConnectionLimiter({.all = 2, .per_address = 2})};
  Client& first = *world.connect("10.0.0.1", 0);
  Client& second = *world.connect("10.0.0.1", 0);
  first.busy = second.busy = true;
  CHECK(world.connect("10.0.0.2", 1000) == nullptr);
  second.busy = false;
  second.last = at(1000);
  CHECK(world.connect("10.0.0.2", 1009) == nullptr);
  CHECK(world.connect("10.0.0.2", 1010) != nullptr);
  CHECK_FALSE(first.closed);
  CHECK(second.closed);
}

TEST_CASE("one address has half of all places, and makes room for itself beyond that") {
  World world{ConnectionLimiter({.all = 6})};
  Client& other = *world.connect("10.0.0.9", 0);
  for (int i = 0; i < 20; ++i) {
    CHECK(world.connect("10.0.0.1", 1) != nullptr);
  }
  CHECK_FALSE(other.closed);
  int open = 0;
  for (Client& client : world.clients) {
    open += client.closed ? 0 : 1;
    client.busy = true;
  }
  CHECK(open == 4);
  CHECK(world.connect("10.0.0.1", 100) == nullptr);
  CHECK(world.connect("::ffff:10.0.0.1", 100) == nullptr);
  CHECK(world.connect("10.0.0.2", 100) != nullptr);
}

TEST_CASE("an IPv6 network counts as one address") {
  World world{ConnectionLimiter({.all = 4})};
  world.connect("2001:db8::1", 0)->busy = true;
  world.connect("2001:db8::2", 0)->busy = true;
  CHECK(world.connect("2001:db8::3", 100) == nullptr);
  CHECK(world.connect("2001:db8:0:1::3", 100) != nullptr);
}

TEST_CASE("IPv4 clients behind NAT64 count by their own addresses") {
  World world{ConnectionLimiter({.all = 4})};
  world.connect("64:ff9b::192.0.2.1", 0)->busy = true;
  world.connect("192.0.2.1", 0)->busy = true;
  CHECK(world.connect("64:ff9b::192.0.2.1", 100) == nullptr);
  CHECK(world.connect("64:ff9b::192.0.2.2", 100) != nullptr);
}

TEST_CASE("the last places are for who may use them, and idle ones there make room as well") {
  World world{ConnectionLimiter({.all = 16, .per_address = 16, .reserved = 2})};
  for (int i = 0; i < 14; ++i) {
    world.connect("10.0.0.1", 0)->busy = true;
    CHECK(world.place == Place::kOrdinary);
  }
  CHECK(world.connect("10.0.0.2", 1, false) == nullptr);
  Client& idle = *world.connect("10.0.0.2", 1);
  CHECK(world.place == Place::kReserved);
  CHECK(world.connect("10.0.0.2", 2) != nullptr);
  CHECK(world.connect("10.0.0.3", 3) != nullptr);
  CHECK(world.place == Place::kReserved);
  CHECK(idle.closed);
  world.clients.front().close();
  CHECK(world.connect("10.0.0.4", 4, false) != nullptr);
  CHECK(world.place == Place::kOrdinary);
}

}  // namespace brigade::api::connection_limiter_test
