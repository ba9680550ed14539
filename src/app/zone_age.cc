#include "app/zone_age.h"

#include <chrono>

#include <spdlog/spdlog.h>

#include "zones/database.h"

namespace brigade::app {

void ZoneAgeWarning::follow(base::TimePoint now, std::int64_t wall_ms) {
  if (now < repeat_at_ || !zones::is_old(wall_ms)) {
    return;
  }
  repeat_at_ = now + std::chrono::days(1);
  spdlog::warn(
      "this program's time zone rules (tzdata {}) are over a year old, so a quota with a "
      "`time_zone` may reset at the wrong hour: upgrade Brigade, or build it with a newer tzdata",
      zones::version());
}

}  // namespace brigade::app
