// What a shard's log knows of the windows of one calendar of a quota (protocol 6.13, 6.21).
#pragma once

#include <cstdint>

#include "bucket/counter.h"
#include "node/types/usage.h"

namespace brigade::node {

struct LoggedCalendar {
  bucket::KeyStart of_keys = {};   // what its keys have; nothing in the limit's own calendar
  bucket::WindowStart start = {};  // that, laid over the limit's
  bucket::CounterAge age = {};
  CountedWindow present = {};
  CountedWindow previous = {};
  bool previous_open = false;   // unlogged spends may be of the previous window
  ShardTime since{0};           // when the present window was logged
  std::int64_t changed_ms = 0;  // a wall time in its first window, until that is logged; or 0
  friend bool operator==(const LoggedCalendar&, const LoggedCalendar&) = default;

  // The number of the window before this one. Numbers are dates, so they need no zone.
  [[nodiscard]] std::int64_t before(bucket::Window window, std::int64_t number) const;
  // Returns by how much the period has risen. The first window only says which one it is.
  int begin(bucket::Window window, std::int64_t number, ShardTime now);
  void withhold(int parts);
  // A leader is lost with an open allowance. Listings state `omitted` more parts as their error.
  void lose_spends(int omitted);
  // Takes on what another shard's copy knows. Returns how many windows that is behind, up to 2.
  std::uint32_t merge(bucket::Window window, const LoggedCalendar& other);
};

// The same counter in the present window of another calendar, which has the place `id`. Nothing is
// refilled, and use keeps its dates.
[[nodiscard]] bucket::Counter moved(const bucket::Counter& counter, const LoggedCalendar& from,
                                    const LoggedCalendar& to, std::uint16_t id);
[[nodiscard]] bucket::CounterMark moved(bucket::CounterMark mark, const LoggedCalendar& from,
                                        const LoggedCalendar& to, std::uint16_t id);

}  // namespace brigade::node
