// The wall clock as cores know it: one reading, carried forward by the node's own clock.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace brigade::node {

struct WallClock {
  // The most by which a reading that is carried forward lags behind the wall clock. Nothing is
  // decided this close to the end of a window.
  static constexpr std::int64_t kDoubtMs = 2;

  std::int64_t read_ms = 0;  // Unix time; 0: the clock was not read yet
  base::TimePoint read_at;   // slow line
  bool awaited = false;      // it is not known, because no other node has told its time yet

  [[nodiscard]] bool known() const { return read_ms != 0; }
  [[nodiscard]] std::int64_t ms_at(base::Instant now) const {
    return read_ms + (now.slow - read_at) / base::milliseconds(1);
  }
};

}  // namespace brigade::node
