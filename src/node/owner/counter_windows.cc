#include "node/owner/counter_windows.h"

#include <algorithm>

#include "base/coverage.h"
#include "node/owner/calendar_windows.h"

namespace brigade::node {

void CounterWindows::follow(const WallClock& clock, Instant now) {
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
    const bucket::WindowSpan present = table.head.calendar().at(clock_.ms_at(now));
    next_window_ms_ = std::min(next_window_ms_, present.ends_ms);
    if (unlogged(table.head, now) != 0 || is_spent(table)) {
      due_.insert(limit);
    }
  }
}

bool CounterWindows::is_spent(const CounterTables::Table& table) {
  const Head& head = table.head;
  return !head.counting && table.keys.empty() && !table.is_converting() && head.age.lost == 0 &&
         !head.allowance_open;
}

void CounterWindows::look_at(const std::string& limit) {
  if (const auto* const table = tables_.find(limit); table != nullptr && clock_.known()) {
    due_.insert(limit);
    next_window_ms_ = std::min(next_window_ms_, table->head.calendar().at(clock_.read_ms).ends_ms);
  }
}

std::int64_t CounterWindows::unlogged(const Head& head, Instant now) const {
  if (!clock_.known()) {
    return 0;
  }
  const std::int64_t wall_ms = clock_.ms_at(now);
  const bucket::WindowSpan shown =
      head.calendar().at(head.present.number == 0 ? std::min(changed_at_ms_, wall_ms) : wall_ms);
  const std::int64_t window = bug_ == Bug::kWindowByTime ? shown.begins_ms : shown.number;
  const bool again = bug_ == Bug::kWindowAgain && window != head.present.number;
  return window > head.present.number || again ? window : 0;
}

bool CounterWindows::is_logged(const Head& head, bucket::WindowSpan& logged, Instant now) {
  if (!clock_.known()) {
    return false;
  }
  if (logged.number != head.present.number) {
    logged = head.present.number == 0 ? bucket::WindowSpan()
                                      : head.calendar().numbered(head.present.number);
  }
  const std::int64_t wall_ms = clock_.ms_at(now);
  if (bug_ == Bug::kWindowByTime && unlogged(head, now) == 0) {
    return true;
  }
  if (bug_ != Bug::kWindowByTime && wall_ms + CalendarWindows::kDoubtMs < logged.ends_ms &&
      (wall_ms >= logged.begins_ms || bug_ != Bug::kWindowAgain)) {
    return true;
  }
  if (unlogged(head, now) != 0) {
    COVERED("a request waits until its quota's window is logged");
    due_.insert(head.limit);
  }
  return bug_ == Bug::kWindowUnlogged;
}

base::Duration CounterWindows::wait_for(const Head& head, int windows, Instant now) const {
  const std::int64_t wall_ms = clock_.ms_at(now);
  // The logged window is a later one than the clock's if another leader's clock was ahead.
  const bucket::Calendar calendar = head.calendar();
  std::int64_t begins_ms =
      head.present.number == 0 ? wall_ms : calendar.numbered(head.present.number).begins_ms;
  for (; windows > 0; --windows) {
    begins_ms = calendar.at(begins_ms).ends_ms;
  }
  return base::milliseconds(std::max<std::int64_t>(1, begins_ms - wall_ms));
}

}  // namespace brigade::node
