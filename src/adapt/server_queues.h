// All queues in which the requests of one limit may stand at one server (protocol 10.4): the one
// before the middleware, one behind it for each route, and one that routes share.
//
// Times are in seconds. It allocates only for a new route.
#pragma once

#include <cstdint>
#include <map>

#include "adapt/ceiling_status.h"
#include "adapt/inner_queue.h"
#include "adapt/outer_queue.h"
#include "adapt/visit.h"

namespace brigade::adapt {

class ServerQueues {
 public:
  void accept_latency(double latency) { acceptable_ = latency; }

  // Call it once for each request, right before refuse().
  [[nodiscard]] bool has_room(const Visit& visit, double now);
  void refuse(const Visit& visit, double now);
  void enter(std::uint32_t route, double now);
  void report(const VisitEnd& end, double now);
  void advance(double now);

  // A queue has refused a request lately.
  [[nodiscard]] bool throttles(double now) const;
  // Reports arrive, so a queue would be seen.
  [[nodiscard]] bool informed() const { return informed_; }
  void describe(CeilingStatus& status, double now) const;

 private:
  struct Route {
    InnerQueue queue;
    double used_at = 0;
  };

  // Routes that the table has no room for count as requests without a route.
  [[nodiscard]] InnerQueue& queue_of(std::uint32_t route);
  // Null: none is full.
  [[nodiscard]] InnerQueue* full_queue(const Visit& visit, double now);

  OuterQueue outer_;
  std::map<std::uint32_t, Route> routes_;
  InnerQueue shared_;
  double acceptable_ = 0;
  bool waited_too_long_ = false;  // the last request
  double active_at_ = 0;          // the last request or report
  std::uint32_t unreported_ = 0;  // admissions since the last report
  double silent_since_ = 0;       // the first of them
  double lower_at_ = -1e9;        // the last request of a lower class
  bool informed_ = false;
};

}  // namespace brigade::adapt
