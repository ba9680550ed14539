#include "bucket/ban_spec.h"

#include <string>

namespace brigade::bucket {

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
  return base::ok();
}

}  // namespace brigade::bucket
