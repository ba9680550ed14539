// Whether the limits with an owner that a request names can be decided in one step, and which of
// them need a reservation even if the owner answers at once (protocol 6.30).
#pragma once

#include <bitset>
#include <cstddef>
#include <optional>
#include <span>

#include "node/decide/local_limits.h"

namespace brigade::node {

struct JointPlan {
  std::optional<std::size_t> strict;        // the part that the log decides, after the others
  std::bitset<kRequestLimitsMax> reserves;  // by part
};

// `owned` has the positions of the requests whose limits have an owner.
[[nodiscard]] std::optional<JointPlan> plan_jointly(LocalLimits& limits,
                                                    std::span<const AcquireRequest> requests,
                                                    std::span<const std::size_t> owned);

}  // namespace brigade::node
