// What operators ask: limits, overrides, transfers, status, draining and leaving.
//
// Threads: single-threaded (owner: node). Limits: kMost operations at once, refused beyond.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/service/cluster_status.h"
#include "node/service/key_commands.h"
#include "node/service/lifecycle.h"
#include "node/service/shard_recovery.h"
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
    std::map<std::pair<NodeId, ShardId>, Version> served;  // by members, as they say
    std::set<NodeId> silent;  // peers that have not answered the survey
    Surveys surveys;
    TimePoint surveys_until = base::kNever;
    TimePoint deadline;
    TimePoint retry_at = base::kNever;
    std::optional<Refusal> refused;
    NodeId removes;
    bool repeated = false;  // a command may have been committed without our being told
    // Once limits are decided the other shards copy them: first what is deleted, or together there
    // might be more than a shard takes.
    enum class Step : std::uint8_t { kDecide, kCopyDeleted, kCopyLimits };
    Step step = Step::kDecide;
    bool recovers = false;  // a shard: its members have said what they have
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
  void start_put(Operation& operation, const PutLimits& put) const;
  std::optional<Refusal> start_override(Operation& operation);
  std::optional<Refusal> start_transfer(Operation& operation, const Transfer& move, Ticket ticket,
                                        Instant now);
  std::optional<Refusal> start_remove(Operation& operation, const Remove& remove) const;
  void start_survey(Operation& operation, Ticket ticket, Instant now);

  // Begins once the members have said what they have.
  void recover(Operation& operation, Instant now);
  void submit(Operation& operation);
  // The shards of these names have decided: the others are to copy that (protocol 4.8).
  void copy_limits(Operation& operation);
  [[nodiscard]] std::vector<std::string> deleted_by(const Operation& operation) const;
  [[nodiscard]] std::optional<AdminReply> surveyed(const Operation& operation, Instant now) const;
  // Whether it is told what only the leader of this shard knows.
  [[nodiscard]] bool asks_leader(const Operation& operation, ShardId shard) const;
  // Of what only leaders know, the first shard whose leader has not told it.
  [[nodiscard]] std::optional<ShardId> missing_leader(const Operation& operation) const;
  // All shards have committed it.
  void committed(Operation& operation, Instant now);
  [[nodiscard]] StatusView status(const Operation& operation, Instant now) const;
  // Nullopt: it is not over.
  std::optional<AdminReply> outcome(const Operation& operation, Instant now);
  [[nodiscard]] std::optional<AdminReply> configured(const Operation& operation, bool over) const;
  // Members that do not serve these versions yet.
  [[nodiscard]] std::vector<std::string> laggards(const Operation& operation) const;
  void keep(const std::vector<ChangeEvent>& changes);
  [[nodiscard]] SurveyReply own_survey(const SurveyRequest& request, Instant now);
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
  std::vector<TransferJob> transfers_;
  std::vector<NodeId> removed_;
  std::set<ChangeEvent> changes_;  // the latest in the cluster
};

}  // namespace brigade::node
