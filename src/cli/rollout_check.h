// `brigade health --rollout`: whether Kubernetes may update or scale a StatefulSet now. Its
// controller replaces pods from the last to the first, and waits only for those after the one that
// it deletes. It deletes surplus pods all at once. It asks no disruption budget for either.
#pragma once

#include <cstddef>

#include "cli/api_call.h"
#include "cli/flags.h"

namespace brigade::cli {

// `flags` name the pods in the order of their numbers, and `kept` of them are to remain.
Outcome check_rollout(const NodeFlags& flags, std::size_t kept);

}  // namespace brigade::cli
