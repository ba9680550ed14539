// Dates and times as logs and spreadsheets write them.
#pragma once

#include <optional>
#include <string_view>

#include "base/time.h"

namespace brigade::recording {

// How to read 03/04/2026.
enum class DateOrder { kUnknown, kDayFirst, kMonthFirst };

struct WrittenDate {
  base::Duration since_epoch{0};  // a time without a zone counts as UTC
  bool has_zone = false;
  bool needs_order = false;      // it has the form 03/04/2026
  bool has_year_last = false;    // it has the form Fri Dec 25 21:00:00 2026
  base::Duration resolution{0};  // a day, a minute or a second: its last part before a fraction
};

// Reads 2026-12-25T21:00:00.5+01:00, 2026/12/25 21:00, 25/Dec/2026:21:00:00 +0000,
// Fri, 25 Dec 2026 21:00:00 GMT, Fri Dec 25 21:00:00 UTC 2026, Dec 25, 2026 9:00 PM, 25.12.2026 and
// 25/12/2026, from 1900 to 2250. With DateOrder::kUnknown it takes either order that gives a valid
// date.
std::optional<WrittenDate> parse_date(std::string_view text, DateOrder order = DateOrder::kUnknown);

// Whether the text begins as 21:00 or 9:00 does.
bool is_time_of_day(std::string_view text);

// Whether the two are a date without a time, and a time of day.
bool is_date_and_time(std::string_view date, std::string_view time);

}  // namespace brigade::recording
