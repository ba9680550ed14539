// Builds a limit's `match` for tests.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "bucket/limit_spec.h"

namespace brigade::node {

// Each text is a range if it reads as one, and otherwise a prefix.
using PatternEntries = std::vector<std::pair<std::string, bucket::KeyTerms>>;

inline bucket::LimitSpec matching(bucket::LimitSpec spec, const PatternEntries& entries) {
  std::vector<bucket::Pattern> patterns;
  std::vector<bucket::KeyTerms> groups;
  for (const auto& [text, terms] : entries) {
    bucket::Pattern pattern{.group = static_cast<std::uint32_t>(groups.size())};
    if (const auto range = bucket::parse_range(text)) {
      pattern.range = *range;
    } else {
      pattern.prefix = text;
    }
    patterns.push_back(std::move(pattern));
    groups.push_back(terms);
  }
  spec.match = bucket::Patterns(std::move(patterns), groups);
  return spec;
}

// A bucket of this size that fills in this time. A burst of 0 blocks the key.
inline bucket::KeyTerms filling(std::int64_t burst, base::Duration time) {
  return {.rate = {.amount = base::Tokens::whole(burst), .period = time},
          .burst = base::Tokens::whole(burst)};
}

}  // namespace brigade::node
