#include "adapt/stamp_clocks.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace brigade::adapt {
namespace {

// By how much requests may overtake each other on their way to the node.
constexpr double kDisorder = 0.15;
constexpr double kClocksApart = 0.3;
// One old stamp may be a retry or a forgery. A clock is believed once it has been seen for so long,
// and is then kept for kClockKept after it was last seen.
constexpr double kClockKnownAfter = 1;
constexpr double kClockKept = 60;
constexpr double kDrift = 0.001;

}  // namespace

bool StampClocks::Clock::is_known(double now) const {
  return seen_at - found_at >= kClockKnownAfter && now - seen_at < kClockKept;
}

StampClocks::Clock* StampClocks::nearest_below(double age) {
  Clock* nearest = nullptr;
  for (Clock& clock : clocks_) {
    const bool is_nearer = clock.offset > (nearest == nullptr ? kNone : nearest->offset);
    nearest = is_nearer && clock.offset < age ? &clock : nearest;
  }
  return nearest;
}

std::optional<double> StampClocks::wait_of(double age, double possible, bool queues, double now) {
  Clock* const own = nearest_below(age + kNoWait);
  const bool fits = own != nullptr && age - own->offset <= possible + kDisorder;
  // Retries can look like a clock. A wait that grows towards their age shows that they were none.
  for (Clock& clock : clocks_) {
    const bool is_near = clock.offset >= age + kNoWait && clock.offset < age + kClocksApart;
    // Most clocks agree with the server's, and no stamp makes the node forget that.
    const bool yields =
        fits && own->found_at < clock.found_at && std::abs(clock.offset) > kDisorder;
    if (is_near && (yields || !clock.is_known(now))) {
      clock = {};
    }
  }
  if (!fits) {
    Clock& spare = *std::ranges::min_element(
        clocks_, {}, [&](const Clock& clock) { return clock.is_known(now) ? now : clock.seen_at; });
    if (!spare.is_known(now) && (!queues || own == nullptr)) {
      spare = {.offset = age, .found_at = now, .seen_at = now};
    }
    return std::nullopt;
  }
  const double wait = age - own->offset;
  if (wait < kNoWait) {
    const double drift = kDrift * (now - std::exchange(own->seen_at, now));
    own->offset += std::clamp(wait, -drift, drift);
  }
  if (!own->is_known(now) && nearest_below(own->offset) != nullptr) {
    *own = queues || wait > kClocksApart ? Clock() : *own;
    return std::nullopt;
  }
  return wait;
}

}  // namespace brigade::adapt
