// The last hour of a limit with ceilings: what each node admitted, and its ceiling.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/types/admin.h"

namespace brigade::api {

class LimitServers {
 public:
  // In tokens per second.
  struct Sample {
    std::int64_t at_ms = 0;
    double admitted = 0;  // since the node's answer before
    std::optional<double> ceiling;
  };
  struct Server {
    std::vector<Sample> samples;  // oldest first
    std::int64_t answered_ms = 0;
    node::Tokens admitted_total;
  };

  void add(const node::LimitView& limit, std::int64_t wall_ms);
  [[nodiscard]] const std::map<std::string, Server>& by_node() const { return servers_; }

 private:
  std::map<std::string, Server> servers_;
};

}  // namespace brigade::api
