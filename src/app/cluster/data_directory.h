// Opens --data at a node's start, and finds out who the node is.
#pragma once

#include <map>
#include <memory>

#include "app/cluster/node_facts.h"
#include "app/options.h"
#include "node/types/actions.h"
#include "storage/disk.h"

namespace brigade::app {

struct DataDirectory {
  std::unique_ptr<storage::Disk> disk;  // null in a guest, which stores nothing
  storage::StoredState contents;
  NodeFacts facts;  // with an id, and with this start counted
  std::map<base::ShardId, node::ReplicaSlot> slots;
};

base::Result<DataDirectory> open_data_directory(const NodeOptions& options);

}  // namespace brigade::app
