#include "base/duration_text.h"

#include <chrono>

#include <doctest/doctest.h>

namespace brigade::base::duration_text_test {

using namespace std::chrono_literals;

TEST_CASE("a duration is a decimal number and a unit") {
  CHECK(parse_duration("0s") == 0s);
  CHECK(parse_duration("250us") == 250us);
  CHECK(parse_duration("200ms") == 200ms);
  CHECK(parse_duration("2592000s") == 720h);
  CHECK(parse_duration("010m") == 10min);
  CHECK(parse_duration("1.5h") == 90min);
  CHECK(parse_duration("30d") == 720h);
  CHECK(parse_duration("0.1s") == 100ms);
  CHECK(parse_duration(".5s") == 500ms);
  CHECK(parse_duration("5.s") == 5s);
}

TEST_CASE("whole durations are exact up to a million hours") {
  CHECK(parse_duration("3599999999999999us") == 1'000'000h - 1us);
  CHECK(parse_duration("1000000h") == 1'000'000h);
  CHECK_FALSE(parse_duration("1000001h"));
  CHECK_FALSE(parse_duration("18446744073709551615s"));
}

TEST_CASE("other texts are not durations") {
  for (const char* text :
       {"", "5", "s", ".s", "-5s", "+5s", "5 s", " 5s", "5S", "1e3s", "1.2.3s", "1m30s", "infs"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_duration(text));
  }
  CHECK(duration_error("5") == "expected a duration such as 200ms, 5s or 1h, got 5");
  CHECK(duration_error("5s").empty());
}

}  // namespace brigade::base::duration_text_test
