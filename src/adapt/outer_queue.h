// The queue before the middleware, such as a listen queue or a blocked event loop (protocol 10.4).
// Each request tells how long it has waited there. Times are in seconds. Allocates nothing.
#pragma once

#include <array>
#include <limits>
#include <optional>

#include "adapt/visit.h"

namespace brigade::adapt {

class OuterQueue {
 public:
  // Takes in a request's wait, and returns whether it may pass. `allowed`: the wait of the highest
  // class. `was_idle`: the server had no request just before.
  bool admits(const Visit& visit, double allowed, bool was_idle, double now);
  void refuse(double now) { refused_at_ = now; }
  // A request took so long behind the middleware.
  void served(double latency, double now);

  // It has refused a request lately.
  [[nodiscard]] bool throttles(double now) const;
  [[nodiscard]] double wait() const { return longest_; }
  [[nodiscard]] double work() const { return work_; }
  // `acceptable`: a latency that is no trouble.
  [[nodiscard]] double allowed_wait(double acceptable) const;

 private:
  static constexpr double kNone = -std::numeric_limits<double>::infinity();
  // A balancer's clock.
  struct Clock {
    double offset = kNone;  // the age of its stamp on a request that did not wait
    double found_at = 0;
    double seen_at = kNone;  // such a request
  };

  bool judge(const Visit& visit, double allowed, bool was_idle, double now);
  // Nullopt: the wait would be above `possible`, so the stamp is of a new clock, or of a retry.
  std::optional<double> wait_by_stamp(double age, double possible, double now);

  std::array<Clock, 8> clocks_{};
  double asked_at_ = kNone;
  double empty_at_ = kNone;
  double passed_at_ = kNone;
  double refused_at_ = kNone;
  std::optional<double> stands_since_;
  double first_wait_ = 0;  // at that time
  double longest_ = 0;     // of the recent waits
  // Latencies while no queue stands: a running median, and a mean in which each counts by its
  // length.
  double work_ = 0;
  double long_work_ = 0;
};

}  // namespace brigade::adapt
