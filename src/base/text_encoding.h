// Text files as editors and shells save them, and UTF-8.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"

namespace brigade::base {

// Converts a file to UTF-8, part by part. A byte order mark selects UTF-16 or UTF-32. Other files
// stay as they are, also where they are not UTF-8: the reader decides whether that matters.
class TextDecoder {
 public:
  // `start`: the file's first four bytes or more, unless it is shorter.
  explicit TextDecoder(std::string_view start) : start_(start.substr(0, 4)) {}

  // Appends the whole characters of the next part to `text`.
  Status add(std::string_view part, bool is_last, std::string& text);

 private:
  std::string start_;
  std::string rest_;  // the beginning of a character that the next part ends
};

// The content of a whole file, by TextDecoder. It turns a lone CR into LF, and drops byte order
// marks at the start of a line, where `cat` leaves them. CRLF stays. Errors begin with `name`.
Result<std::string> decode_text(std::string_view bytes, const std::string& name);

// How many bytes at the start of `text` are valid UTF-8.
std::size_t utf8_prefix(std::string_view text);

struct Character {
  char32_t code = 0;
  std::size_t bytes = 0;  // 0: not valid UTF-8
};
// Requires: `text` is not empty.
Character first_character(std::string_view text);

// Requires: `code` is at most U+10FFFF.
std::string utf8_of(char32_t code);

// The code point of a UTF-16 surrogate pair, or 0 if the two units are not a pair.
char32_t join_surrogates(char32_t high, char32_t low);

}  // namespace brigade::base
