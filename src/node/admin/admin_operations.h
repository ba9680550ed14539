// Runs operators' commands (admin_command.h), and answers the surveys and transfers of commands
// that run on other members.
//
// Threads: single-threaded (owner: node). Limits: kMost commands at once, refused beyond.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "node/admin/admin_command.h"
#include "node/admin/change_log.h"
#include "node/admin/peeks.h"
#include "node/admin/shard_recovery.h"
#include "node/admin/survey_responder.h"
#include "node/admin/transfer_receiver.h"

namespace brigade::node {

class AdminOperations {
 public:
  static constexpr std::size_t kMost = 256;

  // What commands learn from the node's path of requests.
  struct Traffic {
    const LoadReport& load;
    DecisionHistory& history;
    Peeks::Acquire acquire;
  };

  // All must outlive this.
  AdminOperations(const NodeContext& node, Sessions& sessions, LocalLimits& limits,
                  Lifecycle& lifecycle, Traffic traffic);

  // Starts a command. Its answer goes to the outbox once, under this ticket.
  void begin(AdminRequest request, Ticket ticket, Instant now);
  // What members tell each other about these; answers to others' tickets are ignored.
  void on(NodeId from, const ProposeReply& reply, Instant now);
  void on(NodeId from, const SurveyRequest& request, Instant now);
  void on(NodeId from, const SurveyReply& reply);
  void on(const BackupReply& reply);
  void on(const UsageReply& reply);
  void on(NodeId from, const TransferRequest& request, Instant now);
  void on(const TransferReply& reply, Instant now);
  // Requires: the limit has not seen this reply yet.
  void on(NodeId from, const LeaseReply& reply, Instant now) { transfers_.on(from, reply, now); }
  // Takes the answers to the commands' own peeks out of `answers`.
  void collect_peeks(std::vector<Answer>& answers) { peeks_.collect(answers); }
  // A member serves a version of a shard's limits.
  void serves(NodeId member, const ConfigHint& hint);
  // Somebody leads a shard: what it has not committed is proposed again.
  void new_leader(Instant now);
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline(Instant now) const;
  // Clients of this node changed something: the other members hear of it.
  void changed(const std::vector<ChangeEvent>& changes);
  // Members that were removed since the last call.
  std::vector<NodeId> take_removed() { return std::exchange(context_.removed, {}); }

 private:
  using Commands = std::map<Ticket, std::unique_ptr<AdminCommand>>;

  // A command that waits until this node knows the limits that it depends on.
  struct Held {
    AdminRequest request;
    Ticket ticket = 0;
    TimePoint until;
  };

  void refuse(Ticket ticket, Refusal refusal) const;
  void start(AdminRequest request, Ticket ticket, Instant now);
  void run_held(Instant now);
  // Runs the command if it is due, and answers and erases it if it ends. Returns the next command.
  Commands::iterator advance(Commands::iterator command, Instant now);

  ChangeLog changes_;
  ShardRecovery recovery_;
  SurveyResponder responder_;
  TransferReceiver transfers_;
  Peeks peeks_;
  AdminContext context_;
  Commands commands_;
  std::vector<Held> held_;  // in the order of arrival
};

}  // namespace brigade::node
