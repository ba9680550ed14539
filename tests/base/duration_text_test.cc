#include "base/duration_text.h"

#include <chrono>
#include <string>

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

TEST_CASE("units have long names in any case, and terms add up") {
  CHECK(parse_duration("0") == 0s);
  CHECK(parse_duration("45 Seconds") == 45s);
  CHECK(parse_duration("20min") == 20min);
  CHECK(parse_duration("2w") == 336h);
  CHECK(parse_duration("2m15s") == 135s);
  CHECK(parse_duration("1 day 2 hours") == 26h);
  CHECK(parse_duration("1H30M") == 90min);
  CHECK(parse_duration("1_500\u00b5s") == 1500us);
  CHECK(parse_duration("+5ns") == 5ns);
}

TEST_CASE("other texts are not durations") {
  CHECK_FALSE(parse_duration(std::string(1024, '0') + "1s"));
  for (const char* text :
       {"", "5", "s", ".s", "-5s", "1e3s", "1.2.3s", "1h30", "1h-5m", "infs", "1month", "1 m s"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_duration(text));
  }
  CHECK(duration_error("5") == "expected a duration such as 200ms, 5s or 1h30m, got '5'");
  CHECK(duration_error("3M") ==
        "'3M' is ambiguous: write 3min for minutes, or days for months, such as 30d");
  CHECK(duration_error("1,500s").starts_with("'1,500' is ambiguous"));
  CHECK(duration_error("5s").empty());
}

}  // namespace brigade::base::duration_text_test
