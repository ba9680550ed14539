// How many requests a node may have under way at leaders and other nodes (protocol O1).
//
// The room shrinks while answers take longer than kTarget on average, and grows while it is half
// full and they do not. A request holds room for four intervals at most, whatever it waits for.
//
// Threads: single-threaded (owner: Outbox).
#pragma once

#include <array>
#include <cstdint>

#include "base/time.h"

namespace brigade::node {

class Backpressure {
 public:
  static constexpr base::Duration kTarget = base::milliseconds(20);
  static constexpr base::Duration kInterval = base::milliseconds(25);
  static constexpr std::int64_t kLeast = 64;
  static constexpr std::int64_t kUsual = 256;
  static constexpr std::int64_t kMost = 4096;

  // A request that may queue at its leader enters as if it were this old. It then holds room only
  // until the interval ends, since no reply tells when the leader has queued it.
  static constexpr base::Duration kAgeOfWaiters = 3 * kInterval;

  // A request is sent to a leader or to another node. Requires: age is 0 or kAgeOfWaiters.
  void enter(base::TimePoint now, base::Duration age = {});
  // The request that entered at `since`, less its age, needs its room no more. Call at most once
  // for each.
  void leave(base::TimePoint since, base::TimePoint now);
  // An answer took so long, apart from the distance between regions. `logged`: it needed a commit.
  void note_delay(base::Duration took, bool logged);
  // What a sync takes at most voters, and a round trip to them. Such delays are no sign of
  // overload.
  void set_base(base::Duration sync, base::Duration round_trip);

  // The part of the room that is taken. It may be above 1.
  [[nodiscard]] double fill(base::TimePoint now);
  [[nodiscard]] std::int64_t size() const { return size_; }

 private:
  struct Answers {
    std::int64_t count = 0;
    base::Duration delays{0};
  };

  void advance(base::TimePoint now);
  void resize();
  [[nodiscard]] std::int64_t taken() const;

  std::int64_t size_ = kUsual;
  base::Duration base_{0};
  std::int64_t interval_ = 0;              // its number
  std::array<std::int64_t, 4> entered_{};  // and not left, by age in intervals
  // Of this interval:
  bool was_busy_ = false;  // half of it was taken
  Answers logged_;
  Answers others_;
};

}  // namespace brigade::node
