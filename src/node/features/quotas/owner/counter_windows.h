// Keeps the tables of counters in step with their leader's calendar (protocol 6.13).
//
// The leader asks is_logged() before every decision about a quota, so it never decides by a window
// that has ended. A scan finds the windows of limits that nobody asks for, and the tables of
// deleted limits that can go.
//
// Threads: single-threaded (owner: QuotaOwner).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/features/quotas/store/counter_tables.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

class CounterWindows {
 public:
  using Head = CounterTableRecord;

  CounterWindows(const CounterTables& tables, Bug bug) : tables_(tables), bug_(bug) {}

  // Call in every turn. `keeps_skips`: the cluster has kKeptSkipsVersion.
  void follow(const WallClock& clock, bool keeps_skips, ShardTime stamp, Instant now);
  // Call when tables have changed. They are scanned within a second.
  void changed() { stale_ = true; }

  // Call when the limit has changed: a new calendar needs its first window.
  void look_at(const std::string& limit);

  // False: the request must wait for the log. `logged` caches the span of the calendar's window.
  [[nodiscard]] bool is_logged(const Head& head, const LoggedCalendar& calendar,
                               bucket::WindowSpan& logged, Instant now);
  // Whether some window has begun and is not logged. It is then due.
  [[nodiscard]] bool awaits_any(const CounterTables::Table& table, Instant now);

  // Until so many windows have begun, which is 1 or 2.
  [[nodiscard]] base::Duration wait_for(const Head& head, const LoggedCalendar& calendar,
                                        int windows, Instant now) const;
  // 0: it is not known yet.
  [[nodiscard]] std::int64_t wall_ms(Instant now) const {
    return clock_.known() ? std::max<std::int64_t>(0, clock_.ms_at(now)) : 0;
  }
  // Until the end of a window that is logged.
  [[nodiscard]] base::Duration left_of(const bucket::WindowSpan& logged, Instant now) const {
    return base::milliseconds(std::max<std::int64_t>(1, logged.ends_ms - clock_.ms_at(now)));
  }

  [[nodiscard]] bool has_due() const { return !due_.empty(); }
  // Takes the next table that needs an entry. Requires: has_due().
  [[nodiscard]] std::string take_due() { return std::move(due_.extract(due_.begin()).value()); }
  void put_due(std::string limit) { due_.insert(std::move(limit)); }
  // The window that has begun and is not logged; 0: none.
  [[nodiscard]] std::int64_t unlogged(const Head& head, const LoggedCalendar& calendar,
                                      Instant now) const;
  // All such windows of the table, and the skips to undo or to confirm.
  [[nodiscard]] std::vector<BegunWindow> unlogged(const CounterTables::Table& table,
                                                  Instant now) const;
  // Whether the table holds nothing that could matter if its limit were declared again.
  [[nodiscard]] static bool is_spent(const CounterTables::Table& table);

 private:
  // Whether the clock is back in the windows that the calendar has skipped from or over.
  [[nodiscard]] static bool has_returned(const Head& head, const LoggedCalendar& calendar,
                                         std::int64_t wall_ms);
  void scan(Instant now);
  void plan_scan(const CounterTables::Table& table, std::int64_t wall_ms);

  const CounterTables& tables_;
  Bug bug_;
  WallClock clock_;
  bool keeps_skips_ = false;
  ShardTime stamp_{0};
  std::set<std::string, std::less<>> due_;
  bool stale_ = true;
  base::TimePoint next_scan_{};
  std::int64_t next_window_ms_ = INT64_MAX;  // of the scanned tables
};

}  // namespace brigade::node
