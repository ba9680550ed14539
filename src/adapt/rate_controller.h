// Moves a rate so that it keeps as many requests in flight as a Controller would allow slots.
//
// The Controller finds that number, round by round. The rate follows it with every report: it is
// what the service finishes, plus what fills the free slots or minus what drains the surplus. So a
// queue lowers the rate before any latency shows it.
#pragma once

#include <optional>

#include "adapt/controller.h"
#include "adapt/in_flight.h"
#include "adapt/missing_reports.h"
#include "adapt/rate_state.h"
#include "adapt/tested_load.h"

namespace brigade::adapt {

// All limits here, also those in Settings and Learned, are requests per second.
class RateController {
 public:
  explicit RateController(const Settings& settings);
  // Starts from what a lost leader had learned. Values that make no sense are ignored.
  RateController(const Settings& settings, const Learned& learned);
  // Continues where another controller was. Requires: plausible(state).
  RateController(const Settings& settings, const RateState& state, base::TimePoint now);

  // What all nodes together counted during `span`. The spans are the controller's clock, because
  // reports do not arrive in step with what they describe.
  void report(base::TimePoint now, const Tally& tally, base::Duration span);

  // Keeps what it has learned.
  void configure(const Settings& settings);
  // Multiplies the rate, and a pin, without a reason of its own. Requires: by > 0.
  void rescale(const Settings& settings, double by);
  // As in Controller.
  void pin(std::optional<double> rate);

  // In floor..ceiling whatever the input was, unless it is pinned.
  [[nodiscard]] double limit() const;
  // Without `since_move`: the rate moves with nearly every report.
  [[nodiscard]] Status status(base::TimePoint now) const;
  // Its limit is the mean of the recent rates.
  [[nodiscard]] Learned learned() const;
  // Empty unless outcomes move the rate. Then a successor starts from learned().
  [[nodiscard]] std::optional<RateState> state(base::TimePoint now) const;
  // False if a value is negative, huge or NaN.
  [[nodiscard]] static bool plausible(const RateState& state);

 private:
  [[nodiscard]] Settings in_slots() const;
  void notice_stall(const Tally& tally, double due, double span);
  void follow_baseline(const Tally& tally);
  [[nodiscard]] double usable_slots() const;
  void choose();

  Settings settings_;
  double rate_;
  Reason reason_ = Reason::kStart;
  std::optional<double> pinned_;
  std::optional<base::TimePoint> outcome_at_;

  InFlight in_flight_;
  TestedLoad tested_;
  double unloaded_turn_ = kReportDelay;  // seconds for which a request counts if it does not queue
  Tally before_baseline_;
  base::TimePoint clock_;
  Controller slots_;  // its latencies include kReportDelay

  // Means over the time before a stall.
  double usual_rate_;
  double usual_use_;
  // Since the last outcome.
  double silent_for_ = 0;
  double unanswered_ = 0;
  // What `missing_` has not seen yet.
  struct Window {
    double due = 0;
    double reported = 0;
    double length = 0;
  } window_;
  MissingReports missing_;
};

}  // namespace brigade::adapt
