// The queue before the middleware, such as a listen queue or a blocked event loop (protocol 10.4).
// Each request tells how long it has waited there. Times are in seconds. Allocates nothing.
#pragma once

#include <limits>
#include <optional>

#include "adapt/stamp_clocks.h"
#include "adapt/visit.h"

namespace brigade::adapt {

class OuterQueue {
 public:
  struct Server {
    double allowed = 0;         // the wait of the highest class
    double quiet = 0;           // since its last request or report
    bool has_requests = false;  // in flight
  };

  // Takes in a request's wait, and returns whether it may pass.
  bool admits(const Visit& visit, const Server& server, double now);
  void refuse(double now);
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

  // Nullopt: it is not known.
  std::optional<double> wait_of(const Visit& visit, const Server& server, double now);

  StampClocks clocks_;
  // While the stamps are taken at face value: until when, and their least age so far.
  double trusted_until_ = kNone;
  double least_age_ = 0;
  double first_asked_at_ = kNone;
  double asked_at_ = kNone;
  double empty_at_ = kNone;
  std::optional<double> refused_since_;  // all requests
  double refused_wait_ = 0;              // of the first of them
  double refused_at_ = kNone;
  std::optional<double> stands_since_;
  double first_wait_ = 0;   // at that time
  double longest_ = 0;      // of the recent waits
  double short_waits_ = 0;  // their part of the last few
  double waiting_ = 0;      // the part of the recent requests
  // Latencies while no queue stands: a running median, and a mean in which each counts by its
  // length.
  double work_ = 0;
  double long_work_ = 0;
};

}  // namespace brigade::adapt
