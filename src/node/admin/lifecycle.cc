#include "node/admin/lifecycle.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/shard/replica.h"

namespace brigade::node {
namespace {

// Nodes that stop at the same time need their shards for so long to settle their advances: for a
// message between regions, a round of authority and a commit.
constexpr Duration kAdvancesSettle = base::seconds(1);
// Their leaders then need them for the last Handovers.
constexpr Duration kHandoverCommits = base::milliseconds(500);
// Where there are spares, nodes that stop at the same time must hear of each other.
constexpr Duration kStopsHeard = base::seconds(1);

// The first entry of its term makes the last Handover void, so it must lead and hand over again.
bool takes_over(const Replica& replica) {
  const raft::Role role = replica.core().role();
  return !replica.serves() && (role == raft::Role::kCandidate || role == raft::Role::kLeader);
}

}  // namespace

// ---- drain ----

void Lifecycle::drain(bool for_good) {
  for_good_ = for_good_ || for_good;
  if (!std::exchange(draining_, true)) {
    limits_.set_draining(true);
  }
}

bool Lifecycle::may_have_advances() const {
  const auto is_regional = [](const auto& one) { return one.second.spec.regional; };
  return regions_.is_active() &&
         (node_.config.regional_throttle || std::ranges::any_of(limits_.configs(), is_regional));
}

// A leader that moves on takes no command any more: what it owes to its own shard goes first.
void Lifecycle::run(Instant now) {
  if (!draining_) {
    if (leaving_) {
      for (auto& [shard, replica] : node_.replicas) {
        replica->begin_step_down(false, now);
      }
    }
    return;
  }
  for (std::uint32_t i = 0; i < node_.config.shards; ++i) {
    // What is out on leases is still spent elsewhere: the share goes back when they are over (L14).
    if (!limits_.lends(ShardId(i)) || node_.config.rules.bug == Bug::kReturnedAroundLeases) {
      sessions_.of(ShardId(i)).end_and_return(now);
    }
  }
  if (has_just_stopped()) {
    const bool lingers = may_have_advances();
    steps_down_at_ = lingers ? now.slow + kAdvancesSettle : now.slow;
    ends_at_ = lingers ? steps_down_at_ + kHandoverCommits : now.slow;
    const auto is_live = [](const auto& one) { return one.second.live; };
    if (std::cmp_greater_equal(std::ranges::count_if(node_.members.peers(), is_live),
                               node_.config.replicas)) {
      ends_at_ = std::max(ends_at_, now.slow + kStopsHeard);
    }
  }
  if (steps_down_at_ != base::kNever && now.slow < steps_down_at_) {
    lingers_until_ = steps_down_at_;
    return;
  }
  lingers_until_ = now.slow < ends_at_ ? ends_at_ : base::kNever;
  for (auto& [shard, replica] : node_.replicas) {
    if (sessions_.of(shard).clear() || node_.config.rules.bug == Bug::kReturnedOnce) {
      replica->begin_step_down(for_good_ && !leaving_, now);
    }
  }
}

// The old sessions are over; this node opens new ones as if it had just started.
std::optional<Refusal> Lifecycle::end_drain(Instant now) {
  if (for_good_) {
    return Refusal::conflict("this node is about to stop or to leave: start it again instead");
  }
  if (!std::exchange(draining_, false)) {
    return std::nullopt;
  }
  limits_.set_draining(false);
  for (std::uint32_t i = 0; i < node_.config.shards; ++i) {
    sessions_.of(ShardId(i)).resume(now);
  }
  for (auto& [shard, replica] : node_.replicas) {
    replica->cancel_step_down(now);
  }
  return std::nullopt;
}

bool Lifecycle::awaits_spare() const {
  return for_good_ && !leaving_ && std::ranges::any_of(node_.replicas, [&](const auto& one) {
           const Replica& replica = *one.second;
           const auto& voters = replica.core().membership().voters;
           std::size_t staying = 0;
           bool has_spare = false;
           for (const auto& [id, peer] : node_.members.peers()) {
             const NodeDigest* const digest = node_.members.digest(id);
             if (peer.state == "alive" && digest != nullptr && !digest->stopping) {
               staying += replica.votes_with(id) ? 1U : 0U;
               has_spare = has_spare || (!replica.votes_with(id) && !digest->draining);
             }
           }
           const std::size_t all = voters.ids().size();
           const bool is_changing = all > voters.incoming.voters().size();
           return replica.leader() && replica.votes_with(node_.config.id) && all > 2 &&
                  2 * staying <= all && (has_spare || is_changing);
         });
}

bool Lifecycle::drained() const {
  const auto& sessions = sessions_.all();
  return draining_ && !has_just_stopped() && lingers_until_ == base::kNever &&
         decisions_.holds_nothing() && !awaits_spare() &&
         std::all_of(sessions.begin(), sessions.end(),
                     [](const SessionClient& one) { return one.clear(); }) &&
         std::all_of(node_.replicas.begin(), node_.replicas.end(), [](const auto& one) {
           return one.second->stepped_down() && !takes_over(*one.second);
         });
}

// ---- leave ----

std::optional<Refusal> Lifecycle::why_needed(Instant now) const {
  for (const auto& [shard, replica] : node_.replicas) {
    std::size_t voters = 0;  // that are not about to be dropped
    for (const raft::ReplicaId id : replica->core().membership().voters.ids()) {
      voters += replica->store().removed(node_of(id)) ? 0 : 1;
    }
    std::size_t alive = 0;  // of the others
    std::size_t spare = 0;
    for (const auto& [id, peer] : node_.members.peers()) {
      if (!peer.live || peer.state == "suspect") {
        continue;
      }
      if (replica->votes_with(id)) {
        ++alive;
      } else if (host_.eligibility(peer, now) == Eligibility::kEligible) {
        spare = 1;
      }
    }
    if (replica->votes_with(node_.config.id) && 2 * (alive + spare) <= voters - 1 + spare) {
      return Refusal::conflict("shard " + std::to_string(shard.value()) +
                               " would have no majority without " + node_.config.name +
                               ", which stays in service: first start the missing members, add a "
                               "node, or `brigade remove` the dead ones");
    }
  }
  return std::nullopt;
}

std::optional<Refusal> Lifecycle::leave(Instant now) {
  const auto& peers = node_.members.peers();
  const bool has_successor = std::any_of(peers.begin(), peers.end(), [&](const auto& one) {
    return host_.eligibility(one.second, now) == Eligibility::kEligible;
  });
  if (!has_successor) {
    return Refusal::conflict(
        "no other live member can take over what this node stores: leaving would lose the limits "
        "and their tokens; to stop this node and keep its data, send it SIGTERM");
  }
  if (auto refusal = leaving_ ? std::nullopt : why_needed(now)) {
    return refusal;
  }
  leaving_ = true;
  drain(true);
  return std::nullopt;
}

void Lifecycle::stop_vacating(Instant now) {
  leaving_ = false;
  for (auto& [shard, replica] : node_.replicas) {
    replica->cancel_step_down(now);
  }
}

// A member that has only just joined has sent no digest yet.
bool Lifecycle::may_be_relieved() const {
  const auto& peers = node_.members.peers();
  return std::any_of(peers.begin(), peers.end(), [&](const auto& one) {
    const NodeDigest* const digest = node_.members.digest(one.first);
    return one.second.live && (digest == nullptr || !(digest->draining || digest->leaving));
  });
}

bool Lifecycle::emptied() const {
  return leaving_ && drained() && node_.replicas.empty();
}

bool Lifecycle::left() const {
  return emptied() && deregistered_.size() == node_.config.shards;
}

// A copy of this node's directory, or the directory itself, must not come back as this node: ids of
// its replicas are used up, and others count on it to be gone.
void Lifecycle::deregister() {
  for (std::uint32_t i = 0; emptied() && i < node_.config.shards; ++i) {
    const ShardId shard(i);
    if (!deregistered_.contains(shard)) {
      node_.outbox.propose(shard, deregistering_[shard], RemoveNode{.node = node_.config.id});
    }
  }
}

void Lifecycle::on(NodeId from, const ProposeReply& reply) {
  const auto found = std::find_if(deregistering_.begin(), deregistering_.end(),
                                  [&](const auto& one) { return one.second == reply.ticket; });
  if (found == deregistering_.end()) {
    return;
  }
  const ShardId shard = found->first;
  deregistering_.erase(found);
  if (reply.unknown || reply.elsewhere) {
    node_.outbox.leaders().redirected(shard, from, reply.leader);
  } else {
    deregistered_.insert(shard);  // or it has no room for such records: nothing is left to do
  }
}

void Lifecycle::run_placement(Instant now) {
  if (host_.run(phase(), now)) {
    deregister();
    host_.place(phase(), now);
  }
}

Refusal Lifecycle::not_drained_yet() const {
  std::string shards;
  for (const auto& [shard, replica] : node_.replicas) {
    if (replica->serves()) {
      shards += (shards.empty() ? "" : ", ") + std::to_string(shard.value());
    }
  }
  return Refusal::unavailable("this node admits nothing, but is not drained yet: " +
                              (shards.empty()
                                   ? "some shard has no leader that takes its rights back"
                                   : "it still leads the shards " + shards) +
                              "; it keeps trying (see `brigade shards`)");
}

Refusal Lifecycle::not_left_yet() const {
  std::string shards;
  for (const auto& [shard, replica] : node_.replicas) {
    shards += (shards.empty() ? "" : ", ") + std::to_string(shard.value());
  }
  return Refusal::unavailable(
      shards.empty()
          ? "this node's removal is not committed yet: a shard has no working leader; the node "
            "keeps trying and will then leave"
          : "this node still has replicas of the shards " + shards +
                ": they move once those shards have a leader and another member has caught up; the "
                "node keeps trying and will then leave (see `brigade shards`)");
}

}  // namespace brigade::node
