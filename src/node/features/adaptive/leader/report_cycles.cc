#include "node/features/adaptive/leader/report_cycles.h"

#include <algorithm>
#include <utility>

namespace brigade::node {
namespace {

// A node that has missed three reports is idle or gone.
constexpr base::Duration kReporterSilence = base::milliseconds(400);
// With each report: the demand of the last two seconds or so counts.
constexpr double kDemandKept = 0.95;
// Requests credited to every node, so that one that is just getting busy has a portion too.
constexpr double kAssumedRequests = 0.2;

}  // namespace

std::optional<ReportCycles::Cycle> ReportCycles::add(base::NodeId from, const AdaptReport& report,
                                                     base::TimePoint now) {
  std::erase_if(reporters_,
                [&](const auto& one) { return now - one.second.heard_at > kReporterSilence; });
  if (reporters_.empty() && heard_at_) {
    open_.idle_before = std::max(base::Duration::zero(), now - *heard_at_ - report.span);
  }
  heard_at_ = now;
  Reporter& reporter = reporters_[from];
  std::optional<Cycle> cycle;
  if (reporter.in_cycle) {
    cycle = close();  // another node's report is late or lost
  }
  reporter = {
      .heard_at = now,
      .in_cycle = true,
      .requests = kDemandKept * reporter.requests + report.tally.admitted + report.tally.refused};
  open_.span += report.span;
  open_.tally += report.tally;
  open_.admitted_cost += report.admitted_cost;
  open_.slots = std::max(open_.slots, report.slots);
  ++reports_;
  const bool complete =
      std::ranges::all_of(reporters_, [](const auto& one) { return one.second.in_cycle; });
  return !cycle && complete ? close() : cycle;
}

ReportCycles::Cycle ReportCycles::close() {
  for (auto& [node, reporter] : reporters_) {
    reporter.in_cycle = false;
  }
  open_.span /= std::exchange(reports_, 0);
  return std::exchange(open_, {});
}

std::vector<base::NodeId> ReportCycles::busy_nodes() const {
  std::vector<base::NodeId> nodes;
  nodes.reserve(reporters_.size());
  for (const auto& [node, reporter] : reporters_) {
    nodes.push_back(node);
  }
  return nodes;
}

double ReportCycles::portion_of(base::NodeId node) const {
  double own = kAssumedRequests;
  double others = 0;
  for (const auto& [id, reporter] : reporters_) {
    (id == node ? own : others) += reporter.requests;
  }
  return own / (own + others);
}

}  // namespace brigade::node
