#include "node/features/quotas/owner/counter_windows.h"

#include <algorithm>

#include "base/coverage.h"

namespace brigade::node {
namespace {

// The clocks of two leaders differ by far less, so no election undoes a skip.
constexpr std::int64_t kReturnsByMs = 60'000;

}  // namespace

void CounterWindows::follow(const WallClock& clock, bool keeps_skips, ShardTime stamp,
                            Instant now) {
  keeps_skips_ = keeps_skips && bug_ != Bug::kSkipErases;
  stamp_ = stamp;
  clock_ = clock.known() ? clock : clock_;
  if (clock_.known() && bug_ != Bug::kWindowUnlogged &&
      (clock_.ms_at(now) >= next_window_ms_ || (stale_ && now.slow >= next_scan_))) {
    scan(now);
  }
}

void CounterWindows::scan(Instant now) {
  stale_ = false;
  next_scan_ = now.slow + base::seconds(1);
  next_window_ms_ = INT64_MAX;
  for (const auto& [limit, table] : tables_.all()) {
    plan_scan(table, clock_.ms_at(now));
    if (!unlogged(table, now).empty() || is_spent(table)) {
      due_.insert(limit);
    }
  }
}

void CounterWindows::plan_scan(const CounterTables::Table& table, std::int64_t wall_ms) {
  const Head& head = table.head;
  for (std::uint16_t id = 0; id < head.calendars(); ++id) {
    next_window_ms_ = std::min(next_window_ms_, head.calendar(head.logged(id)).at(wall_ms).ends_ms);
    stale_ = stale_ || head.logged(id).before_skip;  // the clock may return at any time
  }
}

bool CounterWindows::has_returned(const Head& head, const LoggedCalendar& calendar,
                                  std::int64_t wall_ms) {
  if (!calendar.before_skip) {
    return false;
  }
  const bucket::Calendar windows = head.calendar(calendar);
  return windows.at(wall_ms).number >= calendar.before_skip->present.number &&
         windows.at(wall_ms + kReturnsByMs).number < calendar.present.number;
}

bool CounterWindows::is_spent(const CounterTables::Table& table) {
  const Head& head = table.head;
  return !head.counting && table.keys.empty() && !table.is_converting() && head.own.age.lost == 0 &&
         !head.allowance_open;
}

void CounterWindows::look_at(const std::string& limit) {
  if (const auto* const table = tables_.find(limit); table != nullptr && clock_.known()) {
    due_.insert(limit);
    plan_scan(*table, clock_.read_ms);
  }
}

std::int64_t CounterWindows::unlogged(const Head& head, const LoggedCalendar& calendar,
                                      Instant now) const {
  if (!clock_.known()) {
    return 0;
  }
  const std::int64_t wall_ms = clock_.ms_at(now);
  // The first window of a new calendar is that of its change, so one that has begun since refills.
  const bool is_new = calendar.present.number == 0 && calendar.changed_ms != 0;
  const bucket::WindowSpan shown =
      head.calendar(calendar).at(is_new ? std::min(calendar.changed_ms, wall_ms) : wall_ms);
  const std::int64_t window = bug_ == Bug::kWindowByTime ? shown.begins_ms : shown.number;
  const bool again = bug_ == Bug::kWindowAgain && window != calendar.present.number;
  return window > calendar.present.number || again ? window : 0;
}

std::vector<BegunWindow> CounterWindows::unlogged(const CounterTables::Table& table,
                                                  Instant now) const {
  using Step = BegunWindow::Step;
  const Head& head = table.head;
  std::vector<BegunWindow> all;
  for (std::uint16_t id = 0; id < head.calendars(); ++id) {
    const LoggedCalendar& one = head.logged(id);
    if (one.before_skip && stamp_ >= one.before_skip->skipped_at + BeforeSkip::kKeptFor) {
      all.push_back({.calendar = id, .number = one.present.number, .step = Step::kConfirm});
    } else if (clock_.known() && has_returned(head, one, clock_.ms_at(now))) {
      all.push_back(
          {.calendar = id, .number = one.before_skip->present.number, .step = Step::kReturn});
    } else if (const std::int64_t number = table.is_in_use(id) ? unlogged(head, one, now) : 0) {
      const bool skips = keeps_skips_ && head.counting && one.skips_to(head.window, number);
      all.push_back({.calendar = id, .number = number, .step = skips ? Step::kSkip : Step::kBegin});
    }
  }
  return all;
}

bool CounterWindows::awaits_any(const CounterTables::Table& table, Instant now) {
  bucket::WindowSpan logged;
  return std::ranges::any_of(unlogged(table, now), [&](const BegunWindow& window) {
    logged = {};
    return !is_logged(table.head, table.head.logged(window.calendar), logged, now);
  });
}

bool CounterWindows::is_logged(const Head& head, const LoggedCalendar& calendar,
                               bucket::WindowSpan& logged, Instant now) {
  if (!clock_.known()) {
    return false;
  }
  if (logged.number != calendar.present.number) {
    logged = calendar.present.number == 0
                 ? bucket::WindowSpan()
                 : head.calendar(calendar).numbered(calendar.present.number);
  }
  const std::int64_t wall_ms = clock_.ms_at(now);
  if (wall_ms < logged.begins_ms && has_returned(head, calendar, wall_ms)) {
    due_.insert(head.limit);
    return false;
  }
  if (bug_ == Bug::kWindowByTime && unlogged(head, calendar, now) == 0) {
    return true;
  }
  if (bug_ != Bug::kWindowByTime && wall_ms + WallClock::kDoubtMs < logged.ends_ms &&
      (wall_ms >= logged.begins_ms || bug_ != Bug::kWindowAgain)) {
    return true;
  }
  if (unlogged(head, calendar, now) != 0) {
    COVERED("a request waits until its quota's window is logged");
    due_.insert(head.limit);
  }
  return bug_ == Bug::kWindowUnlogged;
}

base::Duration CounterWindows::wait_for(const Head& head, const LoggedCalendar& calendar,
                                        int windows, Instant now) const {
  const std::int64_t wall_ms = clock_.ms_at(now);
  // The logged window is a later one than the clock's if another leader's clock was ahead.
  const bucket::Calendar windows_of = head.calendar(calendar);
  std::int64_t begins_ms = calendar.present.number == 0
                               ? wall_ms
                               : windows_of.numbered(calendar.present.number).begins_ms;
  for (; windows > 0; --windows) {
    begins_ms = windows_of.at(begins_ms).ends_ms;
  }
  return base::milliseconds(std::max<std::int64_t>(1, begins_ms - wall_ms));
}

}  // namespace brigade::node
