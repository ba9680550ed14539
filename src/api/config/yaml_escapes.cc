#include "api/config/yaml_escapes.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

#include "base/text_encoding.h"

namespace brigade::api {
namespace {

constexpr char kWrapMark = '\xF7';    // never part of UTF-8
constexpr std::size_t kUnitSize = 6;  // of \uXXXX

char32_t escaped_unit(std::string_view text) {
  if (text.size() < kUnitSize || !text.starts_with("\\u")) {
    return 0;
  }
  std::uint32_t unit = 0;
  const char* const end = &text[kUnitSize - 1] + 1;
  return std::from_chars(&text[2], end, unit, 16).ptr == end ? unit : 0;
}

// The character and the length of such an escape at the start of `text`. The length is 0 if there
// is none.
std::pair<char32_t, std::size_t> hard_escape(std::string_view text) {
  if (text.starts_with("\\N") || text.starts_with("\\_")) {
    return {text[1] == 'N' ? 0x85 : 0xA0, 2};
  }
  const char32_t joined = base::join_surrogates(
      escaped_unit(text), escaped_unit(text.substr(std::min(kUnitSize, text.size()))));
  return {joined, joined == 0 ? 0 : 2 * kUnitSize};
}

}  // namespace

bool wrap_escapes(std::string& text) {
  if (text.contains(kWrapMark)) {
    return false;
  }
  std::string wrapped;
  std::size_t done = 0;
  for (std::size_t at = text.find('\\'); at != std::string::npos; at = text.find('\\', at)) {
    const std::size_t length = hard_escape(std::string_view(text).substr(at)).second;
    if (length > 0) {
      std::string escape = text.substr(at, length);
      std::replace(escape.begin(), escape.end(), '\\', '=');
      wrapped.append(text, done, at - done).append(1, kWrapMark).append("\\/");
      wrapped.append(escape).append(1, kWrapMark);
      done = at + length;
    }
    at += std::max<std::size_t>(2, length);
  }
  if (done > 0) {
    text = std::move(wrapped.append(text, done));
  }
  return done > 0;
}

std::string unwrap_escapes(std::string_view scalar) {
  std::string text;
  while (true) {
    const std::size_t begin = scalar.find(kWrapMark);
    const std::size_t slash = scalar.find('/', begin);
    const std::size_t end = scalar.find(kWrapMark, slash);
    if (end == std::string_view::npos) {
      return text.append(scalar);
    }
    std::string escape(scalar.substr(slash + 1, end - slash - 1));
    std::replace(escape.begin(), escape.end(), '=', '\\');
    text.append(scalar.substr(0, begin));
    if (slash == begin + 1) {
      text += base::utf8_of(hard_escape(escape).first);
    } else {
      text += escape;
    }
    scalar.remove_prefix(end + 1);
  }
}

}  // namespace brigade::api
