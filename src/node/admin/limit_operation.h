// One request that declares or deletes limits, from its checks to the answer (protocol 4.8).
//
// 1. Every shard that decides about its limits commits an empty entry. That shows that they all
// can,
//    and tells the versions that this node must serve to know the limits as they are.
// 2. LimitPlan finds what changes, or why the request is refused. Nothing has changed until here.
// 3. The changes go out in batches: first to the shards of their names, then to all others. One
//    batch is under way at a time, so no turn of any node grows with the size of the request.
//    A limit with many keys and plans is a batch of its own, and its keys follow in steps. It keeps
//    the plans that it loses until the last step, so no key is without its plan in between.
// 4. The answer waits until the live members serve the result.
//
// Threads: single-threaded (owner: AdminOperations).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/admin/admin_command.h"
#include "node/admin/key_survey.h"
#include "node/admin/limit_plan.h"
#include "node/admin/served_versions.h"

namespace brigade::node {

class LimitOperation : public AdminCommand {
 public:
  // Limits in one batch. Each shard applies all of them, and a node may have a replica of each.
  [[nodiscard]] static std::size_t batch_size(std::uint32_t shards);

  LimitOperation(AdminContext& context, PutLimits request);
  ~LimitOperation() override { context_.plans_in_flight.erase(&plan_); }

  std::optional<Refusal> start(Ticket ticket, Instant now) override;
  void on_propose_reply(NodeId from, const ProposeReply& reply, Instant now) override;
  void on_survey_reply(NodeId from, const SurveyReply& survey) override;
  void on_limits_served(NodeId member, const ConfigHint& hint) override;
  void on_new_leader(Instant now) override;
  std::optional<AdminReply> result(Instant now) override;
  [[nodiscard]] bool changes_limits() const override { return true; }

 private:
  enum class Step : std::uint8_t {
    kProbe,
    kCatchUp,
    kSurvey,
    kCompare,
    kDecide,
    kCopy,
    kKeys,
    kServe
  };
  struct Entry {
    Configure command;
    Ticket ticket = 0;
    std::string refused = {};  // why its shard did not take the latest attempt
    bool proposed = false;     // since the last pause
  };

  // Returns false if some are left for the next turn.
  bool propose_entries(Instant now);

  // Each: true if the step is over and the next one may be looked at.
  bool await_entries(Instant now);
  bool catch_up(Instant now);
  bool await_keys(Instant now);
  bool compare(Instant now);

  void begin(Step step, Duration patience, Instant now);
  void begin_batch(Instant now);
  void begin_copies(Instant now);
  // False: the batch has no more steps.
  bool begin_key_step(Instant now);
  [[nodiscard]] bool is_in_steps();
  void add(PlannedLimit& limit, ShardId shard, Configure& command) const;
  void finish_entries();
  void decided(ShardId shard, Version version);
  void give_up_entries();
  void hint_members(ShardId shard);
  // Members that do not serve the result yet, and shards that lack their copies.
  std::optional<AdminReply> outcome(Instant now);

  NodeContext node_;
  const Sessions& sessions_;
  LimitPlan plan_;
  Step step_ = Step::kProbe;
  Duration pause_{0};                 // before entries are proposed again
  std::map<ShardId, Entry> entries_;  // that are not committed yet
  std::size_t first_ = 0;             // the batch, in the plan's limits
  std::size_t end_ = 0;
  std::size_t keys_sent_ = 0;  // of a batch in steps
  bool keeps_plans_ = false;   // its limit is declared with the plans that it loses
  KeySurvey keys_{node_, timer_};
  std::map<ShardId, Version> versions_;  // of the shards that decide
  ServedVersions served_;
  std::set<ShardId> behind_;  // did not take a copy: their leaders catch up by themselves
  std::optional<Refusal> refusal_;
};

}  // namespace brigade::node
