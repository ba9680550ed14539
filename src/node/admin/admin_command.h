// The interface of an operator's command while it runs on the node that was asked.
//
// To add a command, add its request to AdminRequest and write a subclass of AdminCommand. The
// compiler then asks for its make_command() overload (commands.h), its permission and its audit
// events.
//
// Threads: single-threaded (owner: AdminOperations).
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/admin/key_commands.h"
#include "node/cluster/outbox.h"

namespace brigade::node {

class ChangeLog;
class Lifecycle;
class LimitPlan;
class LocalLimits;
class Peeks;
class Sessions;
class ShardRecovery;
class SurveyResponder;

// The parts of the node that commands use, and the state that commands share.
struct AdminContext {
  NodeContext node;
  Sessions& sessions;
  const LocalLimits& limits;
  Lifecycle& lifecycle;
  const LoadReport& load;
  ShardRecovery& recovery;
  const ChangeLog& changes;
  SurveyResponder& responder;
  Peeks& peeks;

  std::set<const LimitPlan*> plans_in_flight = {};  // their new limits count towards the maximum
  std::size_t views_left = 0;                       // limit views that this turn may still build
  std::vector<NodeId> removed = {};                 // members whose removal has committed

  // Returns null if no limit has this name.
  [[nodiscard]] const bucket::LimitSpec* declared(const std::string& limit) const;
  [[nodiscard]] std::uint32_t shards() const { return node.members.self().shards; }
  [[nodiscard]] ShardId home_of(const std::string& limit) const {
    return ShardMap::home_of(limit, shards());
  }
  [[nodiscard]] const Codec& codec() const;
  [[nodiscard]] KeyCommands keys() const { return {node.config.key_seed, shards()}; }
};

// When a command runs next, and when its current step times out. Both are on the slow line.
struct CommandTimer {
  static constexpr Duration kPollEvery = base::milliseconds(10);

  TimePoint wake_at = base::kNever;
  TimePoint deadline = base::kNever;

  // Begins a step, which runs in the next turn.
  void start(Duration timeout, Instant now) {
    wake_at = now.slow;
    deadline = now.slow + timeout;
  }
  void wake_by(TimePoint time) { wake_at = std::min(wake_at, time); }
  // Schedules another look at a condition that no message announces.
  void poll(Instant now) { wake_at = now.slow + kPollEvery; }
  [[nodiscard]] bool expired(Instant now) const { return now.slow >= deadline; }
};

class AdminCommand {
 public:
  // Requires: `context` outlives the command.
  explicit AdminCommand(AdminContext& context) : context_(context) {}
  AdminCommand(const AdminCommand&) = delete;
  AdminCommand& operator=(const AdminCommand&) = delete;
  virtual ~AdminCommand() = default;

  // Validates the request and starts the timer. A refusal ends the command.
  virtual std::optional<Refusal> start(Ticket ticket, Instant now) = 0;

  // Every command sees every reply, and ignores those that carry another command's ticket.
  virtual void on_propose_reply(NodeId /*from*/, const ProposeReply& /*reply*/, Instant /*now*/) {}
  virtual void on_survey_reply(NodeId /*from*/, const SurveyReply& /*reply*/) {}
  virtual void on_backup_reply(const BackupReply& /*reply*/) {}
  virtual void on_usage_reply(const UsageReply& /*reply*/) {}
  // Only the command that asked sees this one.
  virtual void on_transfer_reply(const TransferReply& /*reply*/) {}
  // A member now serves this version of a shard's limits.
  virtual void on_limits_served(NodeId /*member*/, const ConfigHint& /*hint*/) {}
  // Some shard has a new leader, so a proposal may need a retry.
  virtual void on_new_leader(Instant now) { timer_.wake_by(now.slow); }

  // Advances the command; called once next_deadline() has come. A reply ends the command.
  virtual std::optional<AdminReply> result(Instant now) = 0;

  [[nodiscard]] TimePoint next_deadline() const {
    return std::min(timer_.wake_at, timer_.deadline);
  }
  // Within a turn, commands that change limits run before the others.
  [[nodiscard]] virtual bool changes_limits() const { return false; }

 protected:
  AdminContext& context_;
  CommandTimer timer_;
};

}  // namespace brigade::node
