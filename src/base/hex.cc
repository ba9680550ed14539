#include "base/hex.h"

#include <absl/strings/escaping.h>

namespace brigade::base {

std::string hex(std::uint64_t value, int digits) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string out;
  for (int shift = 4 * (digits - 1); shift >= 0; shift -= 4) {
    out += kDigits[(value >> static_cast<unsigned>(shift)) & 0xfU];
  }
  return out;
}

std::string hex(std::string_view bytes) {
  return absl::BytesToHexString({bytes.data(), bytes.size()});
}

std::string text(NodeId id) {
  return hex(id.value(), 12);
}

std::string text(const ClusterId& id) {
  return hex(id.high, 16) + hex(id.low, 16);
}

}  // namespace brigade::base
