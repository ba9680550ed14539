// How the Envoy port answers, apart from its rules.
#pragma once

#include <array>
#include <string>

namespace brigade::envoy {

struct RateLimitOptions {
  bool shadow = false;  // the answer is always OK
  // Names of headers that tell clients the tightest limit, what is left of it, and the seconds
  // until it is reset; empty: none.
  std::array<std::string, 3> headers;
  bool quota = false;                  // a request is refused only when all of its descriptors are
  bool dynamic_metadata = false;       // answers carry it (dynamic_metadata.h)
  bool healthy_without_rules = false;  // before the first rules have come
  bool healthy_needs_domain = false;   // an empty set of rules is unhealthy
  double near_limit_ratio = 0.8;       // a limit is near once this part of it is used
  std::string metrics_path;            // besides /metrics
  // A refused call of several hits takes what is left of the limits that it exceeds, as the
  // counters of envoyproxy/ratelimit do: its hits may be the cost of a response that was served.
  bool counts_refused = false;
  bool spares_others = false;  // the call's other limits are not charged for it
};

}  // namespace brigade::envoy
