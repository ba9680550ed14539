#include "bucket/ban_spec.h"

#include <algorithm>
#include <string>

namespace brigade::bucket {

base::Duration BanSpec::length_after(base::Duration previous) const {
  if (!grows()) {
    return lasts;
  }
  return previous > longest / grow ? longest : std::max(lasts, previous * grow);
}

base::Status validate(const BanSpec& ban) {
  if (ban.after < 1 || ban.after > kBanAfterMax) {
    return base::Error{"ban: after: expected 1 to " + std::to_string(kBanAfterMax) + " refusals"};
  }
  if (ban.within < kBanTimeMin || ban.within > kBanTimeMax) {
    return base::Error{"ban: within: expected between 1ms and 3650d"};
  }
  if (ban.lasts < kBanTimeMin || ban.lasts > kBanTimeMax) {
    return base::Error{"ban: for: expected between 1ms and 3650d"};
  }
  if (ban.grows() != (ban.longest != base::Duration::zero())) {
    return base::Error{"ban: expected both `grow` and `max`, or neither"};
  }
  if (ban.grow == 1 || ban.grow > kBanGrowMax) {
    return base::Error{"ban: grow: expected 2 to " + std::to_string(kBanGrowMax)};
  }
  if (ban.grows() && (ban.longest < ban.lasts || ban.longest > kBanTimeMax)) {
    return base::Error{"ban: max: expected between `for` and 3650d"};
  }
  return base::ok();
}

}  // namespace brigade::bucket
