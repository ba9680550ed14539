// A request and its end, as a ceiling sees them. Times are in seconds.
#pragma once

#include <cstdint>
#include <optional>

namespace brigade::adapt {

// The high bits of a route's number are those of the process that serves it. 0: not named.
constexpr std::uint32_t kRouteBits = 20;
constexpr std::uint32_t without_process(std::uint32_t route) {
  return route & ((1U << kRouteBits) - 1);
}

struct Visit {
  double cost = 1;
  double part = 1;  // how much of the ceiling its class may use
  // The rest is as in node::Arrival.
  std::uint32_t route = 0;
  std::uint32_t visitor = 0;
  std::optional<double> queued = {};
  std::optional<double> stamped = {};
  std::optional<double> busy = {};
};

// Which requests have no room, beside one that was refused.
enum class Shed : std::uint8_t { kVisitor, kRoute, kAll };

struct VisitEnd {
  enum class Kind : std::uint8_t {
    kServed,
    kCutShort,  // by a timeout or a hang-up
    kIgnored,
  };
  Kind kind = Kind::kServed;
  double latency = 0;
  std::uint32_t route = 0;
  std::uint32_t visitor = 0;
  std::optional<double> age = {};  // since its admission
};

}  // namespace brigade::adapt
