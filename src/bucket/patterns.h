// A limit's `match`: terms for all keys with some prefix, or in some range of addresses.
//
// A key that is an address gets the narrowest range that contains it. If there is none, and for
// all other keys, the longest prefix counts. The order of the entries never matters.
//
// Threads: a set never changes, so any thread may read it, and copies share it.
// Limits: kPatternsMax patterns with kPatternGroupsMax different terms; see validate_plans().
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "bucket/address_range.h"
#include "bucket/key_terms.h"

namespace brigade::bucket {

struct Pattern {
  std::string prefix = {};  // empty: this is a range
  AddressRange range = {};
  std::uint32_t group = 0;  // the position of its terms in Patterns::groups()
  friend auto operator<=>(const Pattern&, const Pattern&) = default;

  [[nodiscard]] bool is_range() const { return prefix.empty(); }
  // "range 10.0.0.0/8" or "prefix trial-"
  [[nodiscard]] std::string text() const;
};
// The largest limit must fit into one page of a backup, of 1 MiB.
constexpr std::size_t kPatternsMax = 25'000;
constexpr std::size_t kPatternBytes = 24;  // in a message, without the text of a prefix
constexpr std::size_t kPatternGroupsMax = 1000;
constexpr std::uint32_t kKeyPartsMax = 32;

class Patterns {
 public:
  Patterns() = default;
  // Sorts the patterns, merges equal groups and numbers them again, so that sets that mean the same
  // are equal. Requires: each pattern's `group` is a position in `groups`; ranges are canonical.
  Patterns(std::vector<Pattern> patterns, const std::vector<KeyTerms>& groups,
           std::uint32_t part = 0);

  [[nodiscard]] bool empty() const { return index_ == nullptr; }
  // IPv4 ranges, then IPv6 ranges, then prefixes, each sorted.
  [[nodiscard]] std::span<const Pattern> list() const;
  // The different terms that patterns have, as declared: they may name plans. Their positions hold
  // only within this set.
  [[nodiscard]] std::span<const KeyTerms> groups() const;
  // Requires: the pattern is one of list().
  [[nodiscard]] const KeyTerms& terms_of(const Pattern& pattern) const {
    return groups()[pattern.group];
  }

  // 0: the patterns apply to the whole key. Otherwise to this value, from 1, of a key that joins
  // several as Envoy's nested rules do: "4:free8:10.0.0.1". Other keys then match nothing.
  [[nodiscard]] std::uint32_t part() const;

  // About what list() takes in a message.
  [[nodiscard]] std::size_t bytes() const;

  // The pattern that holds for this key; null: none. Allocates nothing.
  [[nodiscard]] const Pattern* find(std::string_view key) const;
  // The `group` of a pattern that find() returned. It avoids the cache miss of reading the pattern.
  [[nodiscard]] std::uint32_t group_of(const Pattern* pattern) const;

  friend bool operator==(const Patterns& a, const Patterns& b);

 private:
  class Index;
  std::shared_ptr<const Index> index_;  // null without patterns
};

}  // namespace brigade::bucket
