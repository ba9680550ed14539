// Numbers in sentences for people.
#pragma once

#include <array>
#include <cstdio>
#include <string>

namespace brigade::api {

// Three significant digits, or a whole number.
inline std::string rounded_text(double number) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), number < 100 ? "%.3g" : "%.0f", number);
  return text.data();
}

}  // namespace brigade::api
