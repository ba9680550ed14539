// What a middleware knows of a request's way into its server. Only ceilings read it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "adapt/visit.h"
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

// A name that ends with `#` and a number says which of the server's processes serves the request.
inline std::uint32_t route_of(std::string_view name) {
  constexpr std::uint32_t kProcesses = UINT32_MAX >> adapt::kRouteBits;
  if (name.empty()) {
    return 0;
  }
  std::uint32_t process = 0;
  const std::size_t mark = name.find_last_not_of("0123456789");
  if (mark < name.size() - 1 && name[mark] == '#') {
    for (const char digit : name.substr(mark + 1)) {
      process = (10 * process + static_cast<std::uint32_t>(digit - '0')) % kProcesses;
    }
    ++process;
    name = name.substr(0, mark);
  }
  const auto hash = static_cast<std::uint32_t>(base::hash_key(name, 0).low);
  return (process << adapt::kRouteBits) | adapt::without_process(hash) | 1U;
}

}  // namespace brigade::node
