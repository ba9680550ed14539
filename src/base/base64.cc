#include "base/base64.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace brigade::base {
namespace {

constexpr std::string_view kBase64Digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

// The value of one digit; 64 and more for what is none.
std::size_t value_of(char digit) {
  constexpr std::size_t kNone = 64;
  const char plain = digit == '+' ? '-' : digit == '/' ? '_' : digit;
  const std::size_t found = kBase64Digits.find(plain);
  return found == std::string_view::npos ? kNone : found;
}

}  // namespace

std::string base64url(std::string_view bytes) {
  std::string text;
  std::uint32_t bits = 0;
  unsigned held = 0;
  for (const char byte : bytes) {
    bits = (bits << 8U) | static_cast<unsigned char>(byte);
    held += 8;
    while (held >= 6) {
      held -= 6;
      text += kBase64Digits[(bits >> held) & 63U];
    }
  }
  if (held > 0) {
    text += kBase64Digits[(bits << (6 - held)) & 63U];
  }
  return text;
}

std::string base64(std::string_view bytes) {
  std::string text = base64url(bytes);
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  return text.append((4 - text.size() % 4) % 4, '=');
}

std::optional<std::string> from_base64(std::string_view text) {
  for (int i = 0; i < 2 && text.ends_with('='); ++i) {
    text.remove_suffix(1);
  }
  if (text.size() % 4 == 1) {
    return std::nullopt;
  }
  std::string bytes;
  std::uint32_t bits = 0;
  unsigned held = 0;
  for (const char digit : text) {
    const std::size_t value = value_of(digit);
    if (value >= kBase64Digits.size()) {
      return std::nullopt;
    }
    bits = (bits << 6U) | static_cast<std::uint32_t>(value);
    held += 6;
    if (held >= 8) {
      held -= 8;
      bytes += static_cast<char>((bits >> held) & 255U);
    }
  }
  return bytes;
}

}  // namespace brigade::base
