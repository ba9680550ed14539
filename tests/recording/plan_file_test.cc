#include "recording/plan_file.h"

#include <sstream>
#include <string>

#include <doctest/doctest.h>

#include "bucket/key_terms.h"

namespace brigade::recording::plan_file_test {

// Each row as "key/plan/day/zone|", or the error.
std::string rows_of(const std::string& text) {
  std::istringstream in(text);
  const auto file = read_plan_file(in, "f");
  if (!file) {
    return file.error().message;
  }
  std::string all;
  for (const PlanLine& one : file->lines) {
    all += one.key + '/' + one.plan + '/' + one.starts_on + '/' + one.time_zone + '|';
  }
  return all;
}

TEST_CASE("a file of plans is read as spreadsheets save it") {
  for (const char* text : {
           "key,plan,starts_on,time_zone\n01,gold,17,UTC\nb,free,,\n",
           "\xEF\xBB\xBF"
           "Key;Plan;Starts On;TimeZone\r\n01;gold;17;UTC\r\n;;;\r\nb;free\r\n\r\n",
           "sep=|\nOur \"customers\n\nPLAN|name|KEY|starts-on|time zone\ngold|M\xFCller|01|17|UTC\n"
           "free|\"two\nlines\"|b||",
           "key\tplan\tstarts_on\ttime_zone\r=\"01\"\t gold \t17\tUTC\r# "
           "gone\rb\xC2\xA0\tfree\t\t\r"
           "key\tplan\tstarts_on\ttime_zone\r",
           "key,plan,starts_on,time_zone,encoded_key\nx,gold,17,UTC,%301\nb,free,,,\n",
       }) {
    CAPTURE(text);
    CHECK(rows_of(text) == "01/gold/17/UTC|b/free//|");
  }
}

TEST_CASE("a mistake in a file of plans has its line and its cause") {
  const auto fails = [](const std::string& text, const std::string& start) {
    CHECK(rows_of(text).substr(0, start.size()) == start);
  };
  fails("", "f:1: expected a header with the columns key and plan");
  fails("\nacme,gold\n", "f:2: expected a header");
  fails("key,plan,Plan\n", "f:1: the column 'Plan' is there twice");
  fails("key,plan,start_on\n",
        "f:1: the column 'start_on' is not known; did you mean `starts_on`?");
  fails("key,plan\na,b,gold\n", "f:2: expected 2 cells as in the header, got 3");
  fails("key,plan\n,gold\na,\n",
        "f:2: key: expected 1 to 1024 bytes\nf:3: the key 'a' has no plan");
  fails("key,plan\nm\xFCller,gold\n", R"(f:2: key: 'm\xfcller' is not UTF-8)");
  fails("key,plan\n1.23457E+11,gold\n", "f:2: key: a spreadsheet has put");
  fails("key,plan\na,gold\n\"b,gold\nc,gold\n", "f:3: a quote does not end");
  fails("key,plan,encoded_key\na,gold,%4\n", "f:2: encoded_key: expected %XX");
}

TEST_CASE("a file of plans is read no further than its bound") {
  std::string text = "key,plan\n";
  for (std::size_t i = 0; i < 3 * bucket::kPlanKeysMax; ++i) {
    text += std::to_string(i) + ",gold\n";
  }
  std::istringstream in(text);
  const auto file = read_plan_file(in, "f");
  REQUIRE_FALSE(file);
  CHECK(file.error().message.starts_with("f:100002: expected at most 100000 keys"));
  CHECK(static_cast<std::size_t>(in.tellg()) < text.size() / 2);
}

}  // namespace brigade::recording::plan_file_test
