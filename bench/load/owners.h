// Which node owns a key, learned as Brigade's client packages learn it: by CLIENT ROUTE.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connection.h"

namespace brigade::load {

class Owners {
 public:
  Owners(const std::vector<std::uint16_t>& ports, std::string limit);

  // Asks a node for the leaders again, if its last answer is old. Blocks meanwhile.
  void follow(Clock::time_point now);
  // The owner's place among the ports; nothing while its shard has no known leader.
  [[nodiscard]] std::optional<std::size_t> of(std::string_view key) const;

 private:
  std::vector<std::string> ask(Connection& node);

  std::string limit_;
  std::deque<Connection> nodes_;
  std::vector<std::string> ids_;  // of nodes_
  std::uint64_t seed_ = 0;
  std::uint64_t placement_ = 0;
  std::vector<std::optional<std::size_t>> leaders_;  // by shard
  Clock::time_point ask_at_;
};

}  // namespace brigade::load
