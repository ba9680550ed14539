#include "node/types/decision.h"

#include <algorithm>

#include "base/key_hash.h"

namespace brigade::node {

std::uint64_t with_bucket(std::uint64_t hash, const AcquireRequest& part) {
  const std::uint64_t limit = base::hash_key(part.limit, hash).low;
  return base::hash_key(part.key, base::hash_key(part.priority, limit).low).low;
}

Duration wait_to_tell(Duration minting, base::Drift drift) {
  // A node's slow line may be held back this much between two full readings of its clocks.
  constexpr Duration kHeldBack = std::chrono::microseconds(125);
  return minting > Duration::max() / 2 ? minting : drift.outlast(minting) + kHeldBack;
}

void shorten_held_up_waits(Decision& decision) {
  constexpr Duration kSoon = base::seconds(1);
  if (decision.each.empty()) {
    if (decision.is_held_up && decision.why() == Reason::kEmpty) {
      decision.retry_after = std::min(decision.retry_after, kSoon);
    }
    return;
  }
  if (!decision.refused() || std::ranges::none_of(decision.each, &Decision::is_held_up)) {
    return;
  }
  std::ranges::for_each(decision.each, shorten_held_up_waits);
  const auto longest = std::ranges::max_element(decision.each, {}, &Decision::retry_after);
  decision.retry_after = longest->retry_after;
  decision.refused_by = static_cast<std::uint32_t>(longest - decision.each.begin());
}

Reason Decision::why() const {
  switch (verdict) {
    case Verdict::kAdmitted:
      return source == Source::kShadow ? reason : Reason::kNone;
    case Verdict::kRefused:
      return reason == Reason::kNone ? Reason::kEmpty : reason;
    case Verdict::kNever:
      return rate == base::Rate{} ? Reason::kBlocked : Reason::kTooCostly;
    case Verdict::kTooManyKeys:
      return Reason::kTooManyKeys;
    case Verdict::kTooManyWaiting:
      return Reason::kQueueFull;
    case Verdict::kNoRights:
    case Verdict::kUncertain:
    case Verdict::kDraining:
    case Verdict::kOverloaded:
      return Reason::kUnavailable;
    case Verdict::kUnknownLimit:
    case Verdict::kBadRequest:
    case Verdict::kKeyMissing:
    case Verdict::kKeyUnwanted:
    case Verdict::kUnknownPriority:
    case Verdict::kIdUnwanted:
    case Verdict::kChargeUnwanted:
    case Verdict::kIdCostlier:
      break;
  }
  return Reason::kNone;
}

bool cast_shadow(Decision& decision) {
  switch (decision.verdict) {
    case Verdict::kRefused:
    case Verdict::kNever:
    case Verdict::kNoRights:
    case Verdict::kTooManyKeys:
    case Verdict::kTooManyWaiting:
    case Verdict::kUncertain:
      break;
    case Verdict::kAdmitted:
    case Verdict::kUnknownLimit:
    case Verdict::kBadRequest:
    case Verdict::kDraining:
    case Verdict::kOverloaded:
    case Verdict::kKeyMissing:
    case Verdict::kKeyUnwanted:
    case Verdict::kUnknownPriority:
    case Verdict::kIdUnwanted:
    case Verdict::kChargeUnwanted:
    case Verdict::kIdCostlier:
      return false;
  }
  decision.reason = decision.why();
  decision.verdict = Verdict::kAdmitted;
  decision.source = Source::kShadow;
  decision.retry_after = Duration::zero();
  decision.valid_until = base::kNever;
  return true;
}

const char* to_text(Source source) {
  switch (source) {
    case Source::kLocal:
      return "local";
    case Source::kBorrowed:
      return "borrowed";
    case Source::kHome:
      return "home";
    case Source::kStrict:
      return "strict";
    case Source::kShadow:
      return "shadow";
  }
  return "local";
}

}  // namespace brigade::node
