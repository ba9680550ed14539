// The tz database of the machine that built the program. scripts/embed_zones writes the
// definitions.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace brigade::zones {

struct EmbeddedZone {
  std::string_view name;
  std::string_view tzif;  // its rules (RFC 8536)
};

// In the order of their lower-case names.
std::span<const EmbeddedZone> embedded_zones();
std::string_view embedded_version();
// About when it was released, in days since 1970.
std::int64_t embedded_day();

}  // namespace brigade::zones
