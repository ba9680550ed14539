#include "node/store/node_table.h"

#include <algorithm>

namespace brigade::node {

void NodeTable::note_replica(NodeId node, std::uint16_t generation) {
  if (generation > last_generation(node)) {
    NodeRecord& record = nodes_.try_emplace(node, NodeRecord{.node = node}).first->second;
    record.generation = generation;
    writes_.touch(record);
  }
}

std::uint32_t NodeTable::next_removal() {
  const NodeRecord* oldest = nullptr;
  std::uint32_t latest = 0;
  std::size_t count = 0;
  for (const auto& [id, record] : nodes_) {
    if (record.removed) {
      oldest = oldest == nullptr || record.removal < oldest->removal ? &record : oldest;
      latest = std::max(latest, record.removal);
      ++count;
    }
  }
  if (count >= kMaxNodes) {
    const NodeId id = oldest->node;
    writes_.drop(*oldest);
    nodes_.erase(id);
  }
  return latest + 1;
}

bool NodeTable::remove(NodeId node, ClusterVersion version) {
  const bool makes_room = version >= kGuestsVersion;
  if (!node || (!makes_room && nodes_.size() >= kMaxNodes && !nodes_.contains(node))) {
    return false;
  }
  NodeRecord& record = nodes_.try_emplace(node, NodeRecord{.node = node}).first->second;
  if (makes_room && !record.removed) {
    record.removal = next_removal();
  }
  record.removed = true;
  writes_.touch(record);
  return true;
}

std::uint16_t NodeTable::last_generation(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? std::uint16_t{0} : found->second.generation;
}

bool NodeTable::removed(NodeId node) const {
  const auto found = nodes_.find(node);
  return found != nodes_.end() && found->second.removed;
}

}  // namespace brigade::node
