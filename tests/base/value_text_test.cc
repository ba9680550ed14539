#include "base/value_text.h"

#include <chrono>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

namespace brigade::base::value_text_test {

using namespace std::chrono_literals;

template <class T>
std::string error_of(const Result<T>& result) {
  return result ? "" : result.error().message;
}

TEST_CASE("numbers have groups, factors and exponents") {
  const std::vector<std::pair<const char*, double>> rows{
      {"12", 12},          {"010", 10},       {"+7", 7},       {"-0.5", -0.5},
      {"1.000", 1},        {"2E3", 2000},     {"1e-06", 1e-6}, {"1.0e+3", 1000},
      {"25_000", 25000},   {"25 000", 25000}, {"1'500", 1500}, {"2,500,000", 2.5e6},
      {"1,000.5", 1000.5}, {"1.1k", 1100},    {"3 K", 3000},   {"2M", 2e6},
      {"2 million", 2e6},  {"1G", 1e9},       {"0x20", 32},    {" 4 ", 4}};
  for (const auto& row : rows) {
    CAPTURE(row.first);
    const auto value = parse_number(row.first);
    REQUIRE(value);
    CHECK(*value == row.second);
  }
  for (const char* text : {"", "k", "_1", "1_", "1__0", "1 2", "1kk", "1e3k", "1x", "inf", "nan",
                           "1.2.3", "1.000,5", "1,00,000", ",", "0x", "+-1", "1e999"}) {
    CAPTURE(text);
    CHECK(error_of(parse_number(text)).starts_with("expected a number"));
  }
}

TEST_CASE("a point that may group thousands draws a warning with both readings") {
  CHECK(
      point_warning("10.000") ==
      "'10.000' is read as 10: write 10000 if the point separates thousands, or 10 if it does not");
  CHECK(point_warning("1.024 per hour").ends_with("or 1.0240 per hour if it does not"));
  for (const char* text : {"", "10", "0.125", "1.25", "1.2500", "1000.000", "1.250k", "1.250k/s",
                           "1.250e3", "1.500s", "1.000.000", "1.000.000/d", "10.100.0.1", ".125"}) {
    CAPTURE(text);
    CHECK(point_warning(text).empty());
  }
  CHECK(*parse_number("1.000.000") == 1e6);
  CHECK(has_doubtful_point("a: 0.5\nb: 2.500}"));
  CHECK(!has_doubtful_point("range: 10.100.200.100, rate: 0.125/s"));
}

TEST_CASE("an ambiguous number gets both readings") {
  CHECK(error_of(parse_number("2,500")) ==
        "'2,500' is ambiguous: write 2500 if the comma separates thousands, or 2.500 if it is a "
        "decimal comma");
  CHECK(error_of(parse_number("5m")) ==
        "'5m' is ambiguous: write 5M for millions, or 5e-3 for thousandths");
  CHECK(error_of(parse_number("0,75")) == "expected a decimal point, as in 0.75, got '0,75'");
  CHECK(octal_reading("012") == 10);
  CHECK_FALSE(octal_reading("007"));
  CHECK_FALSE(octal_reading("09"));
  CHECK_FALSE(octal_reading("12"));
}

TEST_CASE("whole numbers, tokens and fractions keep to their ranges") {
  CHECK(*parse_whole("1.5k", 1, 2000) == 1500);
  for (const char* text : {"0", "2001", "1.5", "1e300"}) {
    CHECK(error_of(parse_whole(text, 1, 2000)).starts_with("expected a whole number from 1 to"));
  }
  CHECK(*parse_tokens("0.25") == Tokens::micro(250'000));
  for (const char* text : {"-1", "2e12", "0.0000001"}) {
    CHECK_FALSE(parse_tokens(text));
  }
  CHECK(*parse_fraction("0.5") == 0.5);
  CHECK(*parse_fraction("25 %") == 0.25);
}

TEST_CASE("sizes are binary unless their unit is kB, MB, GB or TB") {
  const std::vector<std::pair<const char*, std::uint64_t>> rows{{"17179869184", 16ULL << 30U},
                                                                {"16GiB", 16ULL << 30U},
                                                                {"64B", 64},
                                                                {"2K", 2048},
                                                                {"2G", 2ULL << 30U},
                                                                {"2Gi", 2ULL << 30U},
                                                                {"256m", 256U << 20U},
                                                                {"1.5 gib", 3U << 29U},
                                                                {"256MB", 256'000'000},
                                                                {"0.1gb", 100'000'000},
                                                                {"1_000 bytes", 1000},
                                                                {"1T", 1ULL << 40U}};
  for (const auto& row : rows) {
    CAPTURE(row.first);
    const auto value = parse_size(row.first);
    REQUIRE(value);
    CHECK(*value == row.second);
  }
  for (const char* text : {"", "much", "G", "-1G", "1.5", "1iB", "1Gx", "18446744073709551615K"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_size(text));
  }
}

TEST_CASE("booleans are read in any case") {
  for (const char* text : {"true", "True", "YES", "on", "y", "1", "Enabled"}) {
    CHECK(*parse_boolean(text));
  }
  for (const char* text : {"false", "FALSE", "No", "off", "f", "0", "disabled"}) {
    CHECK_FALSE(*parse_boolean(text));
  }
  CHECK(error_of(parse_boolean("2")) == "expected true or false, got '2'");
}

TEST_CASE("rates are read as people and other limiters write them") {
  const std::vector<std::tuple<std::string, int, Duration>> rows{{"90/30s", 90, 30s},
                                                                 {"40/min", 40, 1min},
                                                                 {"40 Per Minute", 40, 1min},
                                                                 {"30r/m", 30, 1min},
                                                                 {"7/SEC", 7, 1s},
                                                                 {"7 / seconds", 7, 1s},
                                                                 {"3/hr", 3, 1h},
                                                                 {"3/Day", 3, 24h},
                                                                 {"3/week", 3, 168h},
                                                                 {"2.5k/s", 2500, 1s},
                                                                 {"2_000/H", 2000, 1h},
                                                                 {"1M/d", 1'000'000, 24h},
                                                                 {"9/2h15m", 9, 135min},
                                                                 {"5 per 15 minutes", 5, 15min},
                                                                 {"50 req/s", 50, 1s},
                                                                 {"6 requests an hour", 6, 1h},
                                                                 {"20rps", 20, 1s},
                                                                 {"90k TPM", 90'000, 1min},
                                                                 {"1 every 10s", 1, 10s},
                                                                 {"1e3/0.5s", 1000, 500ms},
                                                                 {"0", 0, 1s}};
  for (const auto& row : rows) {
    CAPTURE(std::get<0>(row));
    const auto rate = parse_rate(std::get<0>(row));
    REQUIRE(rate);
    CHECK(rate->amount == Tokens::whole(std::get<1>(row)));
    CHECK(rate->period == std::get<2>(row));
  }
  for (const char* text : {"", "/s", "1/", "1/s/s", "-1/s", "1/0s", "1/0", "1/5", "r/s", "rps"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_rate(text));
  }
}

TEST_CASE("a rate that is ambiguous or follows the calendar says what to write") {
  CHECK(error_of(parse_rate("60/M")) ==
        "'60/M' is ambiguous: write 60/min for minutes, or `window: month` and `burst: 60` for a "
        "monthly quota");
  CHECK(error_of(parse_rate("5,000/h")).starts_with("'5,000' is ambiguous: write 5000 if"));
  CHECK(error_of(parse_rate("500 per Month")).find("`window: month` and `burst: 500`") !=
        std::string::npos);
  CHECK(error_of(parse_rate("500/y")).find("`window: year`") != std::string::npos);
  CHECK(error_of(parse_rate("50")).find("50/s or 50/m") != std::string::npos);
}

}  // namespace brigade::base::value_text_test
