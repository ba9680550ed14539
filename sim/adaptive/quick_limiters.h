// Brigade's controllers without a cluster around them, for `brigade-sim adaptive --quick`. No
// message is late and no leader changes, so the figures are close to those of a ClusterLimiter, not
// equal.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "adapt/brake.h"
#include "bucket/limit_spec.h"
#include "node/features/adaptive/decide/price.h"
#include "node/features/adaptive/leader/reported_limit.h"
#include "node/features/adaptive/owner/slot_controller.h"
#include "sim/adaptive/dice.h"
#include "sim/adaptive/yardsticks.h"

namespace brigade::sim::adaptive {

// Requires for both: the scenario outlives the limiter, and is not `per_key`.
class QuickSlots final : public Alone {
 public:
  explicit QuickSlots(const Scenario& scenario);

  void ask(const Server& server, Answer answer) override;
  [[nodiscard]] std::optional<adapt::Status> status() override { return slots_.status(time()); }

 private:
  // False if the slot has ended before.
  bool close(std::size_t number);

  bucket::LimitSpec spec_;
  node::SlotWatch watch_;
  node::SlotController slots_;
  std::vector<std::optional<base::TimePoint>> taken_;  // of each slot; empty once it has ended
  std::size_t expired_ = 0;                            // all before this one have ended
  std::uint32_t open_ = 0;
};

// The nodes share one bucket, and each has a pacer and a brake.
class QuickRate final : public Alone {
 public:
  QuickRate(const Scenario& scenario, std::uint64_t seed);

  void ask(const Server& server, Answer answer) override;
  [[nodiscard]] std::optional<adapt::Status> status() override { return limit_.status(time()); }

 private:
  struct Node {
    node::Pacer pacer;
    adapt::Brake brake;
    adapt::Tally tally;
  };

  [[nodiscard]] double rate_at(const Node& at) const;
  bool admits(Node& at);
  void ended(std::size_t number, bool ok, double latency);
  void send(std::size_t number, const node::AdaptReport& report);
  void pace(Node& at);
  void report(std::size_t number);

  bucket::LimitSpec spec_;
  Dice dice_;
  node::ReportedLimit limit_;
  std::vector<Node> nodes_;
  Pace bucket_;
  node::AdaptNotice notice_;
};

}  // namespace brigade::sim::adaptive
