#include "node/admin/shard_recovery.h"

#include <algorithm>
#include <string>
#include <tuple>

#include "base/coverage.h"
#include "node/shard/replica.h"

namespace brigade::node {
namespace {

constexpr const char* kGoesOn =
    ". If one of them still has its disk, start or reconnect that node instead. Otherwise this "
    "node can continue from its own copy: their replicas are discarded, and changes to limits that "
    "only they had are lost";
constexpr const char* kBeginsAnew =
    ". If a stopped node still has a copy, start that node instead. Otherwise this node can "
    "recreate the shard with the limits that it knows. Overrides, per-key rates and counted use "
    "are lost, unless you then load a backup with `brigade restore --replace`";

// What becomes of the buckets, and how to go on.
std::string buckets_text(int withhold, bool has_copy) {
  const std::string start =
      has_copy ? ". Buckets keep the levels of this copy" : ". Buckets start full";
  if (withhold == 0) {
    return start + ", so " + (has_copy ? "what only the lost voters knew as" : "all that was") +
           " spent can be spent again; --withhold PERCENT takes that part of the burst from every "
           "key. Confirm with --yes";
  }
  return start + ", less " + std::to_string(withhold) +
         " % of their burst. Every key of a calendar quota, also a new one, lacks that until its "
         "window ends. Confirm with --yes";
}

}  // namespace

NodeId ShardRecovery::chosen(ShardId shard, const Surveys& surveys) const {
  NodeId best;
  std::tuple<bool, raft::Term, raft::Index> most;
  for (const auto& [id, survey] : surveys) {
    best = best || node_.members.is_guest(id) ? best : id;
    for (const ReplicaReport& copy : survey.replicas) {
      const std::tuple knows(!copy.voters.empty(), copy.log_end.term, copy.log_end.index);
      if (copy.shard == shard && knows > most) {
        most = knows;
        best = id;
      }
    }
  }
  return best;
}

std::string ShardRecovery::address_of(NodeId node) const {
  const auto found = node_.members.peers().find(node);
  return found == node_.members.peers().end() ? std::string() : found->second.addresses.http;
}

std::string ShardRecovery::lost_voters(const Replica& copy, const std::set<NodeId>& there) const {
  std::string names;
  for (const raft::ReplicaId voter : copy.core().membership().voters.ids()) {
    if (!there.contains(node_of(voter))) {
      names += (names.empty() ? "" : ", ") + node_.members.voter_name(node_of(voter));
    }
  }
  return names;
}

std::optional<Refusal> ShardRecovery::begin(const RecoverShard& recover, const Surveys& surveys,
                                            const std::set<NodeId>& silent, Instant now) {
  const ShardId shard = recover.shard;
  const std::string name = "shard " + std::to_string(shard.value());
  if (shard.value() >= node_.config.shards) {
    return Refusal::not_found("there is no " + name);
  }
  const auto is_guest = [&](NodeId id) { return node_.members.is_guest(id); };
  if (const auto awaited = std::ranges::find_if_not(silent, is_guest); awaited != silent.end()) {
    return Refusal::unavailable(node_.members.name_of(*awaited) +
                                " is alive but has not reported its copy of " + name +
                                ": try again");
  }
  std::set<NodeId> there;
  for (const auto& [id, survey] : surveys) {
    for (const ReplicaReport& copy : survey.replicas) {
      if (copy.shard == shard && copy.leads) {
        return Refusal::conflict(name + " is led by " + node_.members.name_of(id) +
                                 ": there is nothing to recover");
      }
      if (copy.shard == shard) {
        there.insert(id);
      }
    }
  }
  const NodeId best = chosen(shard, surveys);
  if (!best) {
    return Refusal::conflict(
        "only guests are left, and they store no shard: start a node without --guest");
  }
  if (best != node_.config.id) {
    return Refusal::conflict("ask " + node_.members.name_of(best) + " (--node " + address_of(best) +
                             "): it has the most recent copy of " + name);
  }
  const auto mine = node_.replicas.find(shard);
  const Replica* const copy = mine == node_.replicas.end() ? nullptr : mine->second.get();
  if (copy != nullptr) {
    raft::Votes votes;
    for (const raft::ReplicaId voter : copy->core().membership().voters.ids()) {
      votes[voter] = there.contains(node_of(voter));
    }
    if (copy->core().membership().voters.result(votes) == raft::VoteResult::kWon) {
      return Refusal::conflict(
          "most voters of " + name +
          " are there: they elect a leader by themselves; see `brigade shards`");
    }
    if (copy->halted()) {
      return Refusal::conflict(name + ": " + copy->problem());
    }
  }
  if (!recover.confirmed) {
    const std::string lost =
        copy != nullptr ? name + " does not hear from " + lost_voters(*copy, there) + kGoesOn
                        : "no member has a copy of " + name + kBeginsAnew;
    return Refusal::conflict(lost + buckets_text(recover.withhold, copy != nullptr));
  }
  if (const auto begun = due_.find(shard);
      begun != due_.end() && begun->second.withhold != recover.withhold) {
    return Refusal::conflict(name + " is being recovered already, with --withhold " +
                             std::to_string(begun->second.withhold));
  }
  COVERED("an operator has a shard go on without most of its voters");
  const Rules& rules = node_.config.rules;
  const bool at_once = rules.bug == Bug::kRecoveredAtOnce;
  const base::Duration wait =
      at_once ? base::Duration(0) : rules.drift.outlast(rules.tau + assigned_for());
  due_[shard] = {.at = now.slow + wait,
                 .withhold = recover.withhold,
                 .clock = {.read_ms = recover.wall_ms, .read_at = now.slow}};
  return std::nullopt;
}

// Proxies may have assignments of the lost voters, if some node has the port for them.
base::Duration ShardRecovery::assigned_for() const {
  const auto& peers = node_.members.peers();
  const auto assigns = [](const Addresses& at) { return !at.envoy.empty() && at.envoy != "off"; };
  const bool some = assigns(node_.config.addresses) ||
                    std::any_of(peers.begin(), peers.end(),
                                [&](const auto& one) { return assigns(one.second.addresses); });
  return some ? node_.config.rules.assignment + node_.config.rules.assignment_way
              : base::Duration{0};
}

bool ShardRecovery::done(ShardId shard) const {
  const auto found = node_.replicas.find(shard);
  return !due_.contains(shard) && found != node_.replicas.end() && found->second->serves();
}

// A copy that never stands for election goes on to name the leader that it had.
bool ShardRecovery::is_led(ShardId shard) const {
  const auto found = node_.replicas.find(shard);
  const NodeId leader = found == node_.replicas.end() ? NodeId() : found->second->leader();
  const auto peer = node_.members.peers().find(leader);
  return leader && (found->second->votes_with(node_.config.id) ||
                    (peer != node_.members.peers().end() && peer->second.live));
}

// Until now nodes may have spent what the lost voters granted.
void ShardRecovery::run(Instant now) {
  for (auto it = due_.begin(); it != due_.end();) {
    const auto [shard, due] = *it;
    if (now.slow < due.at) {
      ++it;
      continue;
    }
    it = due_.erase(it);
    if (!is_led(shard)) {
      host_.recover(shard,
                    {.limits = limits_.configs(),
                     .version = sessions_.of(shard).config_known(),
                     .wall_ms = due.clock.known() ? due.clock.ms_at(now) : 0},
                    due.withhold, now);
    }
  }
}

TimePoint ShardRecovery::next_deadline() const {
  TimePoint next = base::kNever;
  for (const auto& [shard, due] : due_) {
    next = std::min(next, due.at);
  }
  return next;
}

}  // namespace brigade::node
