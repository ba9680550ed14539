// Applies one Configure command: it changes the catalog, and moves what was spent between ledgers
// and buckets when a limit or a key changes its terms or its kind (protocol 4.4 to 4.11).
//
// It has no state of its own and lives only for that command.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "node/features/quotas/store/quota_log.h"
#include "node/store/limit_catalog.h"
#include "node/store/limit_tables.h"
#include "node/store/logged_buckets.h"
#include "node/store/override_table.h"
#include "node/store/share_ledgers.h"
#include "node/store/strict_limits.h"
#include "node/types/injected_bugs.h"
#include "node/types/records.h"

namespace brigade::node {

class LimitTransitions {
 public:
  // The caller stores `meta` afterwards.
  LimitTransitions(MetaRecord& meta, LimitCatalog& catalog, OverrideTable& overrides,
                   ShareLedgers& ledgers, LoggedBuckets& buckets, CounterTables& counters,
                   StrictLimits& strict, Bug bug)
      : meta_(meta),
        catalog_(catalog),
        overrides_(overrides),
        ledgers_(ledgers),
        buckets_(buckets),
        counters_(counters),
        strict_(strict),
        bug_(bug) {}

  // Applies the command at this log index. Requires: LimitCatalog::mistake_in() finds nothing.
  Outcome apply(std::uint64_t index, const Configure& command);
  // How many limits apply() has deleted.
  [[nodiscard]] std::size_t deleted() const { return deleted_; }
  // Whether apply() has refused the terms of a key because the shard has too many.
  [[nodiscard]] bool lacked_room() const { return lacked_room_; }

 private:
  [[nodiscard]] bool awaits_spent(const ConfigRecord& config) const;
  void load_buckets(const Configure& command);
  void put_limit(std::uint64_t index, const bucket::LimitSpec& spec);
  void set_limit(const ConfigRecord& config);
  // False: there was none. The caller forgets the reservations, of all deleted limits at once.
  bool drop_limit(std::uint64_t index, const std::string& name);
  // `before` is null for a new limit, `after` for a deleted one.
  void change_buckets(const bucket::LimitSpec* before, const bucket::LimitSpec* after);

  [[nodiscard]] QuotaChanges quotas() const {
    return {strict_, {catalog_, ledgers_, buckets_, counters_, meta_.stamp}};
  }
  // Whether the policy's limit has counters, which no change of terms touches.
  [[nodiscard]] bool has_counters(std::string_view policy) const {
    return counters_.counting(TableId(policy).limit()) != nullptr;
  }
  void convert_quotas(const Configure& command);
  // Instead of set_limit(), for a limit that has counters or gets them now.
  void set_counted_limit(const ConfigRecord& config);
  void follow_settings(const bucket::LimitSpec& before, const bucket::LimitSpec& after);

  void change_keys(std::uint64_t index, const Configure& command, Outcome& outcome);
  [[nodiscard]] KeyLayers layers_of(const KeyHash& key) const;
  // These two return why the change is refused, or an empty string.
  std::string change_key(std::uint64_t index, const KeyChange& change);
  std::string reset_bucket(const KeyChange& change);
  [[nodiscard]] LimitTables tables_of(std::string_view name) const {
    return {{catalog_, buckets_, strict_, meta_.stamp, bug_}, name};
  }
  // Updates the keys with terms of their own, after their limit changed.
  void follow_limit(const ConfigRecord& limit);
  void forget_texts(const Configure& command);
  // Ends the own terms of all keys of the limit.
  void end_keys(const std::string& limit);

  MetaRecord& meta_;
  LimitCatalog& catalog_;
  OverrideTable& overrides_;
  ShareLedgers& ledgers_;
  LoggedBuckets& buckets_;
  CounterTables& counters_;
  StrictLimits& strict_;
  Bug bug_;
  std::set<std::string> counted_;  // Configure::counted
  bool converted_ = false;         // some limit has got counters
  std::size_t deleted_ = 0;
  bool lacked_room_ = false;
};

}  // namespace brigade::node
