// What a request changes of the limits that a node serves, and whether the cluster can take that.
// Every reason to refuse a request is found here, before any shard is asked to change anything.
//
// Threads: single-threaded (owner: LimitOperation). Limits: kComparedMax limits in one step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include "bucket/erasure.h"
#include "node/admin/key_plan.h"
#include "node/cluster/outbox.h"
#include "node/types/admin.h"

namespace brigade::node {

// One limit to declare or to delete.
struct PlannedLimit {
  ChangedLimit change;
  bool differs = true;  // false: it is declared as it is, in case some shard lacks it
  ShardId home;
  KeyDifferences keys = {};
  // It has too many keys for one entry in each shard: those that differ follow it in steps.
  bool in_steps = false;
  enum class State : std::uint8_t { kPlanned, kProposed, kDecided };
  State state = State::kPlanned;
  Version version;  // of its shard, once it is decided

  [[nodiscard]] const std::string& name() const {
    return change.after ? change.after->name : change.before->name;
  }
};

Refusal refusal_of(const bucket::Erasure& erasure);

class LimitPlan {
 public:
  static constexpr std::size_t kComparedMax = 1000;
  static constexpr std::size_t kKeysPerLimit = 32;  // so many cost about as much as a limit
  // Of all limits together. Every replica has a copy of each pattern, and a table for each group:
  // for a plan, or for the patterns that have the same terms.
  static constexpr std::size_t kAllPatternsMax = 100'000;
  static constexpr std::size_t kAllGroupsMax = 20'000;

  // `served` must outlive this. `batch`: how many limits one log entry may carry.
  LimitPlan(const NodeContext& node, const ConfigsByName& served, PutLimits request,
            std::size_t batch);

  // The shards that decide about the request's limits.
  [[nodiscard]] const std::set<ShardId>& homes() const { return homes_; }
  // One entry of one shard decides all of it. Such a request is proposed whole, also what seems
  // unchanged, so it does not depend on this node's limits being up to date.
  [[nodiscard]] bool is_one_entry() const { return one_entry_; }

  [[nodiscard]] bool may_erase() const { return request_.erase; }

  // The limits of the request that may have keys with terms now. Only the leaders of their shards
  // know those.
  [[nodiscard]] std::set<std::string> keyed_limits() const;
  // Whether the plans that were set by hand matter too: a limit loses a plan, or declares keys,
  // which need room beside them.
  [[nodiscard]] bool concerns_customers() const;
  void heard(std::vector<KeyRecord> keys);
  // The leaders of these shards have not told all of their keys.
  void missed(const std::set<ShardId>& shards) { silent_ = shards; }

  // Compares the next limits with those that are served. True: the plan is complete, or refused.
  bool compare();
  [[nodiscard]] const std::optional<Refusal>& refusal() const { return refusal_; }
  // Whether the result has too many limits, with those that these plans are about to add.
  [[nodiscard]] std::optional<Refusal> check_count(
      const std::vector<const LimitPlan*>& others) const;

  // Once it is complete: the deletions come first, and each kind is in the order of its shards.
  [[nodiscard]] std::vector<PlannedLimit>& limits() { return planned_; }
  // What has happened of the plan, at its end: the listed limits are moved out of it.
  [[nodiscard]] ChangedLimits take_changed();

 private:
  void compare(bucket::LimitSpec limit);
  // False: the change would erase what it may not, and is refused or skipped.
  bool may_change(const bucket::LimitSpec& before, const bucket::LimitSpec* after);
  void compare_keys(PlannedLimit& planned);
  [[nodiscard]] std::optional<Refusal> check_patterns() const;
  void check_version(const bucket::LimitSpec& limit);
  [[nodiscard]] bool lacks_copy(const ConfigRecord& served) const;
  void add_deletions();

  NodeContext node_;
  const ConfigsByName& served_;
  PutLimits request_;
  std::set<ShardId> homes_;
  bool one_entry_ = false;
  std::map<std::string, KnownKeys> keys_;  // by limit
  std::set<ShardId> silent_;
  std::size_t compared_ = 0;
  std::unordered_set<std::string> listed_;
  std::vector<PlannedLimit> planned_;
  std::map<std::string, std::string> skipped_;
  std::optional<Refusal> refusal_;
};

}  // namespace brigade::node
