#include "base/text_encoding.h"

#include <doctest/doctest.h>

namespace brigade::base::text_encoding_test {

using namespace std::string_literals;

std::string decoded(const std::string& bytes) {
  const auto text = decode_text(bytes, "f");
  return text ? *text : text.error().message;
}

TEST_CASE("a byte order mark selects UTF-16 or UTF-32, and other files keep their bytes") {
  const std::string expected = "x\u00e9\U0001F680";
  CHECK(decoded("\xFF\xFEx\0\xE9\0\x3D\xD8\x80\xDE"s) == expected);
  CHECK(decoded("\xFE\xFF\0x\0\xE9\xD8\x3D\xDE\x80"s) == expected);
  CHECK(decoded("\xFF\xFE\0\0x\0\0\0\xE9\0\0\0\x80\xF6\x01\0"s) == expected);
  CHECK(decoded("\0\0\xFE\xFF\0\0\0x\0\0\0\xE9\0\x01\xF6\x80"s) == expected);
  CHECK(decoded(expected) == expected);
  CHECK(decoded("Z\xFCrich") == "Z\xFCrich");
}

TEST_CASE("a lone CR ends a line, and byte order marks of joined files are dropped") {
  CHECK(decoded("x\ry\r\nz\r") == "x\ny\r\nz\n");
  CHECK(decoded("\uFEFFx\n\uFEFFy\uFEFF") == "x\ny\uFEFF");
  CHECK(decoded("").empty());
}

TEST_CASE("UTF-16 and UTF-32 are refused without a byte order mark, or if they are damaged") {
  for (const std::string& bytes : {"x\0y\0"s, "\0x\0y"s, "x\0\0\0"s, "\0\0\0x"s}) {
    CHECK(decoded(bytes).contains("with a byte order mark"));
  }
  CHECK(decoded("\xFF\xFE\x3D\xD8"s) == "f: the text ends in the middle of a character");
  CHECK(decoded("\xFF\xFE\x3D\xD8x\0"s).starts_with("f: the text is not the UTF-16"));
  CHECK(decoded("\xFF\xFE\0\0\0\0\x11\0"s).starts_with("f: the text is not the UTF-16"));
}

}  // namespace brigade::base::text_encoding_test
