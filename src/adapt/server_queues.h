// All queues in which the requests of one limit may stand at one server (protocol 10.4): the one
// before the middleware, and those behind it. These are sought in the whole server and in each of
// its processes, since a pool may belong to either.
//
// Times are in seconds. It allocates only for a new route or process.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "adapt/ceiling_status.h"
#include "adapt/outer_queue.h"
#include "adapt/route_queues.h"
#include "adapt/visit.h"

namespace brigade::adapt {

class ServerQueues {
 public:
  void accept_latency(double latency) { acceptable_ = latency; }
  // A gate owns the queue behind the middleware, so only the one before it refuses.
  void set_gated(bool is_gated) { is_gated_ = is_gated; }

  // Call it once for each request, right before refuse().
  [[nodiscard]] bool has_room(const Visit& visit, double now);
  Shed refuse(const Visit& visit, double now);
  void enter(std::uint32_t route, double now);
  void report(const VisitEnd& end, double now);
  void advance(double now, bool is_cpu_full = false);

  // A queue has refused a request lately.
  [[nodiscard]] bool throttles(double now) const;
  // Reports arrive, so a queue would be seen.
  [[nodiscard]] bool informed() const { return informed_; }
  void describe(CeilingStatus& status, double now) const;

 private:
  static constexpr std::size_t kRoutesMax = 128;

  // Null: the route names no process, or the table had no room for it.
  [[nodiscard]] RouteQueues* process_of(std::uint32_t route);
  [[nodiscard]] const InnerQueue* busiest(double now) const;
  // Null: none is full.
  [[nodiscard]] InnerQueue* full_queue(const Visit& visit, double now);

  OuterQueue outer_;
  RouteQueues whole_{kRoutesMax};
  std::map<std::uint32_t, RouteQueues> processes_;
  double acceptable_ = 0;
  std::optional<double> began_;   // the first admission
  bool waited_too_long_ = false;  // the last request
  double active_at_ = 0;          // the last request or report
  std::uint32_t unreported_ = 0;  // admissions since the last report
  double silent_since_ = 0;       // the first of them
  double lower_at_ = -1e9;        // the last request of a lower class
  bool informed_ = false;
  bool is_gated_ = false;
};

}  // namespace brigade::adapt
