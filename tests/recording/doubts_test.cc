// Logs that are easy to misread: each is read rightly, or the doubt is told.
#include <string>

#include <doctest/doctest.h>

#include "tests/recording/reading.h"

namespace brigade::recording::doubts_test {

bool tells(const std::string& log, const std::string& words, const ReadOptions& options = {}) {
  return warnings_about(log, options).find(words) != std::string::npos;
}

std::string visit(const std::string& client) {
  return client + " - - [03/Mar/2027:08:15:10 +0000] \"GET / HTTP/1.1\" 200 1\n";
}

TEST_CASE("a log's clients get the keys of /v1/check, unless the user wants them as written") {
  const std::string log = visit("2001:db8::1") + visit("2001:DB8::2") + visit("::ffff:192.0.2.1");
  CHECK(requests_in(log) == "0 2001:db8::/64 1|0 2001:db8::/64 1|0 192.0.2.1 1");
  CHECK(tells(log, "'2001:db8::1' as 2001:db8::/64; --addresses literal"));
  const ReadOptions literal{.addresses = AddressKeys::kLiteral};
  CHECK(trace_of(log, literal)->keys.size() == 3);
  CHECK(warnings_about(log, literal).empty());
  CHECK(requests_in(R"({"ts":1,"cf":"2001:db8::1"})", {.key_field = "cf"}) == "0 2001:db8::/64 1");
}

TEST_CASE(
    "the keys of a plain trace stay as written, unless the user says that they are visitors") {
  for (const char* trace : {"t_s,key\n0,2001:db8::1\n", "0,2001:db8::1\n"}) {
    CHECK(requests_in(trace) == "0 2001:db8::1 1");
    CHECK(tells(trace, "--addresses visitor"));
    CHECK(requests_in(trace, {.addresses = AddressKeys::kVisitor}) == "0 2001:db8::/64 1");
  }
}

TEST_CASE("an IPv6 client without brackets loses its port, and only a port") {
  const ReadOptions words{.time_field = "2", .key_field = "3", .addresses = AddressKeys::kLiteral};
  const auto line = [](const std::string& client) {
    return "h2 2027-03-03T08:15:10Z " + client + "\n";
  };
  CHECK(requests_in(line("2001:db8::7:40001") + line("2001:db8::7:443"), words) ==
        "0 2001:db8::7 1|0 2001:db8::7 1");
  CHECK(requests_in(line("192.0.2.1") + line("2001:db8::7:443"), words) ==
        "0 192.0.2.1 1|0 2001:db8::7:443 1");
}

TEST_CASE("lists of addresses, and clients that may be none, are told") {
  CHECK(warnings_about(visit("192.0.2.1") + visit("pc.example")).empty());
  CHECK(tells(visit("192.0.2.1, 10.0.0.9"), "1 request names several addresses"));
  const std::string behind_server = repeated(visit("10.0.0.9 192.0.2.1"), 5);
  CHECK(tells(behind_server, "the only client is '10.0.0.9'"));
  CHECK(warnings_about(behind_server, {.key_field = "2"}).empty());
  CHECK(warnings_about(behind_server + visit("192.0.2.2")).empty());
  CHECK(tells(visit("shop"), "no client is an IP address: the first is 'shop'"));
}

TEST_CASE("a W3C log is read by its #Fields line") {
  const std::string head = "#Version: 1.0\n#Fields: date time s-ip c-ip sc-bytes\n";
  const std::string iis = head + "2027-03-03 08:15:10 10.0.0.9 192.0.2.1 7\n" + head +
                          "2027-03-03 08:15:12 10.0.0.9 192.0.2.2 7\n";
  CHECK(requests_in(iis) == "0 192.0.2.1 1|2 192.0.2.2 1");
  CHECK(warnings_about(iis).empty());
  CHECK(requests_in(head + "2027-03-03\t08:15:10\t-\t192.0.2.1\t7\n",
                    {.amount_field = "sc-bytes"}) == "0 192.0.2.1 7");
  CHECK(requests_in(iis + "#Fields: date time c-ip s-ip sc-bytes\n") ==
        "f:7: the fields change here: split the file");
}

TEST_CASE("a time of day is not lost, and its absence is told") {
  const std::string first = R"({"date":"2027-03-03","took":"0:01","time":"08:15:10"})"
                            "\n";
  CHECK(trace_of(first)->start == base::seconds(1'804'061'710));
  CHECK(trace_of(first)->report.format.starts_with("JSON lines: time from 'date' and from 'time'"));
  CHECK(tells(first + R"({"date":"2027-03-03"})", "skipped: no 'time' in"));
  CHECK(tells("date,hour\n2027-03-03,8\n", "the dates have no time of day"));
}

TEST_CASE("the report says when nothing tells the unit of the times") {
  const auto assumes = [](const std::string& text, const ReadOptions& options = {}) {
    const ReadReport report = trace_of(text, options)->report;
    return report.has_guessed && report.format.find("in seconds (--time-unit") != std::string::npos;
  };
  for (const char* text : {"time,key\n0,a\n250,a\n", "t,key\n0,a\n", "0,a\n", R"({"ts":250})"}) {
    CHECK_MESSAGE(assumes(text), text);
    CHECK_FALSE(assumes(text, {.time_unit = base::seconds(1)}));
  }
  for (const char* text : {"t_s,key\n0,a\n", "time_ms\n250\n", "time\n1804061710\n"}) {
    CHECK_MESSAGE(!assumes(text), text);
  }
}

TEST_CASE("the report has the resolution of the times") {
  const auto resolution = [](const std::string& text) { return trace_of(text)->report.resolution; };
  CHECK(resolution(visit("192.0.2.1")) == base::seconds(1));
  CHECK(resolution("time\n2027-03-03 08:15\n") == base::seconds(60));
  CHECK(resolution("t_s\n0\n60\n") == base::seconds(1));
  CHECK(resolution("t_s\n0\n0.5\n1\n") == base::seconds(0));
}

}  // namespace brigade::recording::doubts_test
