// Adds the reports of one limit up to cycles, each with one report of every busy node. Nodes report
// out of step and have different loads, so only a whole cycle shows the cluster's rates.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "node/types/adapt_messages.h"

namespace brigade::node {

class ReportCycles {
 public:
  struct Cycle {
    base::Duration span{0};
    adapt::Tally tally = {};
    double admitted_cost = 0;
    double slots = 0;
    // Before the cycle, no node was busy for this long.
    base::Duration idle_before{0};
  };

  // Returns the cycle that this report completes, or that it follows. Requires: report.span > 0.
  std::optional<Cycle> add(base::NodeId from, const AdaptReport& report, base::TimePoint now);

  // The nodes that report regularly now.
  [[nodiscard]] std::vector<base::NodeId> busy_nodes() const;
  // The node's part of the recent demand; never 0.
  [[nodiscard]] double portion_of(base::NodeId node) const;

 private:
  struct Reporter {
    base::TimePoint heard_at;
    bool in_cycle = false;
    double requests = 0;  // a decaying sum
  };

  Cycle close();

  std::map<base::NodeId, Reporter> reporters_;
  std::optional<base::TimePoint> heard_at_;
  Cycle open_;  // its span is the sum of the reports' spans
  int reports_ = 0;
};

}  // namespace brigade::node
