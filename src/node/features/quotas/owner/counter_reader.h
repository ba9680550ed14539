// Reads the counters of one limit at its shard's leader, for listings and backups
// (protocol 6.16).
//
// It keeps no state between pages. Requires: the limit is not being converted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "node/features/quotas/owner/quota_owner.h"

namespace brigade::node {

class CounterReader {
 public:
  // `with_unlogged` is false only for an injected bug.
  CounterReader(const TokenStore& store, const QuotaOwner& owner, const CounterTables::Table& table,
                bool with_unlogged);

  // Adds the keys from there on, and counts `room` down. Returns the next key if it ran out.
  std::optional<KeyHash> read(const KeyHash& from, std::size_t& room,
                              std::vector<KeyCounter>& keys) const;
  // Requires: the limit is declared.
  [[nodiscard]] UsageRow row_of(KeyCounter key) const;
  [[nodiscard]] KeyCounter key_of(const KeyHash& key) const;

 private:
  [[nodiscard]] PeriodTerms named(const bucket::BilledTerms& terms) const;
  [[nodiscard]] const ConfigRecord* policy_of(const KeyCounter& key) const;

  const TokenStore& store_;
  const CounterTables::Table& table_;
  const UnloggedCounters* unlogged_;                         // may be null
  mutable std::map<std::uint32_t, std::string_view> plans_;  // by id; filled when first needed
};

}  // namespace brigade::node
