// What a shard goes on with when most of its voters are lost for good (protocol 3.12).
//
// One copy is the beginning of a new group with one voter. Nobody can tell what the lost voters had
// committed last, so numbers of entries, terms and replicas go on far behind theirs. Buckets keep
// what the copy knows, less what the operator withholds.
#pragma once

#include <vector>

#include "node/shard/replica.h"

namespace brigade::node {

struct LastCopy {
  TokenStore store;
  raft::EntryId end;      // of its log, all of it applied
  raft::ReplicaId there;  // the last one on this node; zero: there was none
  Bug bug = Bug::kNone;
  KeySeed seed = {};  // this node's; the copy may have missed a restore
  int withhold = 0;   // percent of its size that every bucket loses
  std::int64_t wall_ms = 0;
};

struct RecoveredShard {
  raft::ReplicaId self;  // the only voter
  ReplicaState state;
};

// Where the log of a shard can have ended of which no copy is left: a change of limits had this
// index. Earlier recoveries count.
[[nodiscard]] raft::EntryId last_known(std::uint64_t index);

// `members`: every node that may have had a replica.
[[nodiscard]] RecoveredShard recovered(LastCopy copy, NodeId self,
                                       const std::vector<NodeId>& members);

}  // namespace brigade::node
