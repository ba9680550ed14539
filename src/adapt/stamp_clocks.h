// Reads waits from the stamps of balancers, whose clocks may differ from the server's and from each
// other (protocol 10.4). Times are in seconds. Allocates nothing.
#pragma once

#include <array>
#include <limits>
#include <optional>

namespace brigade::adapt {

class StampClocks {
 public:
  static constexpr double kNoWait = 0.03;

  // Nullopt: the stamp's `age` tells nothing, as when the wait would be above `possible`. It is
  // then that of a retry, of a forgery or of a new clock. `queues`: other requests wait.
  std::optional<double> wait_of(double age, double possible, bool queues, double now);
  // Leaves one clock, by which a stamp of that age did not wait.
  void restart(double age, double now) {
    clocks_ = {{{.offset = age, .found_at = now, .seen_at = now}}};
  }

 private:
  static constexpr double kNone = -std::numeric_limits<double>::infinity();
  struct Clock {
    double offset = kNone;  // the age of its stamp on a request that did not wait
    double found_at = 0;
    double seen_at = kNone;  // such a request

    [[nodiscard]] bool is_known(double now) const;
  };

  // The clock that gives the shortest wait, so that a false stamp makes no other look older.
  Clock* nearest_below(double age);

  std::array<Clock, 8> clocks_{};
};

}  // namespace brigade::adapt
