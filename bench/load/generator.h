// Sends requests for many keys to several servers, and measures when each is answered.
#pragma once

#include <cstdint>
#include <deque>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include <poll.h>

#include "connection.h"
#include "keys.h"
#include "owners.h"

namespace brigade::load {

struct Settings {
  std::vector<std::uint16_t> ports;
  std::string request;     // each {key} in it is replaced by a key, and each {id} by a new id
  std::string after;       // a request that follows each pipeline, and is not measured
  std::uint64_t skip = 0;  // the number of the first key
  std::string owners_of;   // a limit: each key goes to its owner. Empty: to the servers in turn
  std::size_t connections = 48;  // to all servers together
  std::size_t pipeline = 1;
  std::uint64_t keys = 1'000'000;
  Spread spread = Spread::kUniform;
  std::uint64_t seed = 1;
  // Requests a second, as a Poisson process. With 0 each connection sends `pipeline` requests as
  // soon as its earlier ones are answered.
  double rate = 0;
  // Sending ends after this time or this many requests, whichever comes first.
  double seconds = 1;
  std::uint64_t requests = std::numeric_limits<std::uint64_t>::max();
};

class Generator {
 public:
  explicit Generator(const Settings& settings);

  // Returns the latency of every request. At a fixed rate it counts from the time at which the
  // request was due, so a server that stalls is charged for all requests that it held up.
  std::vector<Clock::duration> run();

 private:
  struct Server {
    std::deque<Connection> connections;
    std::deque<std::string> keys;  // drawn for this server and not sent yet
  };

  Server& draw_key();
  void add_request(Server& server, Connection& connection, Clock::time_point due);
  void keep_busy(Clock::time_point end);
  void keep_rate(Clock::time_point end);
  void fill(Server& server, Connection& connection);
  void receive(Clock::time_point until);
  [[nodiscard]] bool all_answered() const;

  Settings settings_;
  Keys keys_;
  std::optional<Owners> owners_;
  std::vector<Server> servers_;
  std::vector<pollfd> polled_;  // every connection, in the order of servers_
  std::uint64_t drawn_ = 0;
  std::uint64_t sent_ = 0;
  std::vector<Clock::duration> latencies_;
};

}  // namespace brigade::load
