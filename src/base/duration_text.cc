#include "base/duration_text.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>

#include "base/value_text.h"

namespace brigade::base {
namespace {

constexpr std::string_view kDurationExamples = "a duration such as 200ms, 5s or 1h30m";
constexpr std::string_view kCountCharacters = "0123456789._,";

struct TimeUnitNames {
  std::string_view names;  // each between two spaces
  Duration length;         // zero: it varies
};
// In the order of TimeUnit.
constexpr std::array<TimeUnitNames, 10> kTimeUnits{{
    {" ns nsec nsecs nanos nanosecond nanoseconds ", Duration(1)},
    {" us \u00b5s \u03bcs usec usecs micros microsecond microseconds ", Duration(1000)},
    {" ms msec msecs millis millisecond milliseconds ", milliseconds(1)},
    {" s sec secs second seconds ", seconds(1)},
    {" m min mins minute minutes ", std::chrono::minutes(1)},
    {" h hr hrs hour hours ", std::chrono::hours(1)},
    {" d day days ", std::chrono::hours(24)},
    {" w wk wks week weeks ", std::chrono::hours(7 * 24)},
    {" mo mon mth month months ", Duration(0)},
    {" y yr yrs year years ", Duration(0)},
}};

// Removes and returns the text before position `end`.
std::string_view take_until(std::string_view& text, std::size_t end) {
  const std::string_view taken = text.substr(0, end);
  text.remove_prefix(taken.size());
  return taken;
}

// The nanoseconds of the first term of `rest`, which is removed. `text` is the whole sum.
Result<long double> take_term(std::string_view& rest, std::string_view text) {
  const bool first = rest.size() == text.size();
  const std::string_view digits = take_until(rest, rest.find_first_not_of(kCountCharacters));
  const std::string_view name = trim_blanks(take_until(rest, rest.find_first_of(kCountCharacters)));
  const bool alone = first && rest.empty();
  const auto count = parse_number(digits);
  if (!count) {
    const bool has_comma = digits.size() > 1 && digits.contains(',');
    return has_comma ? count.error() : expected_error(kDurationExamples, text);
  }
  if (name == "M" && alone) {
    return ambiguous_error(text, std::string(digits) + "min for minutes",
                           "days for months, such as 30d");
  }
  if (name.empty() && alone && *count == 0) {
    return 0.0L;
  }
  // Beside hours or seconds, as in "1H30M", an M is no month.
  const auto unit = time_unit(name == "M" && (!first || text.ends_with('S')) ? "m" : name);
  if (!unit) {
    return expected_error(kDurationExamples, text);
  }
  const Duration length = kTimeUnits.at(static_cast<std::size_t>(*unit)).length;
  if (length == Duration::zero()) {
    return expected_error("days, such as 30d or 365d: months and years have no fixed length", text);
  }
  // A double would round the nanoseconds of long durations.
  return static_cast<long double>(*count) * length.count();
}

}  // namespace

std::optional<TimeUnit> time_unit(std::string_view name) {
  if (name == "M" || name.contains(' ')) {
    return std::nullopt;
  }
  const std::string word = " " + ascii_lower(name) + " ";
  for (std::size_t i = 0; i < kTimeUnits.size(); ++i) {
    if (kTimeUnits.at(i).names.contains(word)) {
      return static_cast<TimeUnit>(i);
    }
  }
  return std::nullopt;
}

Result<Duration> read_duration(std::string_view text) {
  constexpr Duration kLongestSpan = std::chrono::hours(1'000'000);
  text = trim_blanks(text);
  if (text.size() > kLongestValue) {
    return expected_error(kDurationExamples, text);
  }
  text.remove_prefix(text.starts_with('+') ? 1 : 0);
  long double nanoseconds = 0;
  std::string_view rest = text;
  do {
    const auto term = take_term(rest, text);
    if (!term) {
      return term.error();
    }
    nanoseconds += *term;
  } while (!rest.empty());
  if (nanoseconds > kLongestSpan.count()) {
    return expected_error("a duration of at most a million hours", text);
  }
  return Duration(std::llround(nanoseconds));
}

Result<Duration> read_period(std::string_view text) {
  return time_unit(text) ? read_duration("1" + std::string(text)) : read_duration(text);
}

std::optional<Duration> parse_duration(std::string_view text) {
  const auto duration = read_duration(text);
  return duration ? std::optional(*duration) : std::nullopt;
}

std::string duration_error(std::string_view text) {
  const auto duration = read_duration(text);
  return duration ? std::string() : duration.error().message;
}

}  // namespace brigade::base
