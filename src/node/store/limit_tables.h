// The tables of one limit's buckets, as a whole (protocol 4.9, 4.11). Only this class gives a table
// another policy, marks it as mixed, or moves a record or a default level from one to another.
//
// It is a view of the store's parts, and lives only for one command.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/store/change_plan.h"
#include "node/store/strict_limits.h"

namespace brigade::node {

// Merges two records of one key.
[[nodiscard]] inline bucket::Spent worse_of(const bucket::Spent& one, const bucket::Spent& other) {
  return {.spent = std::max(one.spent, other.spent), .owed = std::max(one.owed, other.owed)};
}

// Converts a record from the terms `from` to those of `to` (protocol 4.4).
[[nodiscard]] bucket::Spent spent_under(const bucket::Spent& spent, const BucketTerms& from,
                                        const BucketTerms& to, Tokens debt, ShardTime now);

class LimitTables {
 public:
  // A default level is carried to a table that refills it within this time (G7). An
  // in-memory table is full by then, even from the deepest debt.
  static constexpr base::Duration kShortLoss = base::seconds(20);

  struct Parts {
    const LimitCatalog& catalog;
    LoggedBuckets& buckets;
    StrictLimits& strict;
    ShardTime now;
    Bug bug;
  };
  // The most that a key without a record has spent in any table of the limit.
  struct DefaultLevels {
    Tokens in_memory;
    Tokens logged;
  };
  // A change of the limit. Only for one with groups does it say more than the plan.
  struct Change {
    ChangePlan plan;
    const bucket::LimitSpec* after = nullptr;                      // null: it is deleted
    std::map<std::string, bucket::LimitSpec, std::less<>> former;  // the policies, by table
    DefaultLevels levels;

    [[nodiscard]] const bucket::LimitSpec* former_policy(std::string_view table) const {
      const auto found = former.find(table);
      return found == former.end() ? nullptr : &found->second;
    }
  };

  // `table` names the limit or any of its tables, and must outlive this.
  LimitTables(const Parts& shard, std::string_view table)
      : catalog_(shard.catalog),
        buckets_(shard.buckets),
        strict_(shard.strict),
        now_(shard.now),
        bug_(shard.bug),
        limit_(TableId(table).limit()) {}

  // ---- one key; what it has spent stays spent, and its reservations follow ----

  // An operator has changed the key's layers. Requires: it does not stay in a table of its own.
  void change_policy(const KeyHash& key, const bucket::LimitSpec& from,
                     const bucket::LimitSpec& to);
  // Moves a record that the key has left behind to the table of its policy (G4).
  void move_key(const LedgerId& from, const bucket::LimitSpec& to);
  // Fills the bucket, and erases the key's other records.
  void reset(const LedgerId& bucket);

  // ---- whole tables ----

  // Takes one table from one policy to another. Either may be null. `winds_down`: the table waits
  // for the shares of a limit that was spread.
  void change_table(const bucket::LimitSpec* before, const bucket::LimitSpec* after,
                    bool winds_down = false);
  // Call before the catalog or a table of the limit changes. `after` must outlive the result.
  [[nodiscard]] Change begin_change(const bucket::LimitSpec* after) const;
  // Adjusts the groups, when the catalog and the limit's own table have changed. The shard knows
  // its keys only by their hashes, so none moves: each key's next request fetches its record.
  void finish_change(const Change& change);
  // Call when a restore has loaded all tables. Patterns may have changed during the backup.
  void finish_restore();
  // Call when a table of the limit has logged this window. Tables of removed groups end with it.
  void begin_window(std::int64_t window);

  // Each group or key whose policy mints tokens has a table with those terms, or else counters.
  static void check_invariants(const LimitCatalog& catalog, const LoggedBuckets& buckets,
                               const CounterTables& counters);

 private:
  void move_bucket(const KeyHash& key, const bucket::LimitSpec& from, const bucket::LimitSpec& to);
  // For a key that leaves its own terms while its limit has no rate (protocol 4.9).
  void keep_former_rate(const KeyHash& key, const bucket::LimitSpec& from, bucket::LimitSpec to);
  // Moves such keys to the limit's table if it has a rate again.
  void end_former_rates(const Change& change);
  void arrive(const LedgerId& bucket, bucket::Spent spent, bool complete);
  void merge_record(const LedgerId& from, const bucket::LimitSpec& to);
  // Erases the key's records in the other tables of a limit with groups. If `heir` is not null, it
  // is the bucket's policy, and the bucket takes over what they have spent.
  void leave_other_tables(const LedgerId& bucket, const bucket::LimitSpec* heir);

  // The tables that keys share: the limit's own, and those of present and former groups.
  [[nodiscard]] std::vector<std::string> shared() const { return buckets_.tables_of(limit_); }
  void end_removed(const Change& change);
  void follow_policies(const Change& change);
  [[nodiscard]] DefaultLevels default_levels(bool strict) const;
  void carry(const std::string& table, const DefaultLevels& levels);
  void mark_mixed();
  [[nodiscard]] bool has_quota(const std::string& table) const;
  void end_quota(const std::string& table, bucket::Window window);

  const LimitCatalog& catalog_;
  LoggedBuckets& buckets_;
  StrictLimits& strict_;
  ShardTime now_;
  Bug bug_;
  std::string_view limit_;
};

}  // namespace brigade::node
