// What the protocols say alike about a decision of one limit or of several. `limits` are always
// the names of the request, in its order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "node/types/decision.h"

namespace brigade::api {

class DecisionService;

constexpr std::size_t kLimitsAtOnce = 32;

// Whether it is refused, for now or for good.
[[nodiscard]] inline bool is_refusal(const node::Decision& decision) {
  return decision.refused() || decision.verdict == node::Verdict::kNever;
}

// What an answer says about coming back.
struct Retry {
  std::size_t limit = 0;  // whose verdict it is, by its place in the request
  bool never = false;
  base::Duration after{0};
};

// Of several limits that refuse, the longest wait counts, and "never" is the longest.
[[nodiscard]] Retry retry_of(const node::Decision& decision);
// Whose verdict it is, by its place in the request, and that limit's reason.
[[nodiscard]] std::size_t decisive(std::span<const std::string> limits,
                                   const node::Decision& decision);
[[nodiscard]] node::Reason reason_of(const node::Decision& decision);

// The values of X-RateLimit-Limit, -Remaining and -Reset, which have room for one limit.
struct ShownTokens {
  std::int64_t burst = 0;
  std::int64_t remaining = 0;
  std::int64_t reset_s = 0;
};

// The values of RateLimit-Policy and RateLimit. Both are empty if no limit has anything to tell.
// `service` says which limits are quotas, and which are in shadow mode and so left out.
struct LimitHeaders {
  std::string policy;
  std::string state;
  std::optional<ShownTokens> tightest;  // the limit that refuses, or has the fewest tokens
};
[[nodiscard]] LimitHeaders limit_headers(std::span<const std::string> limits,
                                         const node::Decision& decision,
                                         const DecisionService* service);

}  // namespace brigade::api
