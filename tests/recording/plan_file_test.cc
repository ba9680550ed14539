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
           "key,plan,starts_on,time_zone,encoded_key\n1,gold,17,UTC,%301\nb,free,,,\n",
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
  fails("key,plan\n1e+05,gold\n", "f:2: key: a spreadsheet has put");
  fails("key,plan\n\"'+49\",gold\n", "f:2: key: an export has put an apostrophe before '+49'");
  fails("key,plan\n\"a;'=1\",gold\n", "f:2: key: an export has put an apostrophe before '=1'");
}

// "same", "warning" or "error".
std::string verdict_on(const std::string& cell, const std::string& encoded) {
  std::istringstream in("key,plan,encoded_key\n\"" + cell + "\",gold," + encoded + '\n');
  const auto file = read_plan_file(in, "f");
  return !file ? "error" : file->warnings.empty() ? "same" : "warning";
}

TEST_CASE("the cell of a key must be what a spreadsheet may make of its encoded_key") {
  for (const char* cell :
       {"", "01042", "1042", "1042.0", "1.042,00", "1 042", "1.042e+03", "'01042"}) {
    CAPTURE(cell);
    CHECK(verdict_on(cell, "01042") == "same");
  }
  for (const char* cell : {"1043", "-1042", "10420", "2e+03x", "acme", "1e+999"}) {
    CAPTURE(cell);
    CHECK(verdict_on(cell, "01042") == "error");
  }
  CHECK(verdict_on("1.23457E+11", "123456789012") == "warning");
  CHECK(verdict_on("1.23467E+11", "123456789012") == "error");
  CHECK(verdict_on("1234567890123450000", "1234567890123456789") == "warning");
  CHECK(verdict_on("1234567890123456788", "1234567890123456789") == "error");
  CHECK(verdict_on("5-Jan-24", "2024-01-05") == "warning");
  CHECK(verdict_on("2024-01-06", "2024-01-05") == "error");
  CHECK(verdict_on("10.0.1.0", "10.0.0.1") == "error");
  CHECK(verdict_on("555-0199", "555-0100") == "error");
  CHECK(verdict_on("'+15550199", "+15550100") == "error");
  CHECK(verdict_on("WAHR", "true") == "warning");
  CHECK(verdict_on("=1+1", "=1+1") == "same");
}

TEST_CASE("a spreadsheet may write an amount or a time in another format") {
  using Pairs = std::vector<std::pair<std::string, std::string>>;  // a cell, and its encoded_key
  for (const auto& pair : Pairs{{"12", "$12"},
                                {"$12.00", "$12"},
                                {"1200", "%241%2C200"},
                                {"-4", "-$4"},
                                {"5", "5 %E2%82%AC"},
                                {"0.05", "5%25"},
                                {"5.00%", "5%25"},
                                {"0.0049999999999999999999", "0.5%25"},
                                {"-12", "(12)"},
                                {"-12", "12-"},
                                {"1.5", "1 1/2"},
                                {"15:00:00", "3 pm"},
                                {"3:00 PM", "3 pm"},
                                {"00:30:00", "12:30am"}}) {
    CAPTURE(pair.second);
    CHECK(verdict_on(pair.first, pair.second) == "warning");
  }
  for (const auto& pair : Pairs{{"13", "$12"},
                                {"$13", "$12"},
                                {"\xE2\x82\xAC"
                                 "12",
                                 "$12"},
                                {"$12", "012"},
                                {"5", "5%25"},
                                {"6%", "5%25"},
                                {"12", "(12)"},
                                {"1.25", "1 1/2"},
                                {"1", "1 1/0"},
                                {"3 am", "3 pm"},
                                {"$", "%25"},
                                {"123456789012346", "123456789012345"}}) {
    CAPTURE(pair.second);
    CHECK(verdict_on(pair.first, pair.second) == "error");
  }
}

TEST_CASE("a key that reads as a value is not plain") {
  for (const char* key : {"042", "00", "+42", "-42", "42.0", "123456789012", "1e5", "1,5", "5%",
                          "12:30", "1/2", "Sept2", "3 pm", "TRUE", "null", "#7"}) {
    CAPTURE(key);
    CHECK_FALSE(is_plain_key(key));
  }
  for (const char* key : {"0", "7", "42", "1042", "12345678901", "acme", "c00042", "t1", "may",
                          "user-17", "a@example.com"}) {
    CAPTURE(key);
    CHECK(is_plain_key(key));
  }
}

TEST_CASE("a remark that may be a customer's row gets a warning") {
  std::istringstream in("key,plan\n# a remark\n# 17,gold\n\"# 18\",gold\n");
  const auto file = read_plan_file(in, "f");
  REQUIRE(file);
  CHECK(file->lines.size() == 1);
  REQUIRE(file->warnings.size() == 1);
  CHECK(file->warnings.front().starts_with("f:3: '# 17,gold' is skipped as a remark"));
}

TEST_CASE("the user may name the columns, also by each other's names") {
  const std::string text = "plan,Größe,Tag\nacme,gold,17\n";
  std::istringstream in(text);
  const auto file = read_plan_file(in, "f", {.key = "plan", .plan = "größe", .starts_on = "tag"});
  REQUIRE(file);
  const PlanLine& line = file->lines.at(0);
  CHECK(line.key + line.plan + line.starts_on == "acmegold17");
  std::istringstream again(text);
  const auto wrong =
      read_plan_file(again, "f", {.key = "plan", .plan = "tag", .time_zone = "Zone"});
  REQUIRE_FALSE(wrong);
  CHECK(wrong.error().message == "f:1: no column is named 'Zone'");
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
