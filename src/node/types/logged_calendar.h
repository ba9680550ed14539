// What a shard's log knows of the windows of one calendar of a quota (protocol 6.13, 6.21).
#pragma once

#include <cstdint>

#include "base/boxed.h"
#include "bucket/counter.h"
#include "node/types/usage.h"

namespace brigade::node {

// Where a calendar stood before it skipped a window. The clock may have been wrong, so the calendar
// can return there for a while.
struct BeforeSkip {
  static constexpr base::Duration kKeptFor = base::seconds(3600);

  bucket::CounterAge age = {};
  CountedWindow present = {};
  CountedWindow previous = {};
  ShardTime skipped_at{0};
  friend bool operator==(const BeforeSkip&, const BeforeSkip&) = default;
};

struct LoggedCalendar {
  bucket::KeyStart of_keys = {};   // what its keys have; nothing in the limit's own calendar
  bucket::WindowStart start = {};  // that, laid over the limit's
  bucket::CounterAge age = {};
  CountedWindow present = {};
  CountedWindow previous = {};
  bool previous_open = false;   // unlogged spends may be of the previous window
  ShardTime since{0};           // when the present window was logged
  std::int64_t changed_ms = 0;  // a wall time in its first window, until that is logged; or 0
  base::Boxed<BeforeSkip> before_skip = {};
  friend bool operator==(const LoggedCalendar&, const LoggedCalendar&) = default;

  // The number of the window before this one. Numbers are dates, so they need no zone.
  [[nodiscard]] std::int64_t before(bucket::Window window, std::int64_t number) const;
  [[nodiscard]] bool skips_to(bucket::Window window, std::int64_t number) const {
    return present.number != 0 && before(window, number) > present.number;
  }
  // Returns by how much the period has risen. The first window only says which one it is.
  int begin(bucket::Window window, std::int64_t number, ShardTime now);
  // Returns to the window before the skip, with what crashes have cost since. Requires:
  // before_skip.
  void undo_skip(ShardTime now);
  void withhold(int parts);
  // A leader is lost with an open allowance. Listings state `omitted` more parts as their error.
  void lose_spends(int omitted);
  // Takes on what another shard's copy knows. Returns how many windows that is behind, up to 2.
  std::uint32_t merge(bucket::Window window, const LoggedCalendar& other);
};

// The counter from before a skip, with all that its key has used in a window after it.
[[nodiscard]] bucket::Counter with_later_use(bucket::Counter kept, const bucket::Counter& later);

// The same counter in the present window of another calendar, which has the place `id`. Nothing is
// refilled, and use keeps its dates.
[[nodiscard]] bucket::Counter moved(const bucket::Counter& counter, const LoggedCalendar& from,
                                    const LoggedCalendar& to, std::uint16_t id);
[[nodiscard]] bucket::CounterMark moved(bucket::CounterMark mark, const LoggedCalendar& from,
                                        const LoggedCalendar& to, std::uint16_t id);

}  // namespace brigade::node
