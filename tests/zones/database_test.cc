// The embedded tz database. Run it from the root of the repository.
#include "zones/database.h"

#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <map>
#include <set>
#include <sstream>
#include <string>

#include <doctest/doctest.h>

namespace brigade::zones::database_test {

using bucket::Window;

std::string expected_windows() {
  FILE* python = popen("python3 tests/zones/expected_windows.py " BRIGADE_ZONEINFO, "r");
  REQUIRE(python != nullptr);
  std::string text;
  std::array<char, 4096> buffer{};
  while (std::fgets(buffer.data(), static_cast<int>(buffer.size()), python) != nullptr) {
    text += buffer.data();
  }
  REQUIRE(pclose(python) == 0);
  return text;
}

bool agrees(const bucket::Calendar& calendar, const bucket::WindowSpan& expected) {
  const auto same = [&](const bucket::WindowSpan& span) {
    return span.begins_ms == expected.begins_ms && span.ends_ms == expected.ends_ms &&
           span.number == expected.number;
  };
  bool all = same(calendar.numbered(expected.number));
  if (expected.begins_ms < expected.ends_ms) {
    // Half an hour after a repeated midnight, the clocks may show the day before.
    for (const std::int64_t at :
         {expected.begins_ms, expected.begins_ms + 1'800'000, expected.ends_ms - 1}) {
      all = all && same(calendar.at(at));
    }
  }
  return all && calendar.at(expected.begins_ms - 1).number < expected.number &&
         calendar.at(expected.ends_ms).number > expected.number;
}

TEST_CASE("windows begin and end as by Python's zoneinfo, in every zone") {
  const std::map<std::string, Window> windows{{"day", Window::kDay},
                                              {"week", Window::kWeek},
                                              {"month", Window::kMonth},
                                              {"year", Window::kYear}};
  std::istringstream lines(expected_windows());
  std::set<std::string> seen;
  std::size_t count = 0;
  for (std::string line; std::getline(lines, line); ++count) {
    std::string zone;
    std::string window;
    int starts_on = 0;
    std::int64_t date = 0;
    std::int64_t begins = 0;
    std::int64_t ends = 0;
    std::istringstream(line) >> zone >> window >> starts_on >> date >> begins >> ends;
    const bucket::Calendar calendar{.window = windows.at(window),
                                    .starts_on = static_cast<std::uint8_t>(starts_on),
                                    .rules = find(zone)};
    const bucket::WindowSpan expected{
        .begins_ms = begins * 1000, .ends_ms = ends * 1000, .number = date * bucket::kMsPerDay};
    CHECK_MESSAGE((calendar.rules != nullptr && agrees(calendar, expected)), line);
    seen.insert(zone);
  }
  CHECK(seen.size() > 400);
  CHECK(count > 10'000);
}

TEST_CASE("a name is read in any case, and UTC is no zone") {
  const auto berlin = parse("europe/BERLIN");
  REQUIRE(berlin.has_value());
  CHECK(berlin->zone == "Europe/Berlin");
  CHECK(berlin->rules == find("Europe/Berlin"));
  for (const char* name : {"UTC", "utc", "Etc/UTC"}) {
    CHECK(*parse(name) == bucket::WindowStart());
  }
}

TEST_CASE("only embedded zones are found, never a file or the machine's own zone") {
  for (const char* name : {"", "localtime", "libc:localtime", "posixrules", "right/UTC", "Europe",
                           (BRIGADE_ZONEINFO "/Europe/Berlin"), "Fixed/UTC+01:00:00", "zzz"}) {
    CAPTURE(name);
    CHECK(find(name) == nullptr);
    CHECK_FALSE(parse(name).has_value());
  }
}

TEST_CASE("an unknown zone gets a suggestion, unless it looks like an offset") {
  const auto error = [](const char* text) { return parse(text).error().message; };
  CHECK(error("Europe/Berln").ends_with("did you mean `Europe/Berlin`?"));
  CHECK(error("New York").ends_with("did you mean `America/New_York`?"));
  CHECK(error("Mars/Olympus").find(version()) != std::string::npos);
  for (const char* offset : {"GMT+2", "PST", "+02:00"}) {
    CHECK(error(offset).find("did you mean") == std::string::npos);
  }
}

TEST_CASE("the rules are old from a year after their release") {
  const auto new_year = [](int later) {
    const std::chrono::year year(std::stoi(std::string(version().substr(0, 4))) + later);
    return std::chrono::sys_days(year / 1 / 1).time_since_epoch().count() * bucket::kMsPerDay;
  };
  CHECK(age_ms(new_year(0)) == 0);
  CHECK(age_ms(new_year(1)) > 0);
  CHECK_FALSE(is_old(new_year(1)));
  CHECK(is_old(new_year(2) + bucket::kMsPerDay));
}

}  // namespace brigade::zones::database_test
