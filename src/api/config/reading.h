// Commands and nodes refuse a file that is ambiguous or partly unreadable. But a data directory may
// remember such a limits file, which an earlier release accepted.
#pragma once

#include <cstdint>

namespace brigade::api {

enum class Reading : std::uint8_t {
  kStrict,
  // Only the first YAML document counts, texts may have any bytes, and ambiguities pass.
  kLenient,
};

}  // namespace brigade::api
