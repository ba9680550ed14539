#include "bucket/limit_kind.h"

#include "base/int128.h"

namespace brigade::bucket {
namespace {

// A bucket that refills within this time may start empty after a crash (protocol 6.3).
constexpr std::int64_t kQuickSeconds = 10;
// A smaller burst is not spread: a share of it would soon be full and mint nothing, and a request
// would find its tokens in pieces (protocol 6.2).
constexpr base::Tokens kSpreadFrom = base::Tokens::whole(100);
constexpr std::int64_t kSpreadSeconds = 120;

bool fills_within(const LimitSpec& spec, std::int64_t seconds) {
  return static_cast<base::Wide>(spec.burst.micro()) * 1000 <=
         static_cast<base::Wide>(spec.rate.nano_per_second()) * seconds;
}

bool can_be_spread(const LimitSpec& spec) {
  return !spec.per_key && !spec.charges && !spec.has_windows() && !spec.blocked() &&
         !spec.has_slots() && !spec.pauses();
}

}  // namespace

LimitKind kind_of(const LimitSpec& spec) {
  if (spec.mode == Mode::kStrict) {
    return LimitKind::kStrict;
  }
  if (spec.has_only_slots()) {
    return LimitKind::kOnlySlots;
  }
  if (can_be_spread(spec) && spec.spread != Spread::kNo &&
      (spec.spread != Spread::kBySize ||
       (spec.burst >= kSpreadFrom && fills_within(spec, kSpreadSeconds)))) {
    return LimitKind::kSpread;
  }
  return fills_within(spec, kQuickSeconds) ? LimitKind::kInMemory : LimitKind::kPrepaid;
}

bool spreads_on_request(const LimitSpec& spec) {
  return spec.spread == Spread::kBySize && can_be_spread(spec) && is_owned(kind_of(spec));
}

bool is_spread_on_request(const LimitSpec& spec) {
  return spec.spread == Spread::kOnRequest;
}

}  // namespace brigade::bucket
