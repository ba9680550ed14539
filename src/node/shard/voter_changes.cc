#include "node/shard/voter_changes.h"

#include <algorithm>
#include <limits>

#include "base/coverage.h"
#include "node/types/replica_id.h"

namespace brigade::node {
namespace {

// A learner this close behind the commit index may vote: an election then waits for nothing long.
constexpr std::uint64_t kCaughtUpWithin = 128;
// Without a step forward for so long a learner is replaced. A snapshot is one step, however large.
constexpr base::Duration kLearnsWithin = std::chrono::minutes(60);
constexpr base::Duration kAvoidedFor = std::chrono::minutes(5);

}  // namespace

// A leader that drains would be handed leadership straight back. Only one that leaves for good must
// move it all the same: as long as it leads, it cannot be replaced.
void VoterChanges::note(const std::vector<PlacementCandidate>& candidates) {
  ineligible_.clear();
  leading_.clear();
  far_.clear();
  slow_.clear();
  lagging_.clear();
  const auto self = std::ranges::find(candidates, node_of(core_.self()), &PlacementCandidate::node);
  bool leaves = false;
  for (const PlacementCandidate& candidate : candidates) {
    if (self != candidates.end() && candidate.region != self->region) {
      far_.insert(candidate.node);
    }
    if (candidate.slow) {
      slow_.insert(candidate.node);
    }
    if (candidate.lags) {
      lagging_.insert(candidate.node);
    }
    leading_[candidate.node] = candidate.leading;
    leaves = leaves || (candidate.node == node_of(core_.self()) &&
                        candidate.eligibility == Eligibility::kExcluded);
    if (candidate.draining || candidate.eligibility == Eligibility::kExcluded) {
      ineligible_.insert(candidate.node);
    }
  }
  must_go_ = ineligible_.contains(node_of(core_.self()));
  if (leaves && !has_successor()) {
    COVERED("a leader that leaves has none but draining voters to hand its office to");
    for (const PlacementCandidate& candidate : candidates) {
      if (candidate.eligibility != Eligibility::kExcluded) {
        ineligible_.erase(candidate.node);
      }
    }
  }
}

bool VoterChanges::has_far_voter() const {
  return !far_.empty() && std::ranges::any_of(core_.membership().progress, [&](const auto& one) {
    return far_.contains(node_of(one.first));
  });
}

bool VoterChanges::is_outrun() const {
  if (!slow_.contains(node_of(core_.self()))) {
    return false;
  }
  const auto voters = core_.membership().voters.ids();
  const auto count_without = [&](const std::set<base::NodeId>& nodes) {
    return std::ranges::count_if(
        voters, [&](auto id) { return !nodes.contains(node_of(id)) && is_there(id); });
  };
  return count_without(slow_) > 0 && 2 * count_without(lagging_) > std::ssize(voters);
}

bool VoterChanges::has_successor() const {
  const auto voters = core_.membership().voters.ids();
  return std::any_of(voters.begin(), voters.end(), [&](const raft::ReplicaId id) {
    return id != core_.self() && !ineligible_.contains(node_of(id));
  });
}

std::optional<raft::ReplicaId> VoterChanges::successor(bool behind, bool near) const {
  const auto ids = core_.membership().voters.ids();
  std::vector<raft::ReplicaId> order(ids.upper_bound(core_.self()), ids.end());
  order.insert(order.end(), ids.begin(), ids.lower_bound(core_.self()));
  const auto rank = [&](auto id) { return std::pair(slow_.contains(node_of(id)), leading(id)); };
  std::optional<raft::ReplicaId> best;
  for (const raft::ReplicaId id : order) {
    const auto progress = core_.membership().progress.find(id);
    if (!ineligible_.contains(node_of(id)) && progress != core_.membership().progress.end() &&
        progress->second.active() && !(near && far_.contains(node_of(id))) &&
        (behind || core_.keeps_up(id)) && (must_go_ || !slow_.contains(node_of(id))) &&
        (!best || rank(id) < rank(*best))) {
      best = id;
    }
  }
  return best;
}

std::size_t VoterChanges::leading(raft::ReplicaId replica) const {
  const auto found = leading_.find(node_of(replica));
  return found == leading_.end() ? 0 : found->second;
}

bool VoterChanges::is_there(raft::ReplicaId voter) const {
  return voter == core_.self() || core_.membership().progress.at(voter).active_lately();
}

// While one is missed, whoever leads knows best since when.
bool VoterChanges::all_there() const {
  const auto voters = core_.membership().voters.ids();
  return std::all_of(voters.begin(), voters.end(), [&](auto id) { return is_there(id); });
}

bool VoterChanges::keeps_quorum(const raft::ConfChange& change) const {
  std::set<raft::ReplicaId> voters = core_.membership().voters.incoming.voters();
  for (const raft::SingleChange& one : change.changes) {
    if (one.kind == raft::ChangeKind::kAddVoter) {
      voters.insert(one.replica);
    } else if (one.kind == raft::ChangeKind::kRemove) {
      voters.erase(one.replica);
    }
  }
  // A node can be removed within the second for which it still counts as heard from.
  const auto there = std::ranges::count_if(
      voters, [&](auto id) { return is_there(id) && !store_.removed(node_of(id)); });
  return 2 * static_cast<std::size_t>(there) > voters.size();
}

bool VoterChanges::leads_too_many() const {
  const auto next = successor(false, false);
  return next && all_there() && leading(core_.self()) >= leading(*next) + 2;
}

raft::ReplicaId VoterChanges::fresh_id(base::NodeId node) const {
  const std::uint16_t last = store_.last_generation(node);
  return last == std::numeric_limits<std::uint16_t>::max()
             ? raft::ReplicaId()
             : replica_id(node, static_cast<std::uint16_t>(last + 1));
}

void VoterChanges::note_seen(base::TimePoint now) {
  const auto& members = core_.membership().progress;
  for (const auto& [id, progress] : members) {
    const auto seen = last_seen_.try_emplace(id, now).first;
    seen->second = progress.active() ? now : seen->second;
  }
  std::erase_if(last_seen_, [&](const auto& one) { return !members.contains(one.first); });
}

bool VoterChanges::has_replica(base::NodeId node) const {
  const auto& members = core_.membership().progress;
  return std::any_of(members.begin(), members.end(),
                     [&](const auto& one) { return node_of(one.first) == node; });
}

bool VoterChanges::is_wrong(base::NodeId node) const {
  return std::ranges::any_of(core_.membership().progress, [&](const auto& one) {
    return node_of(one.first) == node &&
           (check_.wrong().contains(one.first) || one.second.has_lost_entries());
  });
}

ClusterVersion VoterChanges::known_by_all(const PlacementOrder& order) const {
  ClusterVersion all = order.guests_know;
  for (const PlacementCandidate& candidate : order.candidates) {
    const bool comes_back =
        candidate.eligibility <= Eligibility::kKept && !store_.removed(candidate.node);
    if (comes_back || has_replica(candidate.node)) {
      all = std::min(all, candidate.version);
    }
  }
  return all;
}

void VoterChanges::give_up_learners(std::vector<PlacementCandidate>& candidates,
                                    base::TimePoint now) {
  const raft::Membership& members = core_.membership();
  std::erase_if(learned_, [&](const auto& one) { return !members.learners.contains(one.first); });
  for (const raft::ReplicaId learner : members.learners) {
    const raft::Index match = members.progress.at(learner).match();
    auto& [reached, since] = learned_.try_emplace(learner, match, now).first->second;
    if (match > reached) {
      reached = match;
      since = now;
    } else if (match < core_.log().committed() && now - since >= kLearnsWithin) {
      COVERED("a learner that gets no further is given up");
      avoided_until_[node_of(learner)] = now + kAvoidedFor;
    }
  }
  for (PlacementCandidate& candidate : candidates) {
    const auto avoided = avoided_until_.find(candidate.node);
    if (avoided != avoided_until_.end() && now < avoided->second &&
        candidate.eligibility == Eligibility::kEligible) {
      candidate.eligibility = Eligibility::kKept;
    }
  }
}

// Others may have to go as well, and can.
bool VoterChanges::keep_for_now(const raft::ConfChange& change,
                                std::vector<PlacementCandidate>& candidates) {
  bool kept = false;
  for (const raft::SingleChange& one : change.changes) {
    for (PlacementCandidate& candidate : candidates) {
      if (one.kind == raft::ChangeKind::kRemove && candidate.node == node_of(one.replica) &&
          candidate.eligibility > Eligibility::kKept) {
        candidate.eligibility = Eligibility::kKept;
        kept = true;
      }
    }
  }
  return kept;
}

void VoterChanges::replace_before_stops(std::vector<PlacementCandidate>& candidates) const {
  const auto& voters = core_.membership().voters.incoming.voters();
  std::vector<PlacementCandidate*> absent;
  for (PlacementCandidate& candidate : candidates) {
    const auto is_absent = [&](raft::ReplicaId id) {
      return node_of(id) == candidate.node && (candidate.stopping || !is_there(id));
    };
    if (candidate.eligibility != Eligibility::kEligible && std::ranges::any_of(voters, is_absent)) {
      absent.push_back(&candidate);
    }
  }
  if (voters.size() > 2 && 2 * absent.size() >= voters.size() &&
      std::ranges::any_of(absent, &PlacementCandidate::stopping)) {
    COVERED("voters are replaced because a stop would cost their shard the majority");
    for (PlacementCandidate* const one : absent) {
      one->eligibility = std::max(one->eligibility, Eligibility::kLost);
    }
  }
}

std::optional<raft::ConfChange> VoterChanges::next(const PlacementOrder& order,
                                                   base::TimePoint now) {
  note_seen(now);
  if (core_.transferring() || core_.changing_conf()) {
    return std::nullopt;
  }
  const raft::Membership& members = core_.membership();
  PlacementView view{.shard = store_.shard(),
                     .replicas = order.replicas,
                     .leader = node_of(core_.self()),
                     .candidates = order.candidates,
                     .voters = members.voters.incoming.voters(),
                     .learners = members.learners,
                     .balance = order.balance && all_there()};
  std::set<base::NodeId> heard;
  for (const auto& [id, at] : last_seen_) {
    if (now - at < order.silence) {
      heard.insert(node_of(id));
    }
  }
  for (PlacementCandidate& candidate : view.candidates) {
    candidate.fresh = fresh_id(candidate.node);
    const bool only_gossip_fails =
        candidate.eligibility == Eligibility::kLost && heard.contains(candidate.node);
    const bool cannot_read_log = candidate.eligibility == Eligibility::kEligible &&
                                 candidate.version < store_.meta().version;
    if (store_.removed(candidate.node) || is_wrong(candidate.node)) {
      candidate.eligibility = Eligibility::kExcluded;
    } else if (only_gossip_fails || cannot_read_log) {
      candidate.eligibility = Eligibility::kKept;
    }
  }
  replace_before_stops(view.candidates);
  give_up_learners(view.candidates, now);
  for (const raft::ReplicaId learner : members.learners) {
    const raft::Progress& progress = members.progress.at(learner);
    if (progress.state() == raft::ProgressState::kReplicate &&
        progress.match().next(kCaughtUpWithin) >= core_.log().committed()) {
      view.caught_up.insert(learner);
    }
  }
  auto change = next_placement(view);
  while (change && !keeps_quorum(*change)) {
    COVERED("a voter stays as long as the shard would stand still without it");
    change = keep_for_now(*change, view.candidates) ? next_placement(view) : std::nullopt;
  }
  return change;
}

}  // namespace brigade::node
