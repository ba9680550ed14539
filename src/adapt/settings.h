// What a controller is told about its limit.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.h"

namespace brigade::adapt {

enum class Unit : std::uint8_t {
  kSlots,  // requests in flight; the controller sees each outcome at once
  kRate,   // requests per second; outcomes arrive in the nodes' reports
};

struct Settings {
  Unit unit = Unit::kSlots;
  // Requires: 0 < floor <= ceiling.
  double floor = 1;
  double ceiling = 1;
  // A mean latency up to this one is never a reason to cut.
  base::Duration acceptable_latency{0};
  // A shadow limit refuses nothing, so a probe would measure nothing.
  bool shadow = false;
  friend bool operator==(const Settings&, const Settings&) = default;

  // The nearest value in floor..ceiling. NaN gives the floor.
  [[nodiscard]] double bounded(double limit) const {
    return limit >= floor ? std::min(limit, ceiling) : floor;
  }
  // Low, because a first crowd would flood the service at the ceiling.
  [[nodiscard]] double first() const { return bounded(unit == Unit::kSlots ? 16 : 0.05 * ceiling); }
};

}  // namespace brigade::adapt
