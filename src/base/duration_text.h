// Parses the durations of command-line flags and of limits files.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace brigade::base {

// Parses a decimal number followed by us, ms, s, m, h or d, such as "200ms" or "1.5h". Returns
// nullopt for any other text, and for more than a million hours.
std::optional<Duration> parse_duration(std::string_view text);

// Returns the error message for a text that is not a duration, or "" for a valid one.
std::string duration_error(std::string_view text);

}  // namespace brigade::base
