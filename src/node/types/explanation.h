// What `brigade explain` asks of a node, and what it is told (docs/reference/plans.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bucket/limit_spec.h"
#include "node/types/history_reports.h"
#include "node/types/published.h"

namespace brigade::node {

struct Explain {
  std::string limit;
  std::string key = {};  // empty: the limit as a whole
  std::int64_t wall_ms = 0;
};

struct ExplainedTerms {
  enum class Source : std::uint8_t { kLimit, kKeys, kPattern, kOverride };
  Source source = Source::kLimit;
  bucket::LimitSpec policy;   // the limit as it holds for the key
  std::string plan = {};      // empty: none
  std::string pattern = {};   // of kPattern, such as "prefix trial-"
  OverrideRule by_hand = {};  // of kOverride

  struct Layer {
    Source source = Source::kLimit;
    OverrideRule rule;  // has only terms, unless it was set by hand
    std::string pattern = {};
  };
  std::vector<Layer> layers = {};  // lowest first; the fields above describe the last
};

// A member is missing if it does not apply to the limit, or is not known.
struct ExplainedLevel {
  std::optional<Tokens> remaining = {};        // below zero in debt
  std::optional<base::Duration> next_in = {};  // until more can be taken; missing if it is full
  std::optional<base::Duration> full_in = {};
  std::optional<base::Duration> window_left = {};
  std::optional<std::uint32_t> slots = {};
  std::optional<std::uint32_t> free_slots = {};
  std::optional<bucket::Purse> purse = {};  // of a key with credit or overage
};

struct ExplainedShare {
  std::string node;
  Tokens size;
  Rate rate;
  Tokens level;
  Rate offered;
  std::optional<PlannedShare> planned = {};  // missing if the leader has no plan for this node
  std::optional<OverrideRule> by_hand = {};
  std::optional<LoadReport> load = {};
  std::optional<ShareResize> resize = {};  // missing if the node that made it does not answer
};

}  // namespace brigade::node
