#include "api/config/window_fields.h"

#include <array>
#include <cstdint>

#include "base/value_text.h"
#include "zones/database.h"

namespace brigade::api {
namespace {

constexpr std::array<std::string_view, 7> kWeekdays{"monday", "tuesday",  "wednesday", "thursday",
                                                    "friday", "saturday", "sunday"};

// Only by name: people disagree about which day has the number 1.
base::Result<unsigned> read_weekday(std::string_view text) {
  const std::string lower = base::ascii_lower(text);
  for (unsigned day = 1; day <= kWeekdays.size(); ++day) {
    if (lower == weekday_text(day) || lower == weekday_text(day).substr(0, 3)) {
      return day;
    }
  }
  return base::expected_error("a day of the week such as sunday", text);
}

base::Result<std::int64_t> read_day_of_month(std::string_view text) {
  const auto day = base::parse_whole(text, 1, 31);
  return day ? day : base::expected_error("a day of the month from 1 to 31", text);
}

void read_starts_on(YamlFields& reader, const YamlNode& node, bucket::LimitSpec& spec) {
  if (spec.window == bucket::Window::kWeek) {
    reader.parsed(spec.window_start.day, "a day of the week", read_weekday)(node);
  } else if (spec.window == bucket::Window::kMonth) {
    reader.parsed(spec.window_start.day, "a day of the month", read_day_of_month)(node);
  } else {
    reader.fail(node, "expected only with `window: week` or `window: month`");
  }
}

}  // namespace

void WindowStartFields::read(YamlFields& reader, bucket::LimitSpec& spec) const {
  if (time_zone_ != nullptr) {
    reader.within("time_zone", [&] {
      if (spec.has_windows()) {
        reader.parsed(spec.window_start, "a time zone", zones::parse)(*time_zone_);
      } else {
        reader.fail(*time_zone_, "expected only with `window`");
      }
    });
  }
  if (starts_on_ != nullptr) {
    reader.within("starts_on", [&] { read_starts_on(reader, *starts_on_, spec); });
  }
}

base::Result<bucket::KeyStart> read_key_start(std::string_view starts_on,
                                              std::string_view time_zone, bucket::Window window) {
  bucket::KeyStart start;
  if (!time_zone.empty()) {
    const auto zone = zones::parse(time_zone);
    if (!zone) {
      return base::Error{"time_zone: " + zone.error().message};
    }
    start = {.zone = zone->zone.empty() ? "UTC" : zone->zone};
    start.rules = zones::find(start.zone);
  }
  const auto set_day = [&](const auto& day) -> base::Status {
    if (!day) {
      return base::Error{"starts_on: " + day.error().message};
    }
    start.day = static_cast<std::uint8_t>(*day);
    start.day_of = window;
    return base::ok();
  };
  base::Status status = base::ok();
  if (!starts_on.empty()) {
    status = window == bucket::Window::kWeek    ? set_day(read_weekday(starts_on))
             : window == bucket::Window::kMonth ? set_day(read_day_of_month(starts_on))
                                                : set_day(base::Result<int>(1));
  }
  status = status ? bucket::validate(start, window) : status;
  return status ? base::Result<bucket::KeyStart>(start) : status.error();
}

std::string_view weekday_text(unsigned day) {
  return kWeekdays.at(day - 1);
}

}  // namespace brigade::api
