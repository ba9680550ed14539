#include "api/config/window_fields.h"

#include <string>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "api/config/limits_file.h"
#include "api/http/json_limits.h"

namespace brigade::api::window_fields_test {

auto read(const std::string& fields) {
  return read_limits("limits: [{name: a, burst: 5, " + fields + "}]", "limits.yaml");
}

TEST_CASE("time_zone and starts_on are shown as they can be read again") {
  struct Case {
    const char* fields;
    const char* shown;  // time_zone and starts_on
  };
  for (const Case& one :
       {Case{"starts_on: 31, time_zone: asia/tokyo, window: month", R"(["Asia/Tokyo",31])"},
        Case{"window: week, starts_on: Sun", R"([null,"sunday"])"},
        Case{"window: week, starts_on: monday, time_zone: UTC", "[null,null]"},
        Case{"window: day, time_zone: null, starts_on: null", "[null,null]"}}) {
    const auto limits = read(one.fields);
    REQUIRE_MESSAGE(limits.has_value(), std::string(one.fields));
    auto shown = limit_json(limits->front());
    const auto again = read_limits(R"({"limits": [)" + shown.dump() + "]}", "shown");
    REQUIRE(again.has_value());
    CHECK(*again == *limits);
    CHECK("[" + shown["time_zone"].dump() + "," + shown["starts_on"].dump() + "]" == one.shown);
  }
}

TEST_CASE("a zone or a start day that does not fit is a mistake") {
  struct Case {
    const char* fields;
    const char* said;
  };
  for (const Case& one :
       {Case{"rate: 1/s, time_zone: UTC", "time_zone: expected only with a calendar `window`"},
        Case{"window: sliding, rate: 5/m, notify_at: 80%", "only with a calendar `window`"},
        Case{"window: day, time_zone: Berlin", "did you mean `Europe/Berlin`?"},
        Case{"window: day, starts_on: 1", "starts_on: expected only with `window: week` or"},
        Case{"window: year, starts_on: 6", "starts_on: expected only with `window: week` or"},
        Case{"window: week, starts_on: 1", "expected a day of the week such as sunday"},
        Case{"window: month, starts_on: 32", "expected a day of the month from 1 to 31"},
        Case{"window: month, starts_on: monday", "expected a day of the month from 1 to 31"}}) {
    const auto limits = read(one.fields);
    REQUIRE_MESSAGE(!limits.has_value(), std::string(one.fields));
    CHECK_MESSAGE(limits.error().message.find(one.said) != std::string::npos,
                  limits.error().message);
  }
}

}  // namespace brigade::api::window_fields_test
