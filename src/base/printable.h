// Shows the texts of users safely. Raw control characters would forge lines of a log, command a
// terminal or reorder what a reader sees. Every output for people uses the one escaping here.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

namespace brigade::base {

// Of ASCII, DEL included.
constexpr bool is_control(char c) {
  return static_cast<unsigned char>(c) < ' ' || c == 0x7f;
}

constexpr bool is_printable(std::string_view text) {
  return std::none_of(text.begin(), text.end(), is_control);
}

bool is_utf8(std::string_view text);
// The number of characters in UTF-8.
std::size_t characters_in(std::string_view text);

// Control characters, marks of writing direction and invisible characters become `\n`, `\t` or
// `\u001b`, as in JSON. A byte that is not UTF-8 becomes `\xff`. Backslashes stay, so escaping
// twice changes nothing.
std::string escaped(std::string_view text);
void append_escaped(std::string& out, std::string_view text);
// The same for a whole output, whose line feeds and tabs stay. Valid JSON stays valid and keeps its
// meaning.
std::string escaped_lines(std::string_view text);

// Stands where a text was cut.
inline constexpr std::string_view kCutMark = "...";
// At most `most` characters. The last three of a text that was cut are kCutMark.
std::string shortened(std::string_view text, std::size_t most);
// The same with the mark in the middle, for keys: tokens and paths often differ only at the end.
std::string shortened_in_middle(std::string_view text, std::size_t most);

}  // namespace brigade::base
