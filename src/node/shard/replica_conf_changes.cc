// A replica's part in placement: which configuration it asks for while it leads, and what follows
// when one is applied.
#include <algorithm>
#include <set>

#include "base/coverage.h"
#include "node/shard/replica.h"

namespace brigade::node {

void Replica::switch_conf(const raft::Entry& entry, Instant now) {
  std::vector<raft::ReplicaId> before;
  for (const auto& [id, progress] : core_.membership().progress) {
    before.push_back(id);
  }
  core_.step(raft::SwitchConf{.index = entry.id.index}, now.slow);
  for (const raft::SingleChange& change : entry.change.changes) {
    if (change.kind != raft::ChangeKind::kRemove) {
      store_.note_replica(node_of(change.replica), generation_of(change.replica));
    }
  }
  if (store_.meta().version >= kGuestsVersion) {
    std::set<NodeId> placed;
    for (const auto& [id, progress] : core_.membership().progress) {
      placed.insert(node_of(id));
    }
    store_.note_placed(placed);
  }
  conf_changed_ = true;
  check_.voters_changed();
  changed_ = true;  // looked at anew
  problem_.clear();
  if (!leader_) {
    return;
  }
  for (const raft::ReplicaId id : before) {
    // It may never hear of the entry that left it out: nobody sends it entries any more.
    if (!core_.membership().progress.contains(id)) {
      send(node_of(id), removal_notice(id));
    }
  }
}

bool Replica::is_removed() const {
  const raft::Membership& members = core_.membership();
  return !members.progress.empty() && !members.progress.contains(core_.self());
}

bool Replica::is_removed(raft::ReplicaId other) const {
  const raft::Membership& members = core_.membership();
  return !members.progress.empty() && !members.progress.contains(other) &&
         generation_of(other) <= store_.last_generation(node_of(other));
}

ReplicaGone Replica::removal_notice(raft::ReplicaId other) const {
  return {.shard = config_.shard, .replica = other, .node_removed = store_.removed(node_of(other))};
}

bool Replica::votes_with(NodeId node) const {
  const auto voters = core_.membership().voters.ids();
  return std::any_of(voters.begin(), voters.end(),
                     [&](const raft::ReplicaId voter) { return node_of(voter) == node; });
}

std::vector<RaftSend> Replica::removal_probes() const {
  std::vector<RaftSend> all;
  for (const raft::ReplicaId voter : core_.membership().voters.ids()) {
    if (voter != core_.self()) {
      all.push_back({.to = node_of(voter),
                     .shard = config_.shard,
                     .message = {.from = core_.self(),
                                 .to = voter,
                                 .term = core_.term(),
                                 .body = raft::HeartbeatReply{}}});
    }
  }
  return all;
}

bool Replica::place(const PlacementOrder& order, Instant now) {
  stir();
  placement_.note(order.candidates);
  // Else each step of the handover would wait for the slow disk. Storage keeps the order of writes.
  core_.apply_before_durable(leader_ && placement_.is_outrun());
  if (!leader_) {
    placement_.clear();
    known_by_all_ = placement_.known_by_all(order) >= config_.version ? config_.version : 0;
    return false;
  }
  raise_version(order, now);
  const auto change = placement_.next(order, now.slow);
  if (leader_->rotating()) {
    return false;
  }
  if (change) {
    core_.step(raft::ProposeConf{.change = *change}, now.slow);
    return change->changes.front().kind == raft::ChangeKind::kAddLearner;
  }
  if (placement_.is_outrun()) {
    COVERED("a slow node hands a shard over");
    leader_->rotation().begin_now(now);
    return false;
  }
  if (order.balance && config_.bms_term > base::Duration::zero() && !core_.changing_conf() &&
      placement_.leads_too_many()) {
    COVERED("a node that leads more shards than others hands one over");
    leader_->rotation().begin_now(now);
    return true;
  }
  return false;
}

}  // namespace brigade::node
