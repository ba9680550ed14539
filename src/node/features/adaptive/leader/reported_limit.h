// Moves one limit by what the nodes report: a rate by outcomes and by its watched service, or the
// cap on slots by their watched service (protocol 10.2). Of two signals, the lower limit wins. With
// none, a rate stays where it is.
#pragma once

#include <optional>

#include "adapt/rate_controller.h"
#include "adapt/watch_rule.h"
#include "node/features/adaptive/leader/report_cycles.h"
#include "node/features/adaptive/leader/service_watchers.h"

namespace brigade::node {

class ReportedLimit {
 public:
  // Requires for both: is_reported(spec).
  ReportedLimit(const bucket::LimitSpec& spec, std::uint64_t term, base::TimePoint now);
  // `pin`: an operator's rate. Call before each report.
  void configure(const bucket::LimitSpec& spec, std::optional<double> pin, base::TimePoint now);

  // Returns whether the limit has moved.
  bool add(base::NodeId from, const AdaptReport& report, base::TimePoint now);

  // Without the limit's name and the round.
  [[nodiscard]] AdaptNotice notice_for(base::NodeId node, base::TimePoint now) const;
  [[nodiscard]] std::vector<base::NodeId> busy_nodes() const { return cycles_.busy_nodes(); }
  [[nodiscard]] const adapt::Settings& settings() const { return settings_; }
  // The limit in slots or in tokens per second.
  [[nodiscard]] adapt::Status status(base::TimePoint now) const;
  [[nodiscard]] double present() const { return present_; }
  // Whether it was cut down to its floor. Starting there does not count.
  [[nodiscard]] bool at_floor() const;
  [[nodiscard]] const ServiceWatchers& watchers() const { return watchers_; }

 private:
  // What went through the limit since the watch rule's last sample.
  struct Window {
    base::Duration span{0};
    double cost = 0;
    adapt::Traffic traffic;
  };

  void recall(const AdaptMemory& memory, base::TimePoint now);
  void continue_from(const RateProgress& progress, base::TimePoint now);
  void observe(const ReportCycles::Cycle& cycle, base::TimePoint now);
  void follow_costs(const ReportCycles::Cycle& cycle);
  void observe_service(base::TimePoint now);
  void choose(base::TimePoint now);
  void restart_watch_rule();
  void pin_controller();
  [[nodiscard]] adapt::Settings in_requests() const;
  // In tokens per second.
  [[nodiscard]] double rate_by_outcomes() const;
  [[nodiscard]] bool outcomes_count(base::TimePoint now) const;

  adapt::Settings settings_;
  std::uint64_t term_;
  base::TimePoint since_;
  AdaptMemory recalled_;

  double present_;
  adapt::Reason reason_ = adapt::Reason::kStart;
  base::TimePoint moved_at_;
  std::optional<double> pin_;

  ReportCycles cycles_;
  // The controller counts requests, and the limit counts tokens.
  double mean_cost_ = 1;
  double recent_cost_ = 0;  // decaying sums
  double recent_requests_ = 0;
  adapt::RateController controller_;
  // The hardest brake that a node has told of since the last cycle.
  struct Alarm {
    double part = 1;
    adapt::Reason reason = adapt::Reason::kLatency;
  } alarm_;

  ServiceWatchers watchers_;
  adapt::WatchRule watch_rule_;
  Window window_;
  std::optional<base::TimePoint> sampled_at_;  // when the rule last had a sample
};

}  // namespace brigade::node
