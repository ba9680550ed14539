#include "base/text_encoding.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

#include "base/printable.h"

namespace brigade::base {
namespace {

constexpr char32_t kByteOrderMark = 0xFEFF;

struct WideEncoding {
  std::size_t width = 0;  // bytes of a unit
  bool big_endian = false;

  // Requires: a whole unit begins at `at`.
  [[nodiscard]] char32_t unit(std::string_view bytes, std::size_t at) const {
    char32_t value = 0;
    for (std::size_t i = 0; i < width; ++i) {
      value =
          value << 8U | static_cast<unsigned char>(bytes[at + (big_endian ? i : width - 1 - i)]);
    }
    return value;
  }
};

// As YAML detects it: the first unit is a byte order mark or an ASCII character.
std::optional<WideEncoding> wide_encoding_of(std::string_view bytes) {
  constexpr std::array<WideEncoding, 4> kEncodings{{{4, false}, {4, true}, {2, false}, {2, true}}};
  for (const WideEncoding& encoding : kEncodings) {
    const char32_t first = bytes.size() >= encoding.width ? encoding.unit(bytes, 0) : 0;
    if (first == kByteOrderMark || (first > 0 && first < 0x80)) {
      return encoding;
    }
  }
  return std::nullopt;
}

std::string from_wide(std::string_view bytes, const WideEncoding& encoding) {
  std::string text;
  std::size_t at = 0;
  while (at + encoding.width <= bytes.size()) {
    char32_t code = encoding.unit(bytes, at);
    at += encoding.width;
    if (encoding.width == 2 && at + 2 <= bytes.size()) {
      if (const char32_t joined = join_surrogates(code, encoding.unit(bytes, at)); joined != 0) {
        code = joined;
        at += 2;
      }
    }
    append_utf8(text, code);
  }
  return text.append(bytes.substr(at));
}

}  // namespace

std::size_t utf8_prefix(std::string_view text) {
  std::size_t valid = 0;
  for (std::size_t length = 1; length > 0 && valid < text.size(); valid += length) {
    length = static_cast<unsigned char>(text[valid]) < 0x80 ? 1 : utf8_length(text.substr(valid));
  }
  return valid;
}

char32_t join_surrogates(char32_t high, char32_t low) {
  const bool pair = high >= 0xD800 && high < 0xDC00 && low >= 0xDC00 && low < 0xE000;
  return pair ? 0x10000 + ((high - 0xD800) << 10U) + (low - 0xDC00) : 0;
}

void append_utf8(std::string& out, char32_t code) {
  constexpr std::array<char32_t, 4> kLeads{0, 0xC0, 0xE0, 0xF0};
  code = std::min<char32_t>(code, 0x1FFFFF);  // what is no code point stays invalid
  const unsigned more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out += static_cast<char>(kLeads.at(more) | code >> (6 * more));
  for (unsigned i = more; i > 0; --i) {
    out += static_cast<char>(0x80U | (code >> (6 * (i - 1)) & 0x3FU));
  }
}

std::string decode_text(std::string bytes) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  if (const auto encoding = wide_encoding_of(bytes)) {
    bytes = from_wide(bytes, *encoding);
  }
  std::size_t kept = 0;
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    if ((kept == 0 || bytes[kept - 1] == '\n') && bytes.compare(at, kMark.size(), kMark) == 0) {
      at += kMark.size() - 1;
    } else {
      const bool lone_return = bytes[at] == '\r' && bytes[at + 1] != '\n';
      bytes[kept++] = lone_return ? '\n' : bytes[at];
    }
  }
  bytes.resize(kept);
  return bytes;
}

}  // namespace brigade::base
