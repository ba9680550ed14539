#include "base/base64.h"

#include <algorithm>
#include <utility>

#include <absl/strings/escaping.h>

namespace brigade::base {

std::string base64url(std::string_view bytes) {
  return absl::WebSafeBase64Escape({bytes.data(), bytes.size()});
}

std::string base64(std::string_view bytes) {
  return absl::Base64Escape({bytes.data(), bytes.size()});
}

std::optional<std::string> from_base64(std::string_view text) {
  // Abseil skips white space, which would join two secrets of one line, and reads . as =.
  if (std::ranges::any_of(text, [](char c) { return c <= ' ' || c == '.'; })) {
    return std::nullopt;
  }
  const absl::string_view digits(text.data(), text.size());
  std::string bytes;
  return absl::Base64Unescape(digits, &bytes) || absl::WebSafeBase64Unescape(digits, &bytes)
             ? std::optional(std::move(bytes))
             : std::nullopt;
}

}  // namespace brigade::base
