// Visitors put any bytes into headers, and Envoy passes them on. JSON and protobuf's strings allow
// only UTF-8: Envoy drops a whole answer for one invalid string in it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "base/printable.h"
#include "base/text_encoding.h"

namespace brigade::envoy {

// Each byte that is not UTF-8 becomes U+FFFD. It stops once the result has more than `most` bytes.
// Keys are made of the result, so utf8::replace_invalid, which writes fewer, would change them.
inline std::string as_utf8(std::string_view text, std::size_t most = std::string::npos) {
  std::string valid;
  valid.reserve(text.size());
  while (!text.empty() && valid.size() <= most) {
    const std::size_t length = base::utf8_prefix(text);
    valid += length == 0 ? "\xEF\xBF\xBD" : text.substr(0, length);
    text.remove_prefix(std::max<std::size_t>(1, length));
  }
  return valid;
}

using base::is_utf8;

}  // namespace brigade::envoy
