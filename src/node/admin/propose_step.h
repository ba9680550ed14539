// A step of an admin command: commits one log entry in each of some shards, and retries through
// changes of leader until it times out.
//
// Threads: single-threaded (owner: an AdminCommand).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "node/admin/admin_command.h"

namespace brigade::node {

[[nodiscard]] Refusal no_leader_commits(ShardId shard);

class ProposeStep {
 public:
  // Both must outlive this.
  ProposeStep(AdminContext& context, CommandTimer& timer) : context_(context), timer_(timer) {}

  // Adds the entry for a shard. The next result() proposes it.
  void propose(ShardId shard, Command command, Instant now);
  // For entries that change nothing that members serve: they are not told.
  void keep_quiet() { announces_ = false; }
  void on_reply(NodeId from, const ProposeReply& reply, Instant now);
  // Returns Done once all entries have committed, and a refusal if a shard rejected its entry or
  // timed out. Otherwise proposes the missing entries again.
  std::optional<AdminReply> result(Instant now);
  // Whether an entry changed nothing, and no earlier attempt can be the reason.
  [[nodiscard]] bool had_no_effect() const { return no_effect_; }
  // Why parts of entries that were accepted had no effect.
  [[nodiscard]] const std::set<std::string>& omissions() const { return omissions_; }
  // The shards that answered Applied::kNotYet.
  [[nodiscard]] const std::set<ShardId>& unfinished() const { return unfinished_; }
  // The version of each shard's configuration after its latest entry.
  [[nodiscard]] const std::map<ShardId, Version>& versions() const { return versions_; }

 private:
  // Makes all members renew their sessions now, so that they see the change.
  void announce(Instant now);

  AdminContext& context_;
  CommandTimer& timer_;
  std::map<ShardId, Command> waiting_;  // not committed yet
  std::map<ShardId, Ticket> asked_;
  std::map<ShardId, Version> versions_;
  std::set<ShardId> unfinished_;
  std::set<std::string> omissions_;
  Done done_;
  std::optional<Refusal> refused_;
  std::string premature_;  // why a leader has put an entry off
  bool resent_ = false;    // a ticket was sent more than once
  bool repeated_ = false;  // an earlier attempt may have committed without a reply
  bool no_effect_ = false;
  bool announces_ = true;
};

// A command whose only step is a ProposeStep.
class ProposingCommand : public AdminCommand {
 public:
  using AdminCommand::AdminCommand;

  void on_propose_reply(NodeId from, const ProposeReply& reply, Instant now) override {
    entries_.on_reply(from, reply, now);
  }
  std::optional<AdminReply> result(Instant now) override { return entries_.result(now); }

 protected:
  ProposeStep entries_{context_, timer_};
};

}  // namespace brigade::node
