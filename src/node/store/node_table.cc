#include "node/store/node_table.h"

#include <algorithm>
#include <utility>

namespace brigade::node {

void NodeTable::note_replica(NodeId node, std::uint16_t generation) {
  if (generation > last_generation(node)) {
    NodeRecord& record = nodes_.try_emplace(node, NodeRecord{.node = node}).first->second;
    record.generation = generation;
    writes_.touch(record);
  }
}

void NodeTable::note_placed(const std::set<NodeId>& placed) {
  // Only a node without a replica has a number, and can be forgotten.
  NodeRecord* gone = nullptr;
  for (auto& [id, record] : nodes_) {
    if (!record.removed && placed.contains(id) && std::exchange(record.order, 0) > 0) {
      writes_.touch(record);
    } else if (!record.removed && !placed.contains(id) && record.order == 0) {
      gone = &record;
    }
  }
  // One at a time is enough: a replica comes and goes in two changes or more.
  if (gone != nullptr) {
    gone->order = next_order(false);
    writes_.touch(*gone);
  }
}

std::uint32_t NodeTable::next_order(bool removed) {
  const NodeRecord* oldest = nullptr;
  std::uint32_t latest = 0;
  std::size_t count = 0;
  for (const auto& [id, record] : nodes_) {
    if (record.removed == removed && (removed || record.order > 0)) {
      oldest = oldest == nullptr || record.order < oldest->order ? &record : oldest;
      latest = std::max(latest, record.order);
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
    record.order = next_order(true);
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
