// The limiters that `brigade-sim servers` compares.
#pragma once

#include "sim/servers/farm.h"
#include "sim/servers/traffic.h"

namespace brigade::sim::servers {

struct Contest {
  explicit Contest(const Farm& farm);

  // Sees each server's queue and present speed, but not how long a request will take.
  Record oracle;
  // One bucket for all servers, and one for each. Both admit 90 % of the healthy capacity.
  Record central;
  Record fixed;
  Record brigade;  // a node beside each server

  // In percent of the oracle's answers in time. Every phase but the first weighs the same.
  [[nodiscard]] double score(const Record& record) const;
};

}  // namespace brigade::sim::servers
