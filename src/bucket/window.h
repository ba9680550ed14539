// Calendar windows (protocol 6.13).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/result.h"
#include "base/time.h"

namespace brigade::bucket {

enum class Window : std::uint8_t { kNone, kDay, kWeek, kMonth, kYear, kHour, kQuarter };
constexpr Window kLastWindow = Window::kQuarter;

constexpr std::int64_t kMsPerDay = 86'400'000;

// When the days of one time zone begin. `zones::find` returns those of the tz database.
class ZoneRules {
 public:
  ZoneRules() = default;
  ZoneRules(const ZoneRules&) = delete;
  ZoneRules& operator=(const ZoneRules&) = delete;
  virtual ~ZoneRules() = default;

  // The first Unix time, in milliseconds, at which the zone's clocks show this date or a later one.
  // `day` counts from 1 January 1970.
  [[nodiscard]] virtual std::int64_t day_begins_ms(std::int64_t day) const = 0;
};

// A limit's `time_zone` and `starts_on`.
struct WindowStart {
  std::string zone;  // empty: UTC
  // Null for UTC, and for a zone that this program lacks. Programs may differ in the rules, so
  // they are never stored, sent or compared, and a replica never reads them.
  const ZoneRules* rules = nullptr;
  std::uint8_t day = 1;  // of the month, or of the week, where Monday is 1

  friend bool operator==(const WindowStart& a, const WindowStart& b) {
    return a.day == b.day && a.zone == b.zone;
  }
};

// The billing day and time zone of one key (protocol 6.21).
struct KeyStart {
  std::string zone = {};             // empty: not given
  const ZoneRules* rules = nullptr;  // as in WindowStart
  std::uint8_t day = 0;              // 0: not given
  Window day_of = Window::kNone;     // the day holds only in a limit with this window

  // These two take from `below` what is not given.
  [[nodiscard]] KeyStart over(KeyStart below) const;
  [[nodiscard]] WindowStart over(WindowStart below, Window window) const;

  friend bool operator==(const KeyStart& a, const KeyStart& b) {
    return a.day == b.day && a.day_of == b.day_of && a.zone == b.zone;
  }
};
// Different ones that the keys of one limit may have.
constexpr std::size_t kKeyStartsMax = 1024;

// In milliseconds of Unix time.
struct WindowSpan {
  std::int64_t begins_ms = 0;
  std::int64_t ends_ms = 0;
  // What the log calls it: midnight in UTC of its first local date. No zone's rules change that.
  // An hour has the time at which it begins.
  std::int64_t number = 0;
};

// The windows of one limit. Cheap to copy. Its functions require a window other than kNone.
struct Calendar {
  Window window = Window::kNone;
  std::uint8_t starts_on = 1;
  const ZoneRules* rules = nullptr;  // null: UTC

  [[nodiscard]] static Calendar of(Window window, const WindowStart& start) {
    return {.window = window, .starts_on = start.day, .rules = start.rules};
  }

  // The window that contains this Unix time.
  [[nodiscard]] WindowSpan at(std::int64_t wall_ms) const;
  // The window with this number. It is empty if the zone skips its only day.
  [[nodiscard]] WindowSpan numbered(std::int64_t number) const;
};

// How long one is: of a month 30 days, of a quarter 91, of a year 365. Zero for kNone.
base::Duration usual_length(Window window);

// Says why `start` does not fit this window. It does not ask whether the zone exists.
base::Status validate(const WindowStart& start, Window window);
base::Status validate(const KeyStart& start, Window window);
// The same, for the window that it was meant for.
base::Status validate(const KeyStart& start);

}  // namespace brigade::bucket
