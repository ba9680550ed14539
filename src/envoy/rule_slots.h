// The settings `in_flight`, `hold`, `adapt` and `fairness` in a rule's `metadata: {brigade: ...}`.
// They mean what they mean in a limits file.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "bucket/limit_spec.h"

namespace brigade::envoy {

struct RuleSlots {
  std::uint32_t in_flight = 0;
  std::optional<base::Duration> hold;
  bool adapts = false;
  bucket::AdaptSpec adapt;
  bool tenants = false;  // the rule's values share its slots, instead of having their own

  [[nodiscard]] bool any() const { return in_flight > 0 || hold || adapts || tenants; }
  // `name`: that of a setting, or of one within `adapt`, such as "adapt.min".
  base::Status read(std::string_view name, std::string_view text);
  // Fails if the settings do not fit the rule. Requires: the rest of `spec` is set.
  base::Status apply_to(bucket::LimitSpec& spec) const;
};

}  // namespace brigade::envoy
