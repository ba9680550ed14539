// The last hour of a spread limit: the size of each node's share.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/types/admin.h"

namespace brigade::api {

class LimitShares {
 public:
  struct Sample {
    std::int64_t at_ms = 0;
    double burst = 0;
    std::vector<double> sizes;  // as nodes(); 0 for a node that did not answer
  };

  void add(const node::LimitView& limit, std::int64_t wall_ms);
  // Those that had a share in some sample, by name.
  [[nodiscard]] const std::vector<std::string>& nodes() const { return nodes_; }
  [[nodiscard]] const std::vector<Sample>& samples() const { return samples_; }  // oldest first

 private:
  void forget_nodes_without_shares();

  std::vector<std::string> nodes_;
  std::vector<Sample> samples_;
};

}  // namespace brigade::api
