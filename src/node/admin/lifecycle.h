// How a node ends its part in the cluster: it drains, for a while or before its process stops, or
// leaves for good (protocol 3.6, 3.8, 3.11).
//
// A drain waits step by step: for the leases that this node gave, then gives its shares back, then
// hands leaderships over.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "node/cluster/replica_host.h"
#include "node/decide/decision_client.h"
#include "node/features/regions/cluster/region_map.h"

namespace brigade::node {

class Lifecycle {
 public:
  // For handing rights back and moving leaderships.
  static constexpr Duration kStopPatience = base::seconds(3);

  // All must outlive this.
  Lifecycle(const NodeContext& node, ReplicaHost& host, Sessions& sessions, LocalLimits& limits,
            const DecisionClient& decisions, const RegionMap& regions)
      : node_(node),
        host_(host),
        sessions_(sessions),
        limits_(limits),
        decisions_(decisions),
        regions_(regions) {}

  // Until the end of the process if `for_good`.
  void drain(bool for_good);
  // A refusal where it is for good.
  std::optional<Refusal> end_drain(Instant now);
  // A refusal where nobody could take over what this node stores.
  std::optional<Refusal> leave(Instant now);
  // Begins to leave without a drain: the replicas move to other members while this node goes on
  // deciding. drain() completes it once there are none here.
  void vacate() { leaving_ = true; }
  // Gives that up: the replicas that are still here stay.
  void stop_vacating(Instant now);
  // Some live member may take replicas, as far as it has said.
  [[nodiscard]] bool may_be_relieved() const;
  void removed() { removed_ = true; }

  // An answer to the last words of this node to a shard; others are ignored.
  void on(NodeId from, const ProposeReply& reply);
  void run(Instant now);
  void run_placement(Instant now);
  [[nodiscard]] TimePoint next_deadline() const { return lingers_until_; }

  [[nodiscard]] ReplicaHost& host() const { return host_; }
  [[nodiscard]] bool draining() const { return draining_; }
  [[nodiscard]] bool leaving() const { return leaving_; }
  [[nodiscard]] ReplicaHost::Phase phase() const {
    return {.draining = draining_, .leaving = leaving_, .stopping = for_good_ && !leaving_};
  }
  // Nothing of this node's is left to give back or to hand over.
  [[nodiscard]] bool drained() const;
  // A stop that is not drained() ends after kStopPatience, but not before this time; slow line.
  [[nodiscard]] TimePoint gives_up_at() const { return gives_up_at_; }
  // What the end of the process would cost now, and waiting can still save. Empty: nothing.
  [[nodiscard]] std::string stop_would_lose() const;
  // How many shards have no majority after this node's stop, although the cluster goes on.
  [[nodiscard]] std::size_t shards_left_short() const;
  // All that this node held is elsewhere now, and every shard has it on record that this node is to
  // get nothing again.
  [[nodiscard]] bool left() const;
  [[nodiscard]] Refusal not_left_yet() const;
  [[nodiscard]] Refusal not_drained_yet() const;
  // The cluster removed this node for good: it must stop.
  [[nodiscard]] bool is_removed() const { return removed_ || host_.node_removed(); }

 private:
  // Why some shard could not do without this node.
  [[nodiscard]] std::optional<Refusal> why_needed(Instant now) const;
  // The shard would have no majority after this node's stop, and a spare can still change that.
  [[nodiscard]] bool awaits_spare(const Replica& replica) const;
  // It is another member, which is alive and has said that it does not stop.
  [[nodiscard]] bool stays(NodeId node) const;
  void plan_stop(TimePoint now);
  [[nodiscard]] bool emptied() const;
  void deregister();
  // The process is to end, and run() has not seen that yet.
  [[nodiscard]] bool has_just_stopped() const {
    return for_good_ && !leaving_ && steps_down_at_ == base::kNever;
  }
  [[nodiscard]] bool may_have_advances() const;

  NodeContext node_;
  ReplicaHost& host_;
  Sessions& sessions_;
  LocalLimits& limits_;
  const DecisionClient& decisions_;
  const RegionMap& regions_;
  bool draining_ = false;
  bool for_good_ = false;
  bool leaving_ = false;                     // and replicas go elsewhere
  std::map<ShardId, Ticket> deregistering_;  // last words to shards, under way
  std::set<ShardId> deregistered_;           // shards that have them on record
  bool removed_ = false;
  // A node that stops goes on leading until the first of these, and voting until the second.
  TimePoint steps_down_at_ = base::kNever;
  TimePoint ends_at_ = base::kNever;
  TimePoint lingers_until_ = base::kNever;  // the next of them that is still to come
  TimePoint stop_began_ = base::kNever;
  TimePoint gives_up_at_ = TimePoint::min();
};

}  // namespace brigade::node
