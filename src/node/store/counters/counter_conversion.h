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

#include "node/store/counters/counter_tables.h"
#include "node/store/limit_catalog.h"
#include "node/store/logged_buckets.h"
#include "node/store/strict_limits.h"

namespace brigade::node {

// Whether the table is of in-memory buckets. What a crash took from those is not converted (G7).
[[nodiscard]] bool is_passing(const LoggedBuckets::Limit& table);

// The key's counter, up to date, with whatever of it has yet to be converted.
[[nodiscard]] bucket::Counter converted_counter(const CounterTables::Table& table,
                                                const KeyHash& key, const LimitCatalog& catalog,
                                                const LoggedBuckets& buckets, ShardTime now);

// Has no state of its own, and lives for one command.
class CounterConversion {
 public:
  CounterConversion(CounterTables& counters, LoggedBuckets& buckets, StrictLimits& strict,
                    const LimitCatalog& catalog, ShardTime now)
      : counters_(counters), buckets_(buckets), strict_(strict), catalog_(catalog), now_(now) {}

  // Gives the limit counters. `before`: what it was until now; null if it was not declared.
  void begin(const bucket::LimitSpec* before, const bucket::LimitSpec& spec);
  // Call before the key's counter is written. Does nothing unless the limit is being converted.
  void move(std::string_view limit, const KeyHash& key);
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
