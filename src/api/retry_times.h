// Times as clients are told them, in whole units, rounded up.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace brigade::api {

// Longest wait that a request may ask for: an hour.
constexpr std::int64_t kWaitMaxMs = 3'600'000;

// A wait that a client is told: never shorter than `time`, and at least one unit.
inline std::int64_t wait_in(base::Duration unit, base::Duration time) {
  return time <= unit ? 1 : (time - base::Duration(1)) / unit + 1;
}
inline std::int64_t wait_seconds(base::Duration time) {
  return wait_in(base::seconds(1), time);
}
inline std::int64_t wait_milliseconds(base::Duration time) {
  return wait_in(base::milliseconds(1), time);
}

// The length of a period, not a wait; 0 only for no time at all. Up to a millisecond too much is
// dropped: amounts and rates are integers, which can make an exact minute slightly longer.
inline std::int64_t seconds_up(base::Duration time) {
  return time <= base::Duration::zero() ? 0 : wait_seconds(time - base::milliseconds(1));
}

}  // namespace brigade::api
