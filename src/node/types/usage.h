// What the keys of a limit with windows have used, as it is logged, stored, saved and sent
// (protocol 6.16).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bucket/purse.h"
#include "node/types/rights.h"
#include "node/types/usage_view.h"

namespace brigade::node {

// What a key's text takes on the heap.
[[nodiscard]] inline std::size_t heap_bytes_of(std::string_view text) {
  return text.size() < 16 ? 0 : text.size() + 16;
}

// The use of one key in two consecutive windows.
struct Tally {
  std::uint32_t period = 0;  // the UsageTableRecord::period of `used`; 0: there is no tally
  Tokens used = {};
  Tokens before = {};
  friend bool operator==(const Tally&, const Tally&) = default;

  // The same use, seen from a later period.
  [[nodiscard]] Tally in(std::uint32_t later) const {
    if (later == period) {
      return *this;
    }
    return {.period = later, .used = {}, .before = later == period + 1 ? used : Tokens{}};
  }
  [[nodiscard]] bool is_zero() const { return used == Tokens{} && before == Tokens{}; }
};

// One window of one limit in one shard, and what makes its counts inexact.
struct CountedWindow {
  std::int64_t number = 0;    // as bucket::WindowSpan has it; 0: not known
  std::uint32_t losses = 0;   // each may put a key's count off by largest_loss() of its quota
  Tokens deducted = {};       // from every key's quota after crashes (A4); it is not counted as use
  bool estimated = false;     // counting began, or the calendar changed, within the window
  bool recovered = false;     // the shard went on from an old copy (protocol 3.12)
  std::uint16_t omitted = 0;  // each may leave one part of its quota out of a key's counter
  friend bool operator==(const CountedWindow&, const CountedWindow&) = default;

  // `other` is another copy of what is known of this window, such as another shard's.
  void add_doubts(const CountedWindow& other) {
    losses = std::max(losses, other.losses);
    deducted = std::max(deducted, other.deducted);
    estimated = estimated || other.estimated;
    recovered = recovered || other.recovered;
    omitted = std::max(omitted, other.omitted);
  }
};

// ---- records ----

// All of a limit's usage table but its keys.
struct UsageTableRecord {
  // Work on all keys, which is spread over log entries.
  enum class Pass : std::uint8_t {
    kNone,
    kAdopt,  // gives a tally to each key that has spent before counting began
    kTidy    // drops the keys without use in either window, and texts that must not be kept
  };
  std::string limit;
  bool per_key = false;
  bool keeps_keys = true;
  bool ended = false;        // the limit is deleted, or has no windows any more
  std::uint32_t period = 1;  // rises by one with each window, and by two to void all tallies
  CountedWindow present = {};
  CountedWindow previous = {};
  ShardTime credit_until{0};  // before this time the leader may hold credit that counts as use
  Pass pass = Pass::kNone;
  LedgerId next = {};  // where the pass goes on; with kAdopt, in which table of buckets
  friend bool operator==(const UsageTableRecord&, const UsageTableRecord&) = default;
};
// A key's text, and its tally unless its BucketRecord carries that.
struct UsageRecord {
  LedgerId id;
  std::string text;
  Tally tally = {};
  friend bool operator==(const UsageRecord&, const UsageRecord&) = default;
};

// ---- the log ----

struct KeyText {
  LedgerId id;  // of the declared limit
  std::string text;
  friend bool operator==(const KeyText&, const KeyText&) = default;
};
// What the log has wrong about a key when its window ends: unlogged spends, or below zero, credit.
struct UseCorrection {
  KeyHash key;
  Tokens amount;
};
struct WindowCorrections {
  std::string table;  // of buckets
  std::vector<UseCorrection> keys = {};
  bool incomplete = false;  // the entry had no room for all
};

// ---- backups and listings ----

struct KeyUse {
  KeyHash key;
  std::string text;  // empty: not kept
  Tokens used = {};
  Tokens before = {};
};
// Some keys of one limit.
struct SavedUsage {
  std::string limit;
  CountedWindow present = {};
  CountedWindow previous = {};
  std::vector<KeyUse> keys = {};
};

// Asks a shard's leader for the next keys of a limit. Repeated until one with authority answers.
struct UsageRequest {
  ShardId shard;
  std::uint64_t ticket = 0;
  std::string limit;
  KeyHash from = {};
  std::uint32_t most = 0;      // keys to look at
  Tokens at_least = {};        // leaves out the keys that have used less in the present window
  std::uint64_t calendar = 0;  // a leader whose limit has another calendar_id() does not answer
};
// Differs between limits whose use is counted in other windows or for other keys. Never 0.
inline std::uint64_t calendar_id(const bucket::LimitSpec& spec) {
  const std::uint64_t rest = (std::uint64_t{spec.window_start.day} << 16U) |
                             (static_cast<std::uint64_t>(spec.window) << 8U) |
                             (spec.per_key ? 1U : 0U);
  return base::hash_key(spec.window_start.zone, rest).low | 1U;
}
// Of a key whose windows are not its limit's. The previous one ends where the present one begins.
struct OwnWindows {
  std::int64_t previous_begins_ms = 0;  // 0: it had none
  std::int64_t begins_ms = 0;
  std::int64_t ends_ms = 0;
  CountedWindow present = {};
  CountedWindow previous = {};
  std::uint16_t lost = 0;  // as in bucket::CounterAge
};
struct UsageRow {
  KeyUse use;
  bool exempt = false;
  bool has_quota = false;  // false also if the key's pattern cannot be told
  Tokens quota = {};
  Tokens remaining = {};
  bucket::Purse purse = {};
  Tokens renewed = {};  // what will be left in the next window; 0 also if that is not known
  PeriodTerms terms = {};
  PeriodTerms previous_terms = {};
  std::optional<OwnWindows> own = {};
};
struct UsageReply {
  ShardId shard;
  std::uint64_t ticket = 0;
  bool counts = true;         // a node of 0.4.0 lists nothing without it
  bool restoring = false;     // a restore is unfinished
  std::uint64_t restore = 0;  // the number of the latest one
  CountedWindow present = {};
  CountedWindow previous = {};
  std::vector<UsageRow> rows = {};  // in the order of their hashes
  bool more = false;
  KeyHash next = {};       // with `more`: the first key that was not looked at
  std::uint16_t lost = 0;  // as in bucket::CounterAge
};

}  // namespace brigade::node
