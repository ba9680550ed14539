// One connection to a server on loopback that speaks the Redis protocol (RESP2) or HTTP/1.1.
// Throws std::runtime_error when the connection ends or the server answers with an error. Brigade's
// replies for a request that it could not decide count as answers: its metrics say how many.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace brigade::load {

using Clock = std::chrono::steady_clock;

class Connection {
 public:
  explicit Connection(std::uint16_t port);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Queues a request. Its latency counts from `due`, and without that is not measured.
  void add(std::string_view request, std::optional<Clock::time_point> due);
  // Writes all queued requests at once.
  void flush();
  // Reads once, and appends the latency of each request that is answered now.
  void receive(std::vector<Clock::duration>& latencies);
  // Sends one request and waits for its reply. Requires: nothing is unanswered.
  std::string ask(std::string_view request);

  [[nodiscard]] std::size_t unanswered() const { return due_.size(); }
  [[nodiscard]] int descriptor() const { return socket_; }

 private:
  void read_more();

  int socket_;
  std::string out_;
  std::string in_;
  std::deque<std::optional<Clock::time_point>> due_;
};

}  // namespace brigade::load
