// Adjusts the tables of one limit's groups when the limit changes (protocol 4.11).
//
// The shard knows its keys only by their hashes, so no key moves here. The tables are marked as
// mixed, and each key's next request fetches its record.
//
// It lives only for that change.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "node/store/change_plan.h"
#include "node/store/strict_limits.h"

namespace brigade::node {

class GroupTransitions {
 public:
  // A default level is carried to a table that refills it within this time (G7).
  static constexpr base::Duration kShortLoss = base::seconds(60);

  struct Parts {
    const LimitCatalog& catalog;
    LoggedBuckets& buckets;
    StrictLimits& strict;
    ShardTime now;
    Bug bug;
    ClusterVersion version = kOldestVersion;  // only a change or a restore needs it
  };
  // Changes one table from one policy to another. Either may be null.
  using ChangeTable = std::function<void(const bucket::LimitSpec*, const bucket::LimitSpec*)>;

  // Call before the catalog or a table of the limit changes. `after` is null if the limit is
  // deleted, and must outlive this.
  GroupTransitions(const Parts& shard, std::string limit, const bucket::LimitSpec* after);
  // Call when the catalog and the limit's own table have changed.
  void finish(const ChangeTable& change_table);

  // Call when a table of the limit has logged this window. Tables of removed groups end with it.
  static void begin_window(const Parts& shard, std::string_view limit, std::int64_t window);
  // Call when a restore has loaded all tables. Patterns may have changed during the backup.
  static void finish_restore(const Parts& shard);

 private:
  // The most that a key without a record has spent in any table of the limit.
  struct DefaultLevels {
    Tokens in_memory;
    Tokens logged;
  };

  [[nodiscard]] static DefaultLevels default_levels(const Parts& shard, const std::string& limit,
                                                    bool strict);
  static void carry(const Parts& shard, const std::string& table, const DefaultLevels& levels);
  static void mark_mixed(const Parts& shard, const std::string& limit);
  // Whether a key may have last spent in another table than that of its policy.
  [[nodiscard]] bool may_have_strays() const;
  void end_removed(const ChangeTable& change_table);
  void follow_policies(const ChangeTable& change_table);
  [[nodiscard]] const bucket::LimitSpec* former_policy(const std::string& name) const;

  Parts shard_;
  std::string limit_;
  const bucket::LimitSpec* after_;
  ChangePlan plan_;
  std::optional<bucket::LimitSpec> before_;
  std::vector<ConfigRecord> former_;  // sorted by name
  DefaultLevels levels_;
};

}  // namespace brigade::node
