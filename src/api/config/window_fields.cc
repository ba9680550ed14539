#include "api/config/window_fields.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <utility>

#include "base/duration_text.h"
#include "base/value_text.h"
#include "zones/database.h"

namespace brigade::api {
namespace {

constexpr std::array<std::string_view, 7> kWeekdays{"monday", "tuesday",  "wednesday", "thursday",
                                                    "friday", "saturday", "sunday"};

// In lower case, without blanks around it or these words before it.
std::string bare_word(std::string_view text, std::initializer_list<std::string_view> fillers) {
  std::string word = base::ascii_lower(base::trim_blanks(text));
  for (const std::string_view filler : fillers) {
    if (word.starts_with(filler)) {
      word = std::string(base::trim_blanks(std::string_view(word).substr(filler.size())));
    }
  }
  return word;
}

// Only by name: people disagree about which day has the number 1.
base::Result<unsigned> read_weekday(std::string_view text) {
  std::string word = bare_word(text, {});
  if (word.ends_with('.') || word.ends_with("days")) {
    word.pop_back();
  }
  for (unsigned day = 1; day <= kWeekdays.size(); ++day) {
    if (word.size() >= 3 && weekday_text(day).starts_with(word)) {
      return day;
    }
  }
  return base::expected_error("a day of the week such as sunday", text);
}

base::Result<std::int64_t> read_day_of_month(std::string_view text) {
  std::string word = bare_word(text, {"the "});
  if (word == "first" || word == "last") {
    word = word == "first" ? "1" : "31";  // a shorter month takes its last day
  }
  for (const std::string_view ordinal : {"st", "nd", "rd", "th"}) {
    if (word.ends_with(ordinal)) {
      word.resize(word.size() - ordinal.size());
      break;
    }
  }
  const auto day = base::parse_whole(word, 1, 31);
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

bool is_sliding(std::string_view window) {
  return base::ascii_lower(base::trim_blanks(window)) == "sliding";
}

base::Result<bucket::Window> read_window(std::string_view text) {
  using bucket::Window;
  // Each name stands between two bars.
  static constexpr std::array<std::pair<std::string_view, Window>, 6> kNames{{
      {"|hour|hours|hourly|h|hr|", Window::kHour},
      {"|day|days|daily|d|", Window::kDay},
      {"|week|weeks|weekly|w|wk|", Window::kWeek},
      {"|month|months|monthly|mo|", Window::kMonth},
      {"|quarter|quarters|quarterly|3 months|", Window::kQuarter},
      {"|year|years|yearly|annual|annually|y|yr|12 months|", Window::kYear},
  }};
  std::string word = bare_word(text, {"per ", "every ", "each ", "one "});
  if (word.starts_with('1') && word.find_first_not_of("0123456789") == 1) {
    word.erase(0, 1);
  }
  word = bare_word(word, {"calendar "});
  for (const auto& [names, window] : kNames) {
    if (!word.contains('|') && names.find('|' + word + '|') != names.npos) {
      return window;
    }
  }
  base::Error error =
      base::expected_error("day or hour or month or quarter or week or year or sliding", text);
  if (base::read_period(text)) {
    error.message +=
        "; for any other time, write a `rate` such as 100/m in place of the window, "
        "and add `window: sliding` if no such time may have more";
  }
  return error;
}

void WindowStartFields::read(YamlFields& reader, bucket::LimitSpec& spec) const {
  if (time_zone_ != nullptr) {
    reader.within("time_zone", [&] {
      if (spec.has_windows()) {
        reader.parsed(spec.window_start, "a time zone", zones::parse)(*time_zone_);
      } else {
        reader.fail(*time_zone_, "expected only with a calendar `window`");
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
