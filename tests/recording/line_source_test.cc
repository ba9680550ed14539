#include "recording/line_source.h"

#include <sstream>
#include <string>

#include <doctest/doctest.h>
#include <zlib.h>

#include "tests/recording/reading.h"

namespace brigade::recording::line_source_test {

// Each line followed by '|', and then the error if there is one.
std::string lines_of(const std::string& bytes) {
  std::istringstream in(bytes);
  LineSource source(in);
  std::string all;
  while (true) {
    const auto line = source.next();
    if (!line || !*line) {
      return line ? all : all + line.error().message;
    }
    all.append(**line).append("|");
  }
}

std::string gzip(std::string text) {
  z_stream stream{};
  REQUIRE(deflateInit2(&stream, 1, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY) == Z_OK);
  std::string packed(deflateBound(&stream, text.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(text.data());
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  REQUIRE(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

std::string utf16(const std::u16string& text, bool big_endian) {
  std::string bytes;
  for (const char16_t unit : text) {
    bytes += static_cast<char>(big_endian ? unit >> 8U : unit);
    bytes += static_cast<char>(big_endian ? unit : unit >> 8U);
  }
  return bytes;
}

TEST_CASE("every kind of line end ends one line, also between two chunks") {
  CHECK(lines_of("\uFEFFa\r\nb\rc\n\n\uFEFFd") == "a|b|c||d|");
  CHECK((lines_of(repeated("a\r\n", 70'000)) == repeated("a|", 70'000)));
}

TEST_CASE("UTF-16 is read by its byte order mark, also when it is compressed") {
  std::u16string text;
  for (int i = 0; i < 35'000; ++i) {
    text += u"ab🎨\n";
  }
  const std::string expected = repeated("ab🎨|", 35'000);
  CHECK((lines_of(utf16(u"\uFEFF" + text, false)) == expected));
  CHECK(lines_of(utf16(text, true)).contains("with a byte order mark"));
  CHECK((lines_of(gzip(utf16(u"\uFEFF" + text, true))) == expected));
  CHECK(lines_of(utf16(u"\uFEFFa\nb", false) + "x").ends_with("in the middle of a character"));
}

TEST_CASE("a log that was truncated while its writer had it open may begin with zero bytes") {
  CHECK(lines_of(std::string(100, '\0') + "a\nb\n").ends_with("a|b|"));
}

TEST_CASE("gzip files are read to the end, also joined ones, and a cut one is an error") {
  const std::string packed = gzip("0,a\n1,b\n");
  CHECK(requests_in(packed + gzip("2,c\n")) == "0 a 1|1 b 1|2 c 1");
  CHECK(requests_in(packed.substr(0, packed.size() - 3)) == "f:1: the gzip data ends too early");
  CHECK(requests_in(packed + "rest") == "f:1: the gzip data is damaged");
  CHECK(requests_in("PK\x03\x04").find("save it as CSV") != std::string::npos);
}

TEST_CASE("a line or a quoted cell above the bound is refused") {
  CHECK(requests_in(gzip("0,a\n" + std::string(kLineBytesMax + 1, 'x'))) ==
        "f:2: the line is longer than 1 MiB");
  CHECK(requests_in("0,a\n1,\"" + repeated(std::string(999, 'x') + "\n", 1100) + "\"\n") ==
        "f:2: a quote does not end");
}

TEST_CASE("lines after the sample are read and numbered as those in it") {
  const std::string rows = "t_s,key\n" + repeated("1,\"a\nb\"\n", 1500);
  CHECK(warnings_about(rows + "x,y\n") == "f:3002: skipped: 'x,y'\nf: 1 line skipped, 1500 read\n");
}

}  // namespace brigade::recording::line_source_test
