#include "node/cluster/version_check.h"

#include <algorithm>

#include "node/shard/replica.h"

namespace brigade::node {

std::optional<Refusal> refusal_below(ClusterVersion needed, const NodeContext& node,
                                     const std::string& subject) {
  ClusterVersion logged = kOldestVersion;
  for (const auto& [shard, replica] : node.replicas) {
    logged = std::max(logged, replica->store().meta().version);
  }
  if (needed <= logged) {
    return std::nullopt;  // requests ask too, and must not walk through all guests
  }
  // Where all members know a version, the cluster rises to it in a moment.
  ClusterVersion version = node.config.version;
  for (const auto& [id, peer] : node.members.peers()) {
    version = peer.state == "left" ? version : std::min(version, peer.version);
  }
  version = std::max(version, logged);
  if (needed <= version) {
    return std::nullopt;
  }
  return Refusal::conflict(subject + " needs version " + std::to_string(needed) +
                           " of the cluster, which is at " + std::to_string(version) +
                           " until every member runs a newer program: see `brigade members`");
}

}  // namespace brigade::node
