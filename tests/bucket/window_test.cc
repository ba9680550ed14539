#include "bucket/window.h"

#include <tuple>

#include <doctest/doctest.h>

#include "bucket/limit_kind.h"
#include "bucket/limit_spec.h"

namespace brigade::bucket::window_test {

constexpr std::int64_t kDayMs = 86'400'000;

// Milliseconds of a date in UTC.
std::int64_t ms(int year, unsigned month, unsigned day) {
  using std::chrono::sys_days;
  const std::chrono::year_month_day date{std::chrono::year(year), std::chrono::month(month),
                                         std::chrono::day(day)};
  return sys_days(date).time_since_epoch().count() * kDayMs;
}

TEST_CASE("windows are those of the calendar in UTC") {
  const std::int64_t now = ms(2028, 2, 29) + 5;  // a Tuesday
  for (const auto& [window, begins, ends] :
       {std::tuple{Window::kDay, ms(2028, 2, 29), ms(2028, 3, 1)},
        {Window::kWeek, ms(2028, 2, 28), ms(2028, 3, 6)},
        {Window::kMonth, ms(2028, 2, 1), ms(2028, 3, 1)},
        {Window::kYear, ms(2028, 1, 1), ms(2029, 1, 1)}}) {
    CHECK(Calendar{window}.at(now).begins_ms == begins);
    CHECK(Calendar{window}.at(now).ends_ms == ends);
    CHECK(Calendar{window}.at(ends - 1).ends_ms == ends);
    CHECK(Calendar{window}.at(ends).begins_ms == ends);
  }
  CHECK(Calendar{Window::kMonth}.at(ms(2027, 12, 31)).ends_ms == ms(2028, 1, 1));
  CHECK(Calendar{Window::kWeek}.at(ms(2028, 3, 5)).begins_ms == ms(2028, 2, 28));  // a Sunday
}

TEST_CASE("a window starts on its day, or on the last day of a shorter month") {
  const auto dates = [](Window window, std::uint8_t starts_on, std::int64_t now) {
    const WindowSpan span = Calendar{.window = window, .starts_on = starts_on}.at(now);
    return std::tuple(span.begins_ms, span.ends_ms);
  };
  using std::tuple;
  CHECK(dates(Window::kMonth, 15, ms(2028, 1, 14)) == tuple(ms(2027, 12, 15), ms(2028, 1, 15)));
  CHECK(dates(Window::kMonth, 31, ms(2028, 2, 28)) == tuple(ms(2028, 1, 31), ms(2028, 2, 29)));
  CHECK(dates(Window::kMonth, 31, ms(2028, 3, 30)) == tuple(ms(2028, 2, 29), ms(2028, 3, 31)));
  CHECK(dates(Window::kMonth, 29, ms(2027, 2, 28)) == tuple(ms(2027, 2, 28), ms(2027, 3, 29)));
  CHECK(dates(Window::kWeek, 7, ms(2028, 3, 4)) == tuple(ms(2028, 2, 27), ms(2028, 3, 5)));
}

TEST_CASE("a start day must fit its window, and a zone needs a window") {
  CHECK(validate(WindowStart{.zone = "Mars/Olympus", .day = 31}, Window::kMonth));
  CHECK_FALSE(validate(WindowStart{.zone = {}, .day = 8}, Window::kWeek));
  CHECK_FALSE(validate(WindowStart{.zone = {}, .day = 0}, Window::kMonth));
  CHECK_FALSE(validate(WindowStart{.zone = {}, .day = 2}, Window::kDay));
  CHECK_FALSE(validate(WindowStart{.zone = "Europe/Berlin"}, Window::kNone));
  CHECK_FALSE(validate(WindowStart{.zone = "a\nb"}, Window::kDay));
}

TEST_CASE("a limit with windows has an owner that mints nothing in between") {
  LimitSpec spec;
  spec.name = "quota";
  spec.window = Window::kDay;
  spec.set_quota(base::Tokens::whole(1'000'000));
  CHECK(validate(spec));
  CHECK(is_owned(kind_of(spec)));
  CHECK(kind_of(spec) == LimitKind::kPrepaid);
  CHECK(spec.steady_rate() == base::Rate{});
  spec.rate = base::Rate::per_second(1'000'000);
  CHECK_FALSE(validate(spec));
}

}  // namespace brigade::bucket::window_test
