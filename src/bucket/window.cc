#include "bucket/window.h"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace brigade::bucket {
namespace {

using Date = std::chrono::sys_days;

constexpr std::size_t kZoneNameMax = 64;

// A month that is too short for `day` starts its window on its last day.
Date start_in(std::chrono::year_month month, unsigned day) {
  constexpr unsigned kInEveryMonth = 28;
  const std::chrono::day wanted(day);
  return month /
         (day <= kInEveryMonth ? wanted : std::min(wanted, (month / std::chrono::last).day()));
}

struct Dates {
  Date first;
  Date next;  // the first of the next window
};

Dates dates_around(Date today, Window window, unsigned starts_on) {
  constexpr std::chrono::months kMonth(1);
  switch (window) {
    case Window::kNone:
    case Window::kHour:
    case Window::kDay:
      break;
    case Window::kQuarter: {
      const std::chrono::year_month_day date(today);
      const std::chrono::months into((static_cast<unsigned>(date.month()) - 1) % 3);
      const std::chrono::year_month first = date.year() / date.month() - into;
      return {.first = first / 1, .next = (first + 3 * kMonth) / 1};
    }
    case Window::kWeek: {
      const Date first = today - (std::chrono::weekday(today) - std::chrono::weekday(starts_on));
      return {.first = first, .next = first + std::chrono::days(7)};
    }
    case Window::kMonth: {
      const std::chrono::year_month_day date(today);
      const std::chrono::year_month month = date.year() / date.month();
      const Date start = start_in(month, starts_on);
      return today < start ? Dates{.first = start_in(month - kMonth, starts_on), .next = start}
                           : Dates{.first = start, .next = start_in(month + kMonth, starts_on)};
    }
    case Window::kYear: {
      const std::chrono::year year = std::chrono::year_month_day(today).year();
      return {.first = year / std::chrono::January / 1,
              .next = (year + std::chrono::years(1)) / std::chrono::January / 1};
    }
  }
  return {.first = today, .next = today + std::chrono::days(1)};
}

Date date_in_utc(std::int64_t ms) {
  using Ms = std::chrono::milliseconds;
  return std::chrono::floor<std::chrono::days>(std::chrono::sys_time<Ms>(Ms(ms)));
}

WindowSpan span_of(const Dates& dates, const ZoneRules* rules) {
  const std::int64_t first = dates.first.time_since_epoch().count();
  const std::int64_t next = dates.next.time_since_epoch().count();
  if (rules == nullptr) {
    return {
        .begins_ms = first * kMsPerDay, .ends_ms = next * kMsPerDay, .number = first * kMsPerDay};
  }
  return {.begins_ms = rules->day_begins_ms(first),
          .ends_ms = rules->day_begins_ms(next),
          .number = first * kMsPerDay};
}

WindowSpan hour_around(std::int64_t ms) {
  constexpr std::int64_t kMsPerHour = 3'600'000;
  const std::int64_t begins = ms - (ms % kMsPerHour + kMsPerHour) % kMsPerHour;
  return {.begins_ms = begins, .ends_ms = begins + kMsPerHour, .number = begins};
}

}  // namespace

KeyStart KeyStart::over(KeyStart below) const {
  if (!zone.empty()) {
    below.zone = zone;
    below.rules = rules;
  }
  if (day != 0) {
    below.day = day;
    below.day_of = day_of;
  }
  return below;
}

WindowStart KeyStart::over(WindowStart below, Window window) const {
  if (!zone.empty() && window != Window::kHour) {
    below.zone = zone;
    below.rules = rules;
  }
  below.day = day != 0 && day_of == window ? day : below.day;
  return below;
}

// It compares with the first moments of days and never asks for the local date, which goes back
// where clocks are set back across midnight.
WindowSpan Calendar::at(std::int64_t wall_ms) const {
  if (window == Window::kHour) {
    return hour_around(wall_ms);
  }
  Dates dates = dates_around(date_in_utc(wall_ms), window, starts_on);
  WindowSpan span = span_of(dates, rules);
  while (wall_ms < span.begins_ms || wall_ms >= span.ends_ms) {
    const Date beside = wall_ms < span.begins_ms ? dates.first - std::chrono::days(1) : dates.next;
    dates = dates_around(beside, window, starts_on);
    span = span_of(dates, rules);
  }
  return span;
}

WindowSpan Calendar::numbered(std::int64_t number) const {
  return window == Window::kHour
             ? hour_around(number)
             : span_of(dates_around(date_in_utc(number), window, starts_on), rules);
}

base::Duration usual_length(Window window) {
  switch (window) {
    case Window::kNone:
      break;
    case Window::kHour:
      return std::chrono::hours(1);
    case Window::kQuarter:
      return std::chrono::days(91);
    case Window::kDay:
      return std::chrono::days(1);
    case Window::kWeek:
      return std::chrono::days(7);
    case Window::kMonth:
      return std::chrono::days(30);
    case Window::kYear:
      return std::chrono::days(365);
  }
  return {};
}

base::Status validate(const WindowStart& start, Window window) {
  if (!start.zone.empty() && window == Window::kNone) {
    return base::Error{"time_zone: expected only with a calendar `window`"};
  }
  if (!start.zone.empty() && window == Window::kHour) {
    return base::Error{"time_zone: expected none with `window: hour`, which follows UTC"};
  }
  const auto is_printable = [](char c) { return c > ' ' && c <= '~'; };
  if (start.zone.size() > kZoneNameMax || !std::ranges::all_of(start.zone, is_printable)) {
    return base::Error{"time_zone: expected a name such as Europe/Berlin"};
  }
  if (start.day != 1 && window != Window::kWeek && window != Window::kMonth) {
    return base::Error{"starts_on: expected only with `window: week` or `window: month`"};
  }
  if (start.day < 1 || start.day > (window == Window::kWeek ? 7 : 31)) {
    return base::Error{"starts_on: expected a day of the week or of the month"};
  }
  return base::ok();
}

base::Status validate(const KeyStart& start, Window window) {
  if (start.day != 0 &&
      (start.day_of != window || (window != Window::kWeek && window != Window::kMonth))) {
    return base::Error{"starts_on: expected only with `window: week` or `window: month`"};
  }
  return validate(WindowStart{.zone = start.zone, .day = std::max<std::uint8_t>(1, start.day)},
                  window);
}

base::Status validate(const KeyStart& start) {
  return validate(start, start.day != 0 ? start.day_of : Window::kDay);
}

}  // namespace brigade::bucket
