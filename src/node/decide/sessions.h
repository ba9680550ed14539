// A node's sessions, one with each shard, and what ended ones have left to give back.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "node/cluster/outbox.h"
#include "node/lease/session_client.h"

namespace brigade::node {

class Sessions {
 public:
  explicit Sessions(const NodeContext& node);

  [[nodiscard]] bool has(ShardId shard) const { return shard.value() < sessions_.size(); }
  // Requires: has(shard).
  [[nodiscard]] SessionClient& of(ShardId shard) { return sessions_[shard.value()]; }
  [[nodiscard]] const SessionClient& of(ShardId shard) const { return sessions_[shard.value()]; }
  [[nodiscard]] const std::vector<SessionClient>& all() const { return sessions_; }

  // Something changed that all leaders may know.
  void hurry(Instant now);
  // A peer is there: those that were never answered may be now.
  void met_peer(Instant now);
  // The shard's leader answered a renewal: tells those who wait for what this node serves.
  void tell_served(ShardId shard);
  void on(const OpenSessionReply& reply, Instant now) {
    if (has(reply.shard)) {
      of(reply.shard).on(reply, now);
    }
  }
  // Somebody wants this node to serve a version, and to know when it does.
  void on(NodeId from, const ConfigHint& hint, Instant now);

  // Ends and renews. `demands`: what this node reports of a shard's limits.
  void run(Instant now, const std::function<std::vector<DemandReport>(ShardId)>& demands);
  // An answer to a ReturnSession; others are ignored.
  void on(NodeId from, const ProposeReply& reply, Instant now);
  [[nodiscard]] TimePoint next_deadline() const;

  // This node has the limits whose home is this shard, as they are now (protocol 4.14).
  [[nodiscard]] bool knows_limits_of(ShardId shard) const;
  // The shard has not answered since the start, although others have long done so.
  [[nodiscard]] bool is_missing(ShardId shard) const;
  // It is missing, or has not answered for longer than an election takes.
  [[nodiscard]] bool is_leaderless(ShardId shard) const;
  // Every shard's leader has answered or is missing, some leader did within tau, and most are not
  // silent for longer than an election takes. Empty: so it is; else what is wrong.
  [[nodiscard]] std::string not_ready_because(Instant now) const;
  void check_invariants() const;

 private:
  void hand_back(ShardId shard);
  [[nodiscard]] bool is_fresh(const SessionClient& session) const;

  NodeContext node_;
  TimePoint ran_at_{};                                     // slow line
  std::ptrdiff_t answered_ = 0;                            // shards that ever did
  TimePoint last_found_at_ = base::kNever;                 // when the last of them first did
  std::vector<SessionClient> sessions_;                    // by shard
  std::vector<NodeId> asked_;                              // whom last as the leader, by shard
  std::map<std::pair<ShardId, Account>, Ticket> returns_;  // of ended sessions, not applied yet
  std::map<std::pair<ShardId, NodeId>, Version> awaited_;  // versions, and who waits for them
};

}  // namespace brigade::node
