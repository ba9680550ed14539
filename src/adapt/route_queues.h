// The queues behind the middleware of a server, or of one of its processes (protocol 10.4): one for
// each route, and one that routes share.
//
// Times are in seconds. It allocates only for a new route.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "adapt/inner_queue.h"
#include "adapt/slow_visitors.h"
#include "adapt/visit.h"

namespace brigade::adapt {

class RouteQueues {
 public:
  explicit RouteQueues(std::size_t routes_max) : routes_max_(routes_max) {}

  // Null: none is full.
  [[nodiscard]] InnerQueue* full_queue(std::uint32_t route, double part, double now);
  // The only visitors whose requests wait on this route. Null: all may wait.
  [[nodiscard]] const SlowVisitors* slow_visitors(std::uint32_t route, double now);
  void enter(std::uint32_t route, double now);
  void report(std::uint32_t route, const VisitEnd& end, double now);
  void advance(Surroundings around, double now);

  // A queue that has refused a request lately, or else that of the busiest route. Null: none.
  [[nodiscard]] const InnerQueue* busiest(double now) const;
  [[nodiscard]] bool has_requests() const { return shared_.in_flight() > 0; }
  [[nodiscard]] std::uint32_t in_flight() const;
  [[nodiscard]] double used_at() const { return used_at_; }

 private:
  struct Route {
    InnerQueue queue;
    SlowVisitors visitors;
    double used_at = 0;
  };

  // Routes that the table has no room for count as requests without a route.
  [[nodiscard]] Route& entry_of(std::uint32_t route);
  // The requests of this route do not wait in the shared queue.
  [[nodiscard]] bool is_apart(const InnerQueue& queue) const;

  std::size_t routes_max_;
  std::map<std::uint32_t, Route> routes_;
  InnerQueue shared_;
  SlowVisitors shared_visitors_;
  std::uint32_t apart_ = 0;  // requests in flight of routes that are apart from it
  double used_at_ = 0;
  double due_at_ = 0;  // the next advance()
};

}  // namespace brigade::adapt
