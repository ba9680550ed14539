// What a middleware knows of a request's way into its server. Only ceilings read it.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "adapt/visit.h"
#include "base/time.h"

namespace brigade::node {

struct RequestRoute {
  std::uint32_t number = 0;  // 0: not named
  std::uint32_t visitor = 0;

  [[nodiscard]] bool is_named() const { return number != 0; }
  friend auto operator<=>(const RequestRoute&, const RequestRoute&) = default;
};

// A name that ends with `#` and a number says which of the server's processes serves the request.
// If `visitor` is an address, its port does not count, and an IPv6 network is one visitor.
RequestRoute route_of(std::string_view name, std::string_view visitor);
// Reads NAME or NAME@VISITOR.
RequestRoute route_of(std::string_view text);

struct Arrival {
  static constexpr std::size_t kRouteMax = 256;  // bytes

  RequestRoute route = {};
  // The wait before the middleware, as measured on the server.
  std::optional<base::Duration> queued = {};
  // The server's clock less the balancer's stamp. Their clocks may differ, and it may be forged.
  std::optional<base::Duration> stamped = {};
  // For how long the server's event loop has not been idle.
  std::optional<base::Duration> busy = {};
};

}  // namespace brigade::node
