// Where a shard's voters should be, and the one next step towards it. Pure: the shard's leader asks
// again after each step is committed, so that a new leader continues where the old one stopped.
//
// Rules (protocol 3.11, 8.4): as many voters as `replicas` and the cluster's size allow, spread
// over regions and then zones; a learner catches up before it votes; one change at a time; what is
// well placed stays, unless its node has at least two replicas more than another.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "node/types/versions.h"
#include "raft/messages.h"

namespace brigade::node {

// How a node stands with placement.
enum class Eligibility : std::uint8_t {
  kEligible,  // may be given replicas
  kKept,      // keeps what it has: draining, or missed for less than the grace period
  kLost,      // missed for too long: replaced as soon as there is another
  kExcluded   // removed or leaving: must not keep any
};

struct PlacementCandidate {
  base::NodeId node;
  std::string region;
  std::string zone;  // regions may number their zones alike
  Eligibility eligibility = Eligibility::kKept;
  bool draining = false;  // keeps what it has, but no leadership is handed to it
  raft::ReplicaId fresh;  // the id of the next replica here; zero: none is left
  // What it has of all shards, as it said last: a second or two ago.
  std::size_t replicas = 0;
  std::size_t leading = 0;
  ClusterVersion version = kOldestVersion;  // the newest that its program knows
  bool slow = false;                        // it leads only if no other voter can
  bool lags = false;  // it is slow by its disk or loop, and so holds up commits too
  bool stopping = false;
};

struct PlacementView {
  base::ShardId shard;
  std::size_t replicas = 3;
  base::NodeId leader;
  std::vector<PlacementCandidate> candidates;  // every node that counts; others' replicas are kept
  std::set<raft::ReplicaId> voters;
  std::set<raft::ReplicaId> learners;
  std::set<raft::ReplicaId> caught_up;  // learners that may vote
  bool balance = false;                 // a voter may move now only to level the nodes
};

// Nullopt: all is well, or nothing can be done now. Requires: no change is under way.
std::optional<raft::ConfChange> next_placement(const PlacementView& view);

}  // namespace brigade::node
