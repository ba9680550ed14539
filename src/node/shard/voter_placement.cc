#include "node/shard/voter_placement.h"

#include <map>
#include <tuple>
#include <utility>

#include "base/endian.h"
#include "base/key_hash.h"
#include "node/types/replica_id.h"

namespace brigade::node {
namespace {

using raft::ChangeKind;
using raft::ConfChange;
using raft::ReplicaId;

constexpr std::uint64_t kSpreadSeed = 0x706c616365U;

ConfChange change(ChangeKind kind, ReplicaId replica) {
  return {.changes = {{.kind = kind, .replica = replica}}};
}

// How many sound voters are in a node's region, and how many in its zone.
using Crowding = std::pair<std::size_t, std::size_t>;

class Plan {
 public:
  explicit Plan(const PlacementView& view);
  [[nodiscard]] std::optional<ConfChange> next() const;

 private:
  [[nodiscard]] const PlacementCandidate& candidate(ReplicaId replica) const;
  [[nodiscard]] bool sound(ReplicaId voter) const;
  [[nodiscard]] Crowding crowding(const PlacementCandidate& at, ReplicaId without = {}) const;
  [[nodiscard]] bool needed(const PlacementCandidate& candidate) const;
  [[nodiscard]] bool useful(const PlacementCandidate& candidate) const;
  [[nodiscard]] std::optional<ReplicaId> victim(Eligibility eligibility) const;
  [[nodiscard]] std::optional<ReplicaId> crowded(const PlacementCandidate* other) const;
  [[nodiscard]] std::optional<ReplicaId> relieved_by(const PlacementCandidate& other,
                                                     std::size_t more) const;
  [[nodiscard]] std::optional<ReplicaId> candidate() const;
  [[nodiscard]] ConfChange promote(ReplicaId learner) const;

  const PlacementView& view_;
  std::map<base::NodeId, const PlacementCandidate*> candidates_;
  std::size_t sound_ = 0;
};

Plan::Plan(const PlacementView& view) : view_(view) {
  for (const PlacementCandidate& one : view.candidates) {
    candidates_[one.node] = &one;
  }
  for (const ReplicaId voter : view.voters) {
    sound_ += sound(voter) ? 1 : 0;
  }
}

const PlacementCandidate& Plan::candidate(ReplicaId replica) const {
  static const PlacementCandidate kUnknown;
  const auto found = candidates_.find(node_of(replica));
  return found == candidates_.end() ? kUnknown : *found->second;
}

bool Plan::sound(ReplicaId voter) const {
  return candidate(voter).eligibility <= Eligibility::kKept;
}

Crowding Plan::crowding(const PlacementCandidate& at, ReplicaId without) const {
  Crowding count;
  for (const ReplicaId voter : view_.voters) {
    if (voter != without && sound(voter) && candidate(voter).region == at.region) {
      ++count.first;
      count.second += candidate(voter).zone == at.zone ? 1 : 0;
    }
  }
  return count;
}

// Whether the shard is safer with a replica there.
bool Plan::needed(const PlacementCandidate& candidate) const {
  return candidate.eligibility == Eligibility::kEligible &&
         (sound_ < view_.replicas || crowded(&candidate));
}

// Whether a learner there should go on. Its node counts it already.
bool Plan::useful(const PlacementCandidate& candidate) const {
  return needed(candidate) ||
         (candidate.eligibility == Eligibility::kEligible && relieved_by(candidate, 1));
}

// A voter of this eligibility that may go; never the leader's own: it moves its leadership first.
std::optional<ReplicaId> Plan::victim(Eligibility eligibility) const {
  for (const ReplicaId voter : view_.voters) {
    if (candidate(voter).eligibility == eligibility && node_of(voter) != view_.leader) {
      return voter;
    }
  }
  return std::nullopt;
}

// The most crowded sound voter. With `other`, only one that would be less crowded there.
std::optional<ReplicaId> Plan::crowded(const PlacementCandidate* other) const {
  std::optional<ReplicaId> found;
  Crowding most;
  for (const ReplicaId voter : view_.voters) {
    const Crowding here = crowding(candidate(voter), voter);
    if (sound(voter) && node_of(voter) != view_.leader && here > most &&
        (other == nullptr || crowding(*other, voter) < here)) {
      found = voter;
      most = here;
    }
  }
  return found;
}

// The voter whose node has the most replicas, and so many more than `other`, if that can take its
// place without more crowding.
std::optional<ReplicaId> Plan::relieved_by(const PlacementCandidate& other,
                                           std::size_t more) const {
  std::optional<ReplicaId> fullest;
  for (const ReplicaId voter : view_.voters) {
    const PlacementCandidate& one = candidate(voter);
    if (sound(voter) && node_of(voter) != view_.leader && one.replicas >= other.replicas + more &&
        crowding(other, voter) <= crowding(one, voter) &&
        (!fullest || one.replicas > candidate(*fullest).replicas)) {
      fullest = voter;
    }
  }
  return fullest;
}

// What the shard needs goes first, and the least crowded place; then the node with the fewest
// replicas, if it is only about those; then a hash decides, so that the shards spread over equal
// nodes.
std::optional<ReplicaId> Plan::candidate() const {
  const bool balance =
      view_.balance && sound_ == view_.replicas && view_.voters.size() == view_.replicas;
  std::set<base::NodeId> taken;
  for (const auto* ids : {&view_.voters, &view_.learners}) {
    for (const ReplicaId id : *ids) {
      taken.insert(node_of(id));
    }
  }
  using Rank = std::tuple<bool, Crowding, std::size_t, std::uint64_t>;
  std::optional<std::pair<Rank, ReplicaId>> best;
  for (const PlacementCandidate& one : view_.candidates) {
    const bool is_needed = needed(one);
    if (taken.contains(one.node) || !one.fresh || one.eligibility != Eligibility::kEligible ||
        !(is_needed || (balance && relieved_by(one, 2)))) {
      continue;
    }
    std::string bytes;
    base::append_le(bytes, one.node.value());
    base::append_le(bytes, view_.shard.value());
    const Rank rank{!is_needed, crowding(one), is_needed ? 0 : one.replicas,
                    base::hash_key(bytes, kSpreadSeed).low};
    if (!best || rank < best->first) {
      best = {rank, one.fresh};
    }
  }
  return best ? std::optional(best->second) : std::nullopt;
}

ConfChange Plan::promote(ReplicaId learner) const {
  auto leaves = victim(Eligibility::kExcluded);
  if (!leaves) {
    leaves = victim(Eligibility::kLost);
  }
  if (!leaves && sound_ >= view_.replicas) {
    leaves = needed(candidate(learner)) ? crowded(&candidate(learner))
                                        : relieved_by(candidate(learner), 1);
  }
  ConfChange swap = change(ChangeKind::kAddVoter, learner);
  if (leaves) {
    swap.changes.push_back({.kind = ChangeKind::kRemove, .replica = *leaves});
  }
  return swap;
}

std::optional<ConfChange> Plan::next() const {
  for (const ReplicaId learner : view_.learners) {
    if (!useful(candidate(learner))) {
      return change(ChangeKind::kRemove, learner);
    }
  }
  for (const ReplicaId learner : view_.learners) {
    if (view_.caught_up.contains(learner)) {
      return promote(learner);
    }
  }
  if (!view_.learners.empty()) {
    return std::nullopt;  // it catches up
  }
  if (const auto fresh = candidate()) {
    return change(ChangeKind::kAddLearner, *fresh);
  }
  // Nobody can take over: the expelled go all the same, the lost may yet come back.
  if (const auto leaves = victim(Eligibility::kExcluded); leaves && sound_ > 0) {
    return change(ChangeKind::kRemove, *leaves);
  }
  if (sound_ > view_.replicas) {
    if (const auto leaves = crowded(nullptr)) {
      return change(ChangeKind::kRemove, *leaves);
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<ConfChange> next_placement(const PlacementView& view) {
  return Plan(view).next();
}

}  // namespace brigade::node
