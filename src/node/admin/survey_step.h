// A step of an admin command: sends one SurveyRequest to every live member and collects the
// replies.
//
// Threads: single-threaded (owner: an AdminCommand).
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "node/admin/admin_command.h"
#include "node/admin/cluster_status.h"

namespace brigade::node {

[[nodiscard]] Refusal no_leader_answers(ShardId shard);

class SurveyStep {
 public:
  // How long one round waits for silent members.
  static constexpr Duration kRoundTimeout = base::milliseconds(500);

  // Both must outlive this.
  SurveyStep(AdminContext& context, CommandTimer& timer) : context_(context), timer_(timer) {}

  // Starts a round and drops the replies of the previous one. The request carries the ticket.
  void start(SurveyRequest request, Instant now);
  void on_reply(NodeId from, const SurveyReply& reply);
  // Whether all live members have replied, or the round has timed out.
  [[nodiscard]] bool round_over(Instant now) const {
    return silent_.empty() || timer_.expired(now);
  }
  // Returns the first shard that is `needed` and whose leader has not replied.
  [[nodiscard]] std::optional<ShardId> missing_leader(
      const std::function<bool(ShardId)>& needed) const;
  // Waits for that leader, and starts another round whenever one times out. Returns a refusal once
  // it gives up.
  std::optional<Refusal> await_leader(ShardId shard, Instant now);

  [[nodiscard]] const Surveys& replies() const { return replies_; }
  // Live members that have not replied.
  [[nodiscard]] const std::set<NodeId>& silent() const { return silent_; }
  // Ends the step: later replies are ignored.
  Surveys take_replies() {
    silent_.clear();
    return std::exchange(replies_, {});
  }

 private:
  AdminContext& context_;
  CommandTimer& timer_;
  SurveyRequest request_;
  std::set<NodeId> silent_;
  Surveys replies_;
  TimePoint give_up_at_ = base::kNever;  // counted from the first round
};

// A command that begins with a SurveyStep.
class SurveyingCommand : public AdminCommand {
 public:
  using AdminCommand::AdminCommand;

  void on_survey_reply(NodeId from, const SurveyReply& reply) override {
    survey_.on_reply(from, reply);
  }
  // Waits for the members and for the leaders that the command needs, then calls surveyed().
  std::optional<AdminReply> result(Instant now) override;

 protected:
  // Whether the command needs something that only this shard's leader knows.
  [[nodiscard]] virtual bool needs_leader(ShardId /*shard*/) const { return false; }
  virtual std::optional<AdminReply> surveyed(Instant now) = 0;

  SurveyStep survey_{context_, timer_};
};

}  // namespace brigade::node
