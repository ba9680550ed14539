// Warns at the start, and then once a day, while the program's time zone rules are out of date.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace brigade::app {

class ZoneAgeWarning {
 public:
  void follow(base::TimePoint now, std::int64_t wall_ms);

 private:
  base::TimePoint repeat_at_ = base::TimePoint::min();
};

}  // namespace brigade::app
