// Finds amounts such as `10.000` in a YAML or JSON text, which are valid but may be meant
// otherwise.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace brigade::api {

// Which values a program may have written. It writes 1.125 for that fraction, but never 1.120.
enum class Printed : std::uint8_t { kNone, kUnquoted, kAll };

// Each begins with `source`, the line and the field. An invalid text has none.
std::vector<std::string> number_warnings(std::string_view text, const std::string& source,
                                         Printed printed = Printed::kNone);

}  // namespace brigade::api
