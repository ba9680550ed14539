// What a middleware knows of a request's way into its server. Only ceilings read it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/key_hash.h"
#include "base/time.h"

namespace brigade::node {

struct Arrival {
  static constexpr std::size_t kRouteMax = 200;  // bytes

  std::uint32_t route = 0;  // from route_of(); 0: not named
  // The wait before the middleware, as measured on the server.
  std::optional<base::Duration> queued = {};
  // The server's clock less the balancer's stamp. Their clocks may differ, and it may be forged.
  std::optional<base::Duration> stamped = {};
  // For how long the server's event loop has not been idle.
  std::optional<base::Duration> busy = {};
};

inline std::uint32_t route_of(std::string_view name) {
  return name.empty() ? 0 : static_cast<std::uint32_t>(base::hash_key(name, 0).low) | 1U;
}

}  // namespace brigade::node
