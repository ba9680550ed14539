// Which replicas a node has: they begin when a shard's leader speaks to them, end when the
// committed configuration leaves them out, and leave a tombstone (protocol 3.11). And where those
// that lead want others (protocol 8.4).
//
// Threads: single-threaded (owner: node).
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "node/cluster/outbox.h"
#include "node/shard/voter_placement.h"

namespace brigade::node {

class MemoryBudget;
struct ReplicaConfig;

class ReplicaHost {
 public:
  // All must outlive this. `replicas` is changed by this only.
  ReplicaHost(const NodeContext& node, Replicas& replicas, const Codec& codec);

  [[nodiscard]] const Codec& codec() const { return codec_; }
  [[nodiscard]] MemoryBudget& memory() { return *memory_; }

  [[nodiscard]] ReplicaConfig config_of(ShardId shard, raft::ReplicaId self) const;
  // One that storage kept, or that this node founds.
  void add(const ReplicaConfig& config, const ReplicaState& state, Instant now);
  // What this node knows of a shard without having a copy of it.
  struct Known {
    const ConfigsByName& limits;
    Version version;  // of the newest change that its leader told
    std::int64_t wall_ms = 0;
  };
  // Most voters of this shard are lost for good: it goes on from what is here, or anew with what is
  // known. Requires: their sessions have ended, and nobody else does the same.
  void recover(ShardId shard, const Known& known, int withhold, Instant now);
  // Storage kept the tombstone of one that was removed.
  void had(ShardId shard, raft::ReplicaId id) { slots_[shard] = {.id = id, .removed = true}; }

  void received(ShardId shard, const raft::Message& message, Instant now);
  void persisted(GroupWrite write, Instant now);
  void on(NodeId from, const ReplicaGone& gone);
  // A part of a snapshot, or how much of one has arrived.
  template <class Message>
  void on(NodeId from, const Message& message, Instant now);
  // Somebody who knows says that this node was removed for good.
  [[nodiscard]] bool node_removed() const { return node_removed_; }

  // This node drains, or leaves for good.
  struct Phase {
    bool draining = false;
    bool leaving = false;
    bool stopping = false;
  };
  // Ends replicas that were left out. True: place() is due.
  bool run(const Phase& phase, Instant now);
  void place(const Phase& phase, Instant now);
  // Before any other write of this turn.
  void flush(Actions& out);
  [[nodiscard]] TimePoint next_deadline(const Phase& phase, Instant now) const;

  // Requests decided here as a shard's leader, for this node and for others, since it began.
  [[nodiscard]] std::uint64_t decided() const;
  [[nodiscard]] BanTotals ban_totals() const;

  // When the latest window began that a replica here has logged.
  [[nodiscard]] std::int64_t logged_wall_ms() const;
  // A node that is slow hands its shards over (protocol 8.8).
  void set_load(const LoadReport& load) { load_ = load; }
  // The other nodes that vote in a shard of which this one has a replica.
  [[nodiscard]] std::set<NodeId> fellow_voters() const;
  // The same for each of those shards, if its replica has a configuration.
  [[nodiscard]] std::map<ShardId, std::set<NodeId>> fellow_voters_by_shard() const;

  // What placement may do with this node.
  [[nodiscard]] Eligibility eligibility(const MemberInfo& peer, Instant now) const;

 private:
  void end(ShardId shard);
  void retire(ShardId shard);
  Replica* addressee(ShardId shard, const raft::Message& message, Instant now);
  [[nodiscard]] Replica* find(ShardId shard) const;
  // Tells the sender if its replica was left out.
  [[nodiscard]] bool is_from_removed(const Replica* mine, const raft::Message& message);
  void probe_removal(const Replica& replica);
  std::vector<PlacementCandidate> candidates(const Phase& phase, Instant now);
  // Since when members are missed, and who is new. `placed`: those that are in a shard of this
  // node.
  void follow_members(const std::set<NodeId>& placed, TimePoint now);
  // For a while now nobody came, went, or began or ended to drain.
  bool is_calm(const std::vector<PlacementCandidate>& candidates, TimePoint now);
  [[nodiscard]] std::size_t leading() const;  // replicas here that lead

  NodeContext node_;
  Replicas& replicas_;
  const Codec& codec_;
  std::shared_ptr<MemoryBudget> memory_;
  std::map<ShardId, ReplicaSlot> slots_;  // of replicas here, and of removed ones
  std::vector<GroupWrite> slot_writes_;
  std::uint64_t decided_ = 0;                 // by replicas that are here no more
  BanTotals ban_totals_;                      // likewise
  std::map<NodeId, TimePoint> missed_since_;  // with replicas, but not live; slow line
  std::map<NodeId, TimePoint> gone_since_;    // the same, with or without replicas
  std::set<NodeId> newcomers_;                // members that were seen without replicas
  TimePoint newcomer_at_ = TimePoint::min();  // when the last one first was
  // The last time. One of them may be replaced before the others have been missed long enough.
  TimePoint several_missed_at_ = TimePoint::min();
  TimePoint next_placement_{};
  TimePoint next_balance_{};
  TimePoint next_removal_probe_{};
  std::map<NodeId, std::pair<Eligibility, bool>>
      eligibilities_;  // when it was looked last; and: drains
  TimePoint changed_at_{};
  bool node_removed_ = false;
  LoadReport load_;
};

}  // namespace brigade::node
