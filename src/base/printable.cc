#include "base/printable.h"

#include <array>
#include <utility>

#include "base/hex.h"
#include "base/text_encoding.h"

namespace brigade::base {
namespace {

// The joiners U+200C and U+200D are not here: emoji and several scripts need them.
constexpr std::array<std::pair<char32_t, char32_t>, 10> kEscapedRanges{{
    {0x0000, 0x001F},  // C0 controls
    {0x007F, 0x009F},  // DEL, C1 controls
    {0x061C, 0x061C},  // Arabic letter mark
    {0x200B, 0x200B},  // zero width space
    {0x200E, 0x200F},  // direction marks
    {0x2028, 0x202E},  // line and paragraph separators, direction overrides
    {0x2060, 0x206F},  // invisible operators, direction isolates
    {0xFEFF, 0xFEFF},  // byte order mark
    {0xFFF9, 0xFFFB},  // annotations
    {0xFFFE, 0xFFFF},  // not characters; YAML forbids them
}};

void append_character(std::string& out, std::string_view character, char32_t code) {
  const auto has_it = [code](const auto& range) {
    return code >= range.first && code <= range.second;
  };
  if (std::none_of(kEscapedRanges.begin(), kEscapedRanges.end(), has_it)) {
    out += character;
  } else if (code == '\n') {
    out += "\\n";
  } else if (code == '\t') {
    out += "\\t";
  } else {
    out += "\\u";
    out += hex(code, 4);
  }
}

void append_escaped_except(std::string& out, std::string_view text, std::string_view kept) {
  while (!text.empty()) {
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~'; };
    auto length = static_cast<std::size_t>(std::find_if_not(text.begin(), text.end(), is_plain) -
                                           text.begin());
    if (length > 0 || kept.find(text.front()) != std::string_view::npos) {
      out += text.substr(0, std::max<std::size_t>(1, length));
    } else if (const Character first = first_character(text); first.bytes > 0) {
      length = first.bytes;
      append_character(out, text.substr(0, length), first.code);
    } else {
      out += "\\x";
      out += hex(text.substr(0, 1));
    }
    text.remove_prefix(std::max<std::size_t>(1, length));
  }
}

bool begins_character(char c) {
  return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U;
}

// How many bytes the first `count` characters have.
std::size_t bytes_of(std::string_view text, std::size_t count) {
  std::size_t bytes = 0;
  for (; bytes < text.size(); ++bytes) {
    if (begins_character(text[bytes]) && count-- == 0) {
      break;
    }
  }
  return bytes;
}

// Keeps up to `tail` characters behind the mark.
std::string cut_to(std::string_view text, std::size_t most, std::size_t tail) {
  const std::size_t length = characters_in(text);
  if (length <= most) {
    return std::string(text);
  }
  const std::string_view mark = kCutMark.substr(0, most);
  tail = std::min(tail, most - mark.size());
  std::string out(text.substr(0, bytes_of(text, most - mark.size() - tail)));
  return out.append(mark).append(text.substr(bytes_of(text, length - tail)));
}

}  // namespace

bool is_utf8(std::string_view text) {
  return utf8_prefix(text) == text.size();
}

std::size_t characters_in(std::string_view text) {
  return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), begins_character));
}

void append_escaped(std::string& out, std::string_view text) {
  append_escaped_except(out, text, "");
}

std::string escaped(std::string_view text) {
  std::string out;
  append_escaped(out, text);
  return out;
}

std::string escaped_lines(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  append_escaped_except(out, text, "\n\t");
  return out;
}

std::string shortened(std::string_view text, std::size_t most) {
  return cut_to(text, most, 0);
}

std::string shortened_in_middle(std::string_view text, std::size_t most) {
  return cut_to(text, most, most / 3);
}

}  // namespace brigade::base
