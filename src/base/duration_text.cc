#include "base/duration_text.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <utility>

#include "base/number.h"

namespace brigade::base {

std::optional<Duration> parse_duration(std::string_view text) {
  constexpr Duration kLongestSpan = std::chrono::hours(1'000'000);
  static constexpr std::array<std::pair<std::string_view, Duration>, 6> kUnits{
      {{"us", std::chrono::microseconds(1)},
       {"ms", std::chrono::milliseconds(1)},
       {"s", std::chrono::seconds(1)},
       {"m", std::chrono::minutes(1)},
       {"h", std::chrono::hours(1)},
       {"d", std::chrono::hours(24)}}};
  const std::size_t digits = std::min(text.find_first_not_of("0123456789."), text.size());
  const auto count = read_number(text.substr(0, digits));
  for (const auto& [name, unit] : kUnits) {
    if (count && text.substr(digits) == name) {
      // A double would round the nanoseconds of long durations.
      const long double nanoseconds = static_cast<long double>(*count) * unit.count();
      return nanoseconds <= kLongestSpan.count()
                 ? std::optional(Duration(std::llround(nanoseconds)))
                 : std::nullopt;
    }
  }
  return std::nullopt;
}

std::string duration_error(std::string_view text) {
  return parse_duration(text)
             ? std::string()
             : "expected a duration such as 200ms, 5s or 1h, got " + std::string(text);
}

}  // namespace brigade::base
