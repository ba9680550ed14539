// What `brigade usage` asks of a node, and what it is told (docs/reference/billing.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/key_hash.h"
#include "base/tokens.h"
#include "bucket/purse.h"
#include "bucket/window.h"

namespace brigade::node {

// One page of the keys of a limit with windows, or the largest users of any limit.
struct ListUsage {
  static constexpr std::size_t kTopMax = 10'000;
  static constexpr std::int64_t kOverMax = 1000;

  std::string limit;
  std::size_t top = 0;      // not 0: only so many keys, the largest users first, on one page
  std::string cursor = {};  // from the page before; empty: the first page
  std::int64_t wall_ms = 0;
  // The keys that the user may see, by their text. Without it, all, also those without a text.
  std::function<bool(const std::string& key)> matches = {};
  // Only the keys that have used so many percent of their quota. `top` then ranks them by that.
  std::optional<std::int64_t> over = {};
  std::string key = {};  // not empty: only this one
};

// Those of a key's last request in one window.
struct PeriodTerms {
  base::Tokens quota = {};  // 0: not known, or the key was exempt
  std::string plan = {};
};

struct KeyUsage {
  std::string key;                         // empty: its text is not kept, or the limit has no keys
  std::optional<base::KeyHash> hash = {};  // of a key of a limit with windows
  base::Tokens used = {};
  base::Tokens error = {};  // the true use is within this much of `used`
  bool cut = false;         // `key` is only a part of a longer text
  // The rest is known only of limits with windows.
  std::optional<base::Tokens> previous = {};  // the use in the window before
  base::Tokens previous_error = {};
  std::optional<base::Tokens> quota = {};      // none if it is exempt, or its pattern is not known
  std::optional<base::Tokens> remaining = {};  // below zero in debt
  // When nothing is expected to be left; none if the window ends first.
  std::optional<std::int64_t> runs_out_ms = {};
  bool exempt = false;  // it takes nothing now, so its use no longer grows
  bucket::Purse purse = {};
  PeriodTerms terms = {};  // of a window without use: none
  PeriodTerms previous_terms = {};
  // Of a key whose windows are not its limit's.
  std::optional<bucket::WindowSpan> window = {};
  std::optional<bucket::WindowSpan> previous_window = {};
};

struct UsageView {
  enum class Source : std::uint8_t {
    kWindows,  // counted in the log, for every key
    kSketch    // estimated from the memory of the nodes, for the largest users
  };
  std::string limit;
  Source source = Source::kWindows;
  bool per_key = true;
  bucket::WindowSpan window = {};  // the time in which `used` is counted
  std::optional<bucket::WindowSpan> previous_window = {};
  bool exact = true;
  double withheld =
      0;  // the largest part of their quota that crashes or a recovery withhold of keys
  std::vector<std::string> notes = {};  // sentences on what the figures lack, and why
  std::vector<KeyUsage> keys = {};
  std::string next = {};  // the cursor of the next page; empty: this is the last
};

}  // namespace brigade::node
