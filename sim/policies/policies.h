// Other ways to keep many nodes within one limit, beside Brigade, under the same loads. Each is
// simpler than what the papers and programs do, and better off: no message is lost or late, and
// what a node says is known everywhere at the same moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "sim/cluster/loads.h"

namespace brigade::sim {

struct PolicyResult {
  std::string broken;  // only Brigade: empty while W <= b held
  double percent = 0;  // of what one bucket without delay admits
  // The most that was admitted in any interval beyond the rate, in bursts: the limit held up to 1.
  double worst = 0;
  double messages = 0;  // per admitted request
};

struct Policy {
  std::string name;
  std::function<PolicyResult(const Load& load, std::uint64_t seed)> run;
};

// Brigade without lending and Brigade come last.
std::vector<Policy> all_policies();

}  // namespace brigade::sim
