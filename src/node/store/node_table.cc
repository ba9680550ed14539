#include "node/store/node_table.h"

namespace brigade::node {

void NodeTable::note_replica(NodeId node, std::uint16_t generation) {
  if (generation > last_generation(node)) {
    NodeRecord& record = nodes_.try_emplace(node, NodeRecord{.node = node}).first->second;
    record.generation = generation;
    writes_.touch(record);
  }
}

bool NodeTable::remove(NodeId node) {
  if (!node || (nodes_.size() >= kMaxNodes && !nodes_.contains(node))) {
    return false;
  }
  NodeRecord& record = nodes_.try_emplace(node, NodeRecord{.node = node}).first->second;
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
