// Turns a limit's buckets and tallies into counters, while decisions go on (protocol 6.18).
//
// The buckets are those of a quota from before cluster version 10, or of a limit that had a rate.
// Once a conversion has begun, nothing spends from them. A key is moved before its counter is
// written, and a pass moves the rest. This is the only code of counters that knows buckets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/features/quotas/store/quota_log.h"

namespace brigade::node {

// Has no state of its own, and lives for one command.
class CounterConversion {
 public:
  CounterConversion(StrictLimits& strict, const StrictLimits::Context& shard)
      : counters_(shard.counters),
        buckets_(shard.buckets),
        strict_(strict),
        catalog_(shard.catalog),
        now_(shard.now) {}

  // Gives the limit counters. `before`: what it was until now; null if it was not declared.
  void begin(const bucket::LimitSpec* before, const bucket::LimitSpec& spec);
  // Call before the key's counter is written. Does nothing unless the limit is being converted.
  void move(std::string_view limit, const KeyHash& key);
  // The same, and returns the counter.
  bucket::Counter counter_to_change(const CounterTables::Table& table, const KeyHash& key) {
    move(table.head.limit, key);
    return table.stored(key);
  }
  // The same for a key whose counter says all: it only erases the key's buckets and tally.
  void forget(const std::string& limit, const KeyHash& key);
  // Call after the terms of a key, or of a limit, have changed. A bucket cannot tell a debt from
  // use above a lowered quota, and lost both when that was raised. So does its counter, in that
  // window.
  void cancel_debt(const std::string& limit, const KeyHash& key);
  void cancel_debts(const std::string& limit);
  // Goes on with the limit's conversion, if it has one, and counts `most` down.
  void work(const std::string& limit, std::size_t& most);

 private:
  // Null unless the limit's quota was converted in its present window.
  [[nodiscard]] const CounterTables::Table* with_old_debts(const std::string& limit) const;
  [[nodiscard]] std::int64_t latest_window(const std::string& limit) const;
  [[nodiscard]] int lost_parts(const std::string& limit, std::int64_t window, bool was_quota) const;

  CounterTables& counters_;
  LoggedBuckets& buckets_;
  StrictLimits& strict_;
  const LimitCatalog& catalog_;
  ShardTime now_;
};

}  // namespace brigade::node
