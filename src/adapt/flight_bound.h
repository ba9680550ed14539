// Bounds the requests in flight at one server by their reported latencies (protocol 10.4). There is
// no bound until most requests are slower than usual. Then it is the server's throughput times the
// allowed latency, which by Little's law keeps the workers busy and the queue short.
//
// All times but the arguments are in seconds. Allocates nothing.
#pragma once

#include <cstdint>
#include <optional>

#include "adapt/ceiling_status.h"
#include "adapt/open_requests.h"
#include "base/time.h"

namespace brigade::adapt {

class FlightBound {
 public:
  // `adapt.latency`: acceptable whatever the usual latency is.
  void accept_latency(base::Duration latency);

  // `part`: how much of the bound the request's class may fill.
  [[nodiscard]] bool has_room(double part, base::TimePoint now) const;
  void refuse() { since_refusal_ = 0; }
  // A request has passed. It may still be refused by the limit, and is then withdrawn.
  void enter(base::TimePoint now) { open_.add(now); }
  void withdraw() { open_.withdraw_newest(); }
  // The limit has admitted it, so a report is due.
  void expect_report() { ++unanswered_; }
  // Nobody has asked for a while, so a trouble may have ended unseen.
  void forget_trouble();

  void served(base::Duration latency);
  void failed(base::Duration latency);
  // Its client gave up, which says something only if it was late.
  void left(base::Duration latency);
  // It has ended, and says nothing about the server.
  void ignored();

  // Takes in what has happened in the `seconds` since the last call. `is_full`: the server's CPU or
  // network is.
  void advance(double seconds, bool is_full, base::TimePoint now);

  // Most requests are reported.
  [[nodiscard]] bool informed() const;
  // It has refused a request lately.
  [[nodiscard]] bool throttles() const;
  // What a shorter queue has not cured yet: kLatency, kOverload or kSilence.
  [[nodiscard]] std::optional<Reason> trouble() const;
  [[nodiscard]] double throughput() const { return throughput_; }
  [[nodiscard]] double allowed_latency() const;
  void describe(CeilingStatus& status) const;

 private:
  static constexpr double kLongAgo = 1e9;

  // The outcomes since the last advance().
  struct Batch {
    double timed = 0;  // served or failed
    double ignored = 0;
    double failed = 0;
    double late = 0;
    double latency = 0;   // sum
    double timeouts = 0;  // failed, and late
    double timeout_latency = 0;
  };
  // Halves the requests in flight until the latency stops falling. What remains is no queue.
  struct Probe {
    double before = 0;    // the latency at twice the present bound
    double restored = 0;  // the bound when it began
    double age = 0;       // of this step
    double count = 0;
    double latency = 0;  // sum
  };

  void add(base::Duration latency);
  [[nodiscard]] bool is_late(base::Duration latency) const;
  void forget_latency();
  void follow_reports(const Batch& batch, double seconds);
  void follow_latency(const Batch& batch);
  void follow_throughput(const Batch& batch, double seconds);
  void move_bound(double seconds);
  void run_probe(const Batch& batch, double seconds);
  // How long clients keep an outcome before they report it, at most.
  [[nodiscard]] double report_delay() const;
  [[nodiscard]] bool is_slow() const;
  // The bound keeps a queue that makes few requests late: under a timeout, or after the start.
  [[nodiscard]] bool is_bound_tight() const;
  // Timeouts, or a full resource, say that slow requests have stood in a queue.
  [[nodiscard]] bool is_queue_likely() const;
  // The allowed latency, if the server itself is as fast as usual.
  [[nodiscard]] double tolerated() const;

  OpenRequests open_;
  Batch batch_;
  base::TimePoint reported_at_{};
  double bound_ = 0;   // 0: none
  double slack_ = 1;   // a factor on it, which grows while it refuses requests without a queue
  double margin_ = 1;  // requests added to it; falls while they would wait beyond a timeout
  std::optional<Probe> probe_;
  bool has_probed_ = false;  // since there is a bound
  double acceptable_ = 0;

  // Moving averages.
  double throughput_ = 0;  // of requests that did not fail
  double latency_ = 0;
  double recent_ = 0;  // the latency over a few seconds
  double late_ = 0;    // this and the next two: parts of the outcomes
  double failing_ = 0;
  double timing_out_ = 0;
  double usual_ = 0;  // latency; 0: not known
  double usually_late_ = 0;
  double usual_weight_ = 0;
  double usual_silence_ = 0;  // before a report
  double unqueued_ = 0;       // the latency that the last probe found
  double timeout_ = 0;        // after which clients give up; 0: not known

  double expected_ = 0;  // reports, and how many came; both fade
  double received_ = 0;
  double unanswered_ = 0;  // admissions since the last report

  // Timers.
  double measured_for_ = 0;
  double since_report_ = kLongAgo;
  double since_refusal_ = kLongAgo;
  double since_timeouts_ = kLongAgo;
  double since_full_ = kLongAgo;
  double silent_for_ = 0;
  double too_slow_for_ = 0;  // above the allowed latency
  double troubled_for_ = 0;  // above the tolerated one, or failing
  double unprobed_for_ = 0;  // while it throttled
};

}  // namespace brigade::adapt
