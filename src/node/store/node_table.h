// What a shard remembers about a node: the newest replica id that it had here, and whether it
// was removed from the cluster.
//
// Threads: single-threaded (owner: token store). Limits: the latest kMaxNodes removals, and as many
// other nodes. Below kGuestsVersion, nothing is forgotten, and removals are refused beyond so many
// nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "node/store/pending_writes.h"
#include "node/types/records.h"

namespace brigade::node {

class NodeTable {
 public:
  static constexpr std::size_t kMaxNodes = 10'000;

  // Marks the node's replica ids up to `generation` as used.
  void note_replica(NodeId node, std::uint16_t generation);
  // Call with the nodes that have replicas, whenever those change. Of the others, those that have
  // had none for longest are forgotten.
  void note_placed(const std::set<NodeId>& placed);
  // Marks the node as removed. False: the id is empty, or the table is full.
  bool remove(NodeId node, ClusterVersion version = kNewestVersion);

  [[nodiscard]] std::uint16_t last_generation(NodeId node) const;
  [[nodiscard]] bool removed(NodeId node) const;
  [[nodiscard]] const std::map<NodeId, NodeRecord>& all() const { return nodes_; }

  // False: the node has a record already.
  bool restore(const NodeRecord& record) { return nodes_.emplace(record.node, record).second; }
  [[nodiscard]] PendingWrites& writes() { return writes_; }

 private:
  // Makes room among the removed nodes, or among the others, and returns the next number there.
  std::uint32_t next_order(bool removed);

  std::map<NodeId, NodeRecord> nodes_;
  PendingWrites writes_;
};

}  // namespace brigade::node
