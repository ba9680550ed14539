#include <string>

#include <doctest/doctest.h>

#include "recording/date_text.h"
#include "recording/number_text.h"
#include "tests/recording/reading.h"

namespace brigade::recording::values_test {

TEST_CASE("every way to write one instant gives that instant") {
  for (const char* text : {"2026-12-25T21:00:00Z",
                           "2026-12-25t21:00:00.000z",
                           "2026-12-25 21:00",
                           "2026/12/25 21:00:00",
                           "2026-12-26T02:30:00+05:30",
                           "2026-12-25T16:00:00-0500",
                           "2026-12-25 22:00:00+01",
                           "20261225T210000Z",
                           "2026-12-25 22:00:00 +0100 CET",
                           "2026-12-25 21:00:00 UTC",
                           "[25/Dec/2026:14:00:00 -0700]",
                           "25/Dec/2026:21:00:00.000",
                           "Fri, 25 Dec 2026 21:00:00 GMT",
                           "Dec 25, 2026 @ 21:00:00.000",
                           "December 25, 2026 9:00 PM",
                           "25.12.2026 21:00",
                           "25/12/2026 21:00:00",
                           "12/25/2026 9:00:00 PM",
                           "Fri Dec 25 21:00:00 2026",
                           "Fri Dec 25 09:00:00 PM UTC 2026",
                           "Fri 25 Dec 21:00:00 CET 2026",
                           "Sat Dec 26 01:00:00 +04 2026",
                           "Fri Dec 25 2026 22:00:00 GMT+0100 (Central European Standard Time)"}) {
    CAPTURE(text);
    CHECK(parse_date(text).value_or(WrittenDate{}).since_epoch == base::seconds(1'798'232'400));
  }
  for (const char* text :
       {"2026-02-30", "2026-12-25T24:00:00", "2026-12-25T21:00:00 CST", "2026-12", "1.200.250",
        "1798232400.5", "10.0.0.1", "21:00:00", "9999-01-01", "2026-12-25T", "1 2 2026",
        "Dec 25 21:00:00", "Mon Feb 29 21:00:00 2027", "25/12 21:00 2026"}) {
    CAPTURE(text);
    CHECK(!parse_date(text));
  }
}

TEST_CASE("numbers are scaled without floating point") {
  CHECK((scaled_number("12.5", 3) == 12'500));
  CHECK((scaled_number("0.29999999999999993", 6) == 300'000));
  CHECK((scaled_number("-1.5e-2", 3) == -15));
  CHECK((scaled_number("1e-999", 9) == 0));
  CHECK(!scaled_number("1e999", 0));
  for (const char* text : {"", ".", "-", "1.2.3", "1,23,4", "1e", "0x10", "nan", "1 2"}) {
    CAPTURE(text);
    CHECK(!is_number(text));
  }
}

TEST_CASE("the size of a Unix time shows its unit, and the unit holds for the whole file") {
  for (const char* text : {"1798232400,a\n1798232401.5,a\n", "1798232400000,a\n1798232401500,a\n",
                           "1798232400000000,a\n1798232401500000,a\n",
                           "1798232400000000000,a\n1798232401500000000,a\n"}) {
    CHECK(requests_in(text) == "0 a 1|1.5 a 1");
  }
  CHECK(requests_in("0,a\n1500,a\n", {.time_unit = base::milliseconds(1)}) == "0 a 1|1.5 a 1");
  CHECK(requests_in("1798232400000,a\n1798232401,a\n")
            .starts_with("f:2: time '1798232401': expected a Unix time in milliseconds"));
  CHECK(requests_in("1798232400,a\n1798232401000,a\n")
            .starts_with("f:2: time '1798232401000': out of range"));
  CHECK(requests_in("20261225210000,a\n").starts_with("f:1: time '20261225210000': out of range"));
}

TEST_CASE("what could mean two things is refused with both readings, unless the file shows which") {
  CHECK(requests_in("t_s;cost\n0;1.500\n") ==
        "f:2: cost '1.500' is ambiguous: it is 1.500 with --decimal point, and 1500 with --decimal "
        "comma");
  CHECK(requests_in("t_s,cost\n0,\"1,500\"\n").starts_with("f:2: cost '1,500' is ambiguous"));
  CHECK(requests_in("t_s;cost\n0;1.500\n", {.decimal_mark = ','}) == "0  1500");
  CHECK(requests_in("t_s;cost\n0;1.500\n1;0,5\n") == "0  1500|1  0.5");
  CHECK(requests_in("t_s;cost\n0;1.500\n1;0.5\n") == "0  1.5|1  0.5");
  CHECK(requests_in("t_s,cost\n0,1.500\n") == "0  1.5");
  CHECK(requests_in("t_s;cost\n0;0.5\n1;0,5\n")
            .starts_with("f:3: cost '0,5': expected a decimal point"));

  const std::string days = "date\n01/02/2026\n02/02/2026\n";
  CHECK(requests_in(days).starts_with("f:2: time '01/02/2026' is ambiguous: say --date-order"));
  CHECK(requests_in(days, {.date_order = DateOrder::kDayFirst}) == "0  1|86400  1");
  CHECK(requests_in(days + "13/02/2026\n") == "0  1|86400  1|1036800  1");
  CHECK(requests_in(days + "13/02/2026\n02/14/2026\n")
            .starts_with("f:5: time '02/14/2026': day and month"));

  CHECK(requests_in("time\n46082.5\n46083\n").starts_with("f:2: time '46082.5' is ambiguous"));
  CHECK(requests_in("time\n46082.5\n46083\n", {.time_unit = std::chrono::hours(24)}) ==
        "0  1|43200  1");
  CHECK(requests_in("t_s\n46082.5\n46083\n") == "0  1|0.5  1");
  CHECK(requests_in("t_s\n2026-12-25T21:00Z\n2026-12-25T22:00\n")
            .starts_with("f:3: time '2026-12-25T22:00': expected a date with a time zone"));
  CHECK(requests_in("t_s\n0\n2026-12-25T22:00\n")
            .starts_with("f:3: time '2026-12-25T22:00': expected a number"));
}

}  // namespace brigade::recording::values_test
