// What operators ask: overrides, transfers, status, draining and leaving. Changes of limits are
// passed on to a LimitOperation each.
//
// Threads: single-threaded (owner: node). Limits: kMost operations at once, refused beyond.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/admin/cluster_status.h"
#include "node/admin/key_commands.h"
#include "node/admin/lifecycle.h"
#include "node/admin/limit_operation.h"
#include "node/admin/limit_views.h"
#include "node/admin/shard_recovery.h"
#include "node/types/key_space.h"

namespace brigade::node {

class AdminOperations {
 public:
  static constexpr std::size_t kMost = 256;
  static constexpr std::size_t kChangesKept = 50;

  // All must outlive this.
  AdminOperations(const NodeContext& node, Sessions& sessions, LocalLimits& limits,
                  Lifecycle& lifecycle, const LoadReport& load)
      : node_(node),
        sessions_(sessions),
        limits_(limits),
        lifecycle_(lifecycle),
        load_(load),
        recovery_(node, lifecycle.host(), limits, sessions) {}

  void begin(const AdminRequest& request, Ticket ticket, Instant now);
  // What members tell each other about these; answers to others' tickets are ignored.
  void on(NodeId from, const ProposeReply& reply, Instant now);
  void on(NodeId from, const SurveyRequest& request, Instant now);
  void on(NodeId from, const SurveyReply& answer);
  void on(NodeId from, const TransferRequest& request, Instant now);
  void on(const TransferReply& answer);
  // A member serves a version of a shard's limits.
  void serves(NodeId member, const ConfigHint& hint);
  // Somebody leads a shard: what it has not committed is proposed again.
  void new_leader(Instant now);
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline(Instant now) const;
  // Clients of this node changed something: the other members hear of it.
  void changed(const std::vector<ChangeEvent>& changes);
  // Members that were removed since the last call.
  std::vector<NodeId> take_removed() { return std::exchange(removed_, {}); }

 private:
  struct Operation {
    AdminRequest request;
    std::map<ShardId, Command> waiting;  // shards that have not committed yet
    std::map<ShardId, Ticket> asked;     // our tickets
    std::map<ShardId, Version> versions;
    std::set<NodeId> silent;  // peers that have not answered the survey
    Surveys surveys;
    TimePoint surveys_until = base::kNever;
    TimePoint deadline;
    TimePoint retry_at = base::kNever;
    std::optional<Refusal> refused;
    NodeId removes;
    bool repeated = false;  // a command may have been committed without our being told
    bool recovers = false;  // a shard: its members have said what they have
    // Of a status: the limits that it shows, if not all. The busiest are found by a first survey.
    std::optional<ChosenLimits> chosen;
    bool ranks = false;
    std::unique_ptr<LimitViews> views;  // once the members have answered
  };
  // Tokens that an operator moves to this node.
  struct TransferJob {
    NodeId requester;
    TransferRequest request;
    Tokens borrowed_before;
    bool begun = false;
    TimePoint deadline;
  };

  // Each: why it is refused at once; nullopt: it is under way.
  std::optional<Refusal> start(Operation& operation, Ticket ticket, Instant now);
  std::optional<Refusal> start_override(Operation& operation);
  std::optional<Refusal> start_transfer(Operation& operation, const Transfer& move, Ticket ticket,
                                        Instant now);
  std::optional<Refusal> start_remove(Operation& operation, const Remove& remove) const;
  void start_survey(Operation& operation, Ticket ticket, Instant now);

  // Begins once the members have said what they have.
  void recover(Operation& operation, Instant now);
  void submit(Operation& operation);
  std::optional<AdminReply> surveyed(Operation& operation, Ticket ticket, Instant now);
  // Whether it is told what only the leader of this shard knows.
  [[nodiscard]] bool asks_leader(const Operation& operation, ShardId shard) const;
  // Of what only leaders know, the first shard whose leader has not told it.
  [[nodiscard]] std::optional<ShardId> missing_leader(const Operation& operation) const;
  // All shards have committed it.
  void committed(const Operation& operation, Instant now);
  // Nullopt: its limits take further turns.
  std::optional<AdminReply> status(Operation& operation, Instant now);
  // Nullopt: it is not over.
  std::optional<AdminReply> outcome(Operation& operation, Ticket ticket, Instant now);
  void run_limit_operations(Instant now);
  void keep(const std::vector<ChangeEvent>& changes);
  [[nodiscard]] SurveyReply own_survey(const SurveyRequest& request, Instant now);
  void report_limits(const SurveyRequest& request, Instant now, SurveyReply& answer);
  [[nodiscard]] const bucket::LimitSpec* declared(const std::string& limit) const;
  [[nodiscard]] KeyCommands keys() const {
    return {node_.config.key_seed, node_.members.self().shards};
  }
  [[nodiscard]] ShardId home_of(const std::string& limit) const {
    return ShardMap::home_of(limit, node_.members.self().shards);
  }

  void run_pulls(Instant now);

  NodeContext node_;
  Sessions& sessions_;
  LocalLimits& limits_;
  Lifecycle& lifecycle_;
  const LoadReport& load_;
  ShardRecovery recovery_;
  std::map<Ticket, Operation> operations_;
  LimitOperations limit_operations_;
  std::size_t views_left_ = 0;  // that may still be made in this turn
  std::vector<TransferJob> transfers_;
  std::vector<NodeId> removed_;
  std::set<ChangeEvent> changes_;  // the latest in the cluster
};

}  // namespace brigade::node
