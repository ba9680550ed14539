// A quiet node spends most of its CPU on waking up. It must wake for its heartbeats, so work that
// nobody waits for is done then too.
#pragma once

#include "base/time.h"

namespace brigade::base {

// Heartbeats leave at the multiples of this.
constexpr Duration kBeat = milliseconds(100);

// `wait` after `from`, or so much sooner that it falls on a heartbeat. A short wait stays exact.
[[nodiscard]] constexpr TimePoint beat_within(TimePoint from, Duration wait) {
  return wait < 2 * kBeat ? from + wait : grid_before(from + wait, kBeat);
}

}  // namespace brigade::base
