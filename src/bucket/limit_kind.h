// The kind of a limit: where its tokens are kept and who decides its requests (protocol 6.1).
//
// kind_of() is the only function that derives a kind from a limit's fields. Code that treats kinds
// differently switches over LimitKind without a default, so the compiler lists every place that a
// new kind must handle.
#pragma once

#include <cstdint>

#include "base/int128.h"
#include "bucket/limit_spec.h"

namespace brigade::bucket {

enum class LimitKind : std::uint8_t {
  kSpread,        // every node decides from its own share
  kInMemory,      // a shard's leader decides in memory; the bucket refills within 10 s
  kPrepaid,       // a shard's leader decides, and the log accounts for what it may spend
  kStrict,        // every decision is a log entry
  kOnlySlots,     // it has no tokens. The two kinds that a leader decides may have slots, too
  kOnlyCeilings,  // it has no tokens: each node admits whatever passes its ceiling
};

// A bucket that refills within this time may start empty after a crash (protocol 6.3).
inline constexpr std::int64_t kQuickSeconds = 10;
// After a crash, an empty bucket with this rate has a token by the time that an election takes.
inline constexpr base::Rate kInMemoryFrom = base::Rate::per_second(1);
// A smaller burst is not spread: a share of it would soon be full and mint nothing, and a request
// would find its tokens in pieces (protocol 6.2).
inline constexpr base::Tokens kSpreadFrom = base::Tokens::whole(100);
inline constexpr std::int64_t kSpreadSeconds = 120;

[[nodiscard]] inline bool fills_within(const LimitSpec& spec, std::int64_t seconds) {
  return static_cast<base::Wide>(spec.burst.micro()) * 1000 <=
         static_cast<base::Wide>(spec.rate.nano_per_second()) * seconds;
}

[[nodiscard]] inline bool can_be_spread(const LimitSpec& spec) {
  return !spec.per_key && !spec.charges && !spec.has_windows() && spec.rate != base::Rate{} &&
         !spec.has_slots() && !spec.pauses();
}

// A key with its own terms has its own spec, and may be of another kind than its limit. Inline,
// since a request asks three times, and mostly needs only a part of the answer.
[[nodiscard]] inline LimitKind kind_of(const LimitSpec& spec) {
  if (spec.mode == Mode::kStrict) {
    return LimitKind::kStrict;
  }
  if (!spec.has_tokens()) {
    return spec.has_slots() ? LimitKind::kOnlySlots : LimitKind::kOnlyCeilings;
  }
  if (can_be_spread(spec) && spec.spread != Spread::kNo &&
      (spec.spread != Spread::kBySize ||
       (spec.burst >= kSpreadFrom && fills_within(spec, kSpreadSeconds)))) {
    return LimitKind::kSpread;
  }
  return fills_within(spec, kQuickSeconds) && (spec.rate >= kInMemoryFrom || !spec.slow_below_one)
             ? LimitKind::kInMemory
             : LimitKind::kPrepaid;
}

// Whether the limit is not spread only because of its size, so that `spread: true` would spread it.
[[nodiscard]] bool spreads_on_request(const LimitSpec& spec);
[[nodiscard]] bool is_spread_on_request(const LimitSpec& spec);

// Whether nodes hold shares of the limit. Otherwise a shard's leader has its tokens and slots.
[[nodiscard]] constexpr bool has_shares(LimitKind kind) {
  switch (kind) {
    case LimitKind::kSpread:
      return true;
    case LimitKind::kInMemory:
    case LimitKind::kPrepaid:
    case LimitKind::kStrict:
    case LimitKind::kOnlySlots:
    case LimitKind::kOnlyCeilings:
      break;
  }
  return false;
}

// Whether a shard's leader decides the limit by itself, while a read round gives it authority.
[[nodiscard]] constexpr bool is_owned(LimitKind kind) {
  switch (kind) {
    case LimitKind::kInMemory:
    case LimitKind::kPrepaid:
    case LimitKind::kOnlySlots:
      return true;
    case LimitKind::kSpread:
    case LimitKind::kStrict:
    case LimitKind::kOnlyCeilings:
      break;
  }
  return false;
}

}  // namespace brigade::bucket
