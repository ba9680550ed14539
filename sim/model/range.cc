#include "sim/model/range.h"

#include <array>
#include <cstdio>

namespace brigade::sim::model {

std::string to_text(double value) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%g", value);
  return text.data();
}

std::string to_text(const Range& range) {
  return to_text(range.least) + (range.least == range.most ? "" : " to " + to_text(range.most));
}

}  // namespace brigade::sim::model
