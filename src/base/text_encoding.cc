#include "base/text_encoding.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <iterator>
#include <vector>

#include <utf8.h>

#include "base/endian.h"

namespace brigade::base {
namespace {

// Moves whole characters from `bytes` to `text`. Throws utf8::exception.
template <class Unit>
void move_characters(Unit (*load)(std::string_view, std::size_t), std::string& bytes,
                     std::string& text) {
  std::vector<Unit> units(bytes.size() / sizeof(Unit));
  for (std::size_t i = 0; i < units.size(); ++i) {
    units[i] = load(bytes, i * sizeof(Unit));
  }
  if constexpr (sizeof(Unit) == 2) {
    if (!units.empty() && (units.back() & 0xFC00U) == 0xD800U) {  // the first half of a pair
      units.pop_back();
    }
    utf8::utf16to8(units.begin(), units.end(), std::back_inserter(text));
  } else {
    utf8::utf32to8(units.begin(), units.end(), std::back_inserter(text));
  }
  bytes.erase(0, units.size() * sizeof(Unit));
}

}  // namespace

Status TextDecoder::add(std::string_view part, bool is_last, std::string& text) try {
  using std::operator""sv;
  if (start_ == "\xFF\xFE\0\0"sv) {
    move_characters(load_le<std::uint32_t>, rest_.append(part), text);
  } else if (start_ == "\0\0\xFE\xFF"sv) {
    move_characters(load_be<std::uint32_t>, rest_.append(part), text);
  } else if (start_.starts_with("\xFF\xFE")) {
    move_characters(load_le<std::uint16_t>, rest_.append(part), text);
  } else if (start_.starts_with("\xFE\xFF")) {
    move_characters(load_be<std::uint16_t>, rest_.append(part), text);
  } else if (start_.contains('\0') && start_ != "\0\0\0\0"sv) {  // a rotated log can begin so
    return Error{
        "expected text, got a zero byte: save UTF-16 or UTF-32 with a byte order mark, or as "
        "UTF-8"};
  } else {
    text += part;
  }
  return is_last && !rest_.empty() ? Error{"the text ends in the middle of a character"} : ok();
} catch (const utf8::exception&) {
  return Error{"the text is not the UTF-16 or UTF-32 that its byte order mark announces"};
}

Result<std::string> decode_text(std::string_view bytes, const std::string& name) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  std::string text;
  if (const Status status = TextDecoder(bytes).add(bytes, true, text); !status) {
    return Error{name + ": " + status.error().message};
  }
  std::size_t kept = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if ((kept == 0 || text[kept - 1] == '\n') && text.compare(at, kMark.size(), kMark) == 0) {
      at += kMark.size() - 1;
    } else {
      const bool lone_return = text[at] == '\r' && text[at + 1] != '\n';
      text[kept++] = lone_return ? '\n' : text[at];
    }
  }
  text.resize(kept);
  return text;
}

// Envoy's requests pass through here. They are mostly ASCII, which this skips faster than utfcpp.
[[gnu::flatten]] std::size_t utf8_prefix(std::string_view text) {
  const auto* const rest = std::ranges::find_if(text, [](char c) { return (c & 0x80) != 0; });
  return static_cast<std::size_t>(utf8::find_invalid(rest, text.end()) - text.begin());
}

[[gnu::flatten]] Character first_character(std::string_view text) {
  const int announced = std::countl_one(static_cast<unsigned char>(text.front()));
  text = text.substr(0, static_cast<std::size_t>(std::max(1, announced)));
  if (!utf8::is_valid(text.begin(), text.end())) {
    return {};
  }
  return {utf8::unchecked::peek_next(text.begin()), text.size()};
}

std::string utf8_of(char32_t code) {
  std::string text;
  utf8::unchecked::append(code, std::back_inserter(text));
  return text;
}

char32_t join_surrogates(char32_t high, char32_t low) {
  const bool pair = high >= 0xD800 && high < 0xDC00 && low >= 0xDC00 && low < 0xE000;
  return pair ? 0x10000 + ((high - 0xD800) << 10U) + (low - 0xDC00) : 0;
}

}  // namespace brigade::base
