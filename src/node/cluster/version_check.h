// The node that is asked checks the cluster's version itself, because a leader with an older
// program would skip the fields that it does not know (protocol 8.5).
#pragma once

#include <optional>
#include <string>

#include "node/cluster/outbox.h"
#include "node/types/admin.h"

namespace brigade::node {

// Nullopt if the cluster is at the needed version, or is about to be. `subject` begins the message.
[[nodiscard]] std::optional<Refusal> refusal_below(ClusterVersion needed, const NodeContext& node,
                                                   const std::string& subject);

}  // namespace brigade::node
