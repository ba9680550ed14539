// A shard's leader and its voters: who could lead next, and which change of the voters is due
// (protocol 3.8, 8.4).
//
// Threads: single-threaded (owner: replica).
#pragma once

#include <limits>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/time.h"
#include "node/leader/leader_context.h"
#include "node/shard/state_check.h"
#include "node/shard/voter_placement.h"
#include "node/store/token_store.h"
#include "raft/core.h"

namespace brigade::node {

// What a node's leaders are to aim at.
struct PlacementOrder {
  std::vector<PlacementCandidate> candidates;  // without ids of fresh replicas
  std::size_t replicas = 3;
  // A voter is given up only when Raft heard nothing of it for so long either.
  base::Duration silence{0};
  // This shard may take a step now that only levels the nodes.
  bool balance = false;
  // Guests are no candidates. All that live know this version.
  ClusterVersion guests_know = std::numeric_limits<ClusterVersion>::max();
};

class VoterChanges final : public Successors {
 public:
  // All must outlive this.
  VoterChanges(const raft::Core& core, const TokenStore& store, const StateCheck& check)
      : core_(core), store_(store), check_(check) {}

  // Leadership is not handed to nodes that drain or leave.
  void note(const std::vector<PlacementCandidate>& candidates);
  [[nodiscard]] bool ineligible(base::NodeId node) const override {
    return ineligible_.contains(node);
  }
  [[nodiscard]] bool has_far_voter() const override;
  [[nodiscard]] bool is_outrun() const override;
  // Some other voter, up to date or not, may lead next.
  [[nodiscard]] bool has_successor() const override;
  // Of the voters that may lead and have all committed entries, the one whose node leads the fewest
  // shards, and the next one in order among equals. `behind`: also of those that lack some.
  [[nodiscard]] std::optional<raft::ReplicaId> successor(bool behind, bool near) const override;
  // All voters are there, and this node leads at least two shards more than the successor's.
  [[nodiscard]] bool leads_too_many() const;

  // The newest version that all members know, and all who may come back.
  [[nodiscard]] ClusterVersion known_by_all(const PlacementOrder& order) const;
  // The next step towards where the voters should be. Requires: this replica leads.
  std::optional<raft::ConfChange> next(const PlacementOrder& order, base::TimePoint now);
  // It leads no more.
  void clear() {
    last_seen_.clear();
    learned_.clear();
  }

 private:
  void note_seen(base::TimePoint now);
  // False: it removes nobody who is to go.
  static bool keep_for_now(const raft::ConfChange& change,
                           std::vector<PlacementCandidate>& candidates);
  // Learners that get no further are given up, and their nodes left alone for a while.
  void give_up_learners(std::vector<PlacementCandidate>& candidates, base::TimePoint now);
  [[nodiscard]] bool has_replica(base::NodeId node) const;
  // What it has of this shard is not what the others have.
  // Gives up the voters that stop or are missed, if those are half of all or more.
  void replace_before_stops(std::vector<PlacementCandidate>& candidates) const;
  [[nodiscard]] bool is_wrong(base::NodeId node) const;
  [[nodiscard]] raft::ReplicaId fresh_id(base::NodeId node) const;
  [[nodiscard]] std::size_t leading(raft::ReplicaId replica) const;
  [[nodiscard]] bool is_there(raft::ReplicaId voter) const;
  [[nodiscard]] bool all_there() const;
  // Most of those who vote after this change are there.
  [[nodiscard]] bool keeps_quorum(const raft::ConfChange& change) const;

  const raft::Core& core_;
  const TokenStore& store_;
  const StateCheck& check_;
  std::set<base::NodeId> ineligible_;
  std::set<base::NodeId> slow_;
  std::set<base::NodeId> lagging_;  // of those
  bool must_go_ = false;            // this node drains or leaves, so a slow successor will do
  std::set<base::NodeId> far_;      // in other regions
  std::map<base::NodeId, std::size_t> leading_;  // shards, as each node said last
  std::map<raft::ReplicaId, base::TimePoint> last_seen_;
  std::map<raft::ReplicaId, std::pair<raft::Index, base::TimePoint>> learned_;  // and since when
  std::map<base::NodeId, base::TimePoint> avoided_until_;
};

}  // namespace brigade::node
