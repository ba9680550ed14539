// `ban`: a key that is refused too often is refused for a while (protocol 12).
#pragma once

#include <cstdint>

#include "base/result.h"
#include "base/time.h"

namespace brigade::bucket {

constexpr std::uint32_t kBanAfterMax = 1'000'000;
constexpr std::uint32_t kBanGrowMax = 1000;
constexpr base::Duration kBanTimeMin = base::milliseconds(1);
constexpr base::Duration kBanTimeMax = base::seconds(std::int64_t{3650} * 86'400);

struct BanSpec {
  std::uint32_t after = 0;  // refusals; 0: the limit bans nobody
  base::Duration within{0};
  base::Duration lasts{0};    // `for`
  std::uint32_t grow = 0;     // how many times longer a repeated ban lasts; 0: it does not grow
  base::Duration longest{0};  // `max`; also how long an ended ban makes the next one grow
  friend bool operator==(const BanSpec&, const BanSpec&) = default;

  [[nodiscard]] bool enabled() const { return after > 0; }
  [[nodiscard]] bool grows() const { return grow > 0; }
  // How long a ban lasts. `previous`: the length of the one that it repeats, or zero.
  [[nodiscard]] base::Duration length_after(base::Duration previous) const;
};

// Says which field of a declared ban is out of range.
base::Status validate(const BanSpec& ban);

}  // namespace brigade::bucket
