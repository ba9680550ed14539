#include "node/admin/lifecycle.h"

#include <algorithm>
#include <functional>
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
// A guest sends its last outcomes of adaptive limits within this time.
constexpr Duration kOutcomesSent = base::milliseconds(200);
// These fit into the 30 s that Kubernetes gives a pod.
constexpr Duration kSparePatience = base::seconds(20);
constexpr Duration kDeliveryPatience = base::seconds(10);

bool has_majority(const Replica& replica, const std::function<bool(NodeId)>& counts) {
  const auto& voters = replica.core().membership().voters;
  raft::Votes votes;
  for (const raft::ReplicaId id : voters.ids()) {
    votes[id] = counts(node_of(id));
  }
  return voters.result(votes) == raft::VoteResult::kWon;
}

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

void Lifecycle::plan_stop(TimePoint now) {
  stop_began_ = now;
  const bool lingers = may_have_advances();
  steps_down_at_ = lingers ? now + kAdvancesSettle : now;
  ends_at_ = lingers ? steps_down_at_ + kHandoverCommits : now;
  const auto may_vote = [](const auto& one) { return one.second.live && !one.second.guest; };
  if (node_.config.guest) {
    steps_down_at_ = now;
    ends_at_ = now + kOutcomesSent;
  } else if (std::cmp_greater_equal(std::ranges::count_if(node_.members.peers(), may_vote),
                                    node_.config.replicas)) {
    ends_at_ = std::max(ends_at_, now + kStopsHeard);
  }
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
    plan_stop(now.slow);
  }
  if (stop_began_ != base::kNever && !stop_would_lose().empty()) {
    gives_up_at_ =
        std::min(now.slow + kStopPatience,
                 stop_began_ + (node_.config.guest ? kDeliveryPatience : kSparePatience));
  }
  if (steps_down_at_ != base::kNever && now.slow < steps_down_at_) {
    lingers_until_ = steps_down_at_;
    return;
  }
  lingers_until_ = now.slow < ends_at_ ? ends_at_ : base::kNever;
  for (auto& [shard, replica] : node_.replicas) {
    if (sessions_.of(shard).clear() || node_.config.rules.bug == Bug::kReturnedOnce) {
      // Where all voters stop, their leader must go on until it has brought a spare in.
      replica->begin_step_down(phase().stopping && !awaits_spare(*replica), now);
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

bool Lifecycle::stays(NodeId node) const {
  const auto peer = node_.members.peers().find(node);
  const NodeDigest* const digest = node_.members.digest(node);
  return peer != node_.members.peers().end() && peer->second.state == "alive" &&
         digest != nullptr && !digest->stopping;
}

bool Lifecycle::awaits_spare(const Replica& replica) const {
  const auto& voters = replica.core().membership().voters;
  if (!phase().stopping || !replica.votes_with(node_.config.id) || voters.ids().size() <= 2 ||
      node_.config.rules.bug == Bug::kMajorityAbandoned) {
    return false;
  }
  const auto& peers = node_.members.peers();
  const auto runs = [&](NodeId id) {
    return id == node_.config.id || (peers.contains(id) && peers.at(id).live);
  };
  // A member that has only just joined has sent no digest yet.
  const auto is_spare = [&](const auto& one) {
    const NodeDigest* const digest = node_.members.digest(one.first);
    return !one.second.guest && one.second.state == "alive" && !replica.votes_with(one.first) &&
           (digest == nullptr || !(digest->draining || digest->leaving));
  };
  const bool is_changing = voters.ids().size() > voters.incoming.voters().size();
  return !has_majority(replica, std::bind_front(&Lifecycle::stays, this)) &&
         has_majority(replica, runs) && (is_changing || std::ranges::any_of(peers, is_spare));
}

std::string Lifecycle::stop_would_lose() const {
  if (node_.config.guest) {
    const bool owes =
        decisions_.owes_settlements() && node_.config.rules.bug != Bug::kGuestDropsReports;
    return owes ? "settlements or reports that no leader has confirmed" : "";
  }
  std::string shards;
  for (const auto& [shard, replica] : node_.replicas) {
    if (awaits_spare(*replica)) {
      shards +=
          (shards.empty() ? "the quorum of the shards " : ", ") + std::to_string(shard.value());
    }
  }
  return shards;
}

std::size_t Lifecycle::shards_left_short() const {
  // A node that has just restarted has sent no digest yet, and is often suspected for a moment.
  const auto staying = [this](NodeId node) {
    const auto peer = node_.members.peers().find(node);
    const NodeDigest* const digest = node_.members.digest(node);
    return peer != node_.members.peers().end() && peer->second.live &&
           (digest == nullptr || !digest->stopping);
  };
  if (std::ranges::none_of(node_.members.peers(), [&](const auto& one) {
        return !one.second.guest && stays(one.first);
      })) {
    return 0;
  }
  return static_cast<std::size_t>(std::ranges::count_if(node_.replicas, [&](const auto& one) {
    return one.second->votes_with(node_.config.id) && !has_majority(*one.second, staying);
  }));
}

bool Lifecycle::drained() const {
  const auto& sessions = sessions_.all();
  return draining_ && !has_just_stopped() && lingers_until_ == base::kNever &&
         decisions_.holds_nothing() && stop_would_lose().empty() &&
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
                               " would have no quorum without " + node_.config.name +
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
  if (!has_successor && !node_.config.guest) {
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
    return one.second.live && !one.second.guest &&
           (digest == nullptr || !(digest->draining || digest->leaving));
  });
}

bool Lifecycle::emptied() const {
  return leaving_ && drained() && node_.replicas.empty();
}

bool Lifecycle::left() const {
  return emptied() && (node_.config.guest || deregistered_.size() == node_.config.shards);
}

// A copy of this node's directory, or the directory itself, must not come back as this node: ids of
// its replicas are used up, and others count on it to be gone. A guest has no directory.
void Lifecycle::deregister() {
  for (std::uint32_t i = 0; !node_.config.guest && emptied() && i < node_.config.shards; ++i) {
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
