// Adaptive limits: a rate or a number of slots follows the health of the service behind it
// (protocol 10). This class is the leader's side of the reports about adaptive rates and watched
// services, for the limits whose home is its shard. It logs nothing, and works only when a report
// arrives.
//
// The problem: the right rate changes many times a second, and each node sees only its own
// requests. Changing the declared limit takes log entries and moves shares, so that stays as it is.
// Instead, nodes report their admissions and outcomes, every 100 ms while they have traffic. A
// controller here finds the present rate, and tells the nodes. Each node then raises the *price* of
// requests: it divides their cost by a *factor*, the present rate over the declared one. Buckets,
// shares and leases see only the price.
//
// For example, a limit is declared with 1000/s, its service slows down, and the controller finds
// 250/s. The factor is 0.25, so a request of cost 1 takes 4 tokens. The bucket still refills 1000 a
// second.
//
// A rate is in one of these states:
//   starting   Nothing is known yet. A new leader goes on from the rate that the nodes last heard.
//   following  Outcomes or the load of a watched service move it. With both, the lower rate wins.
//   resting    Neither has been reported lately, so it stays where it is.
//   pinned     An operator has set it.
// A node that sees overload between two reports also *brakes*: it lowers its own factor at once.
//
// Invariant: a node keeps its factor at most 1, whatever it is told. So a price is never below its
// cost, and no late, lost or wrong report can make a limit admit more than is declared.
//
// Other files: reported_limit.h moves one limit, with the controllers in src/adapt. In ../decide,
// limit_reporter.h reports and brakes, and priced_requests.h charges the price. Slots need no
// reports of outcomes, since their owner sees each one end: see ../owner/slot_controller.h
// (protocol 9.7).
//
// The core: ShardLeader::on (leader/shard_leader.h) passes reports to on(). At each node,
// Node::report (node.h) feeds the LimitReporter, and PricedRequests is a stage of
// RequestPath::enter and RequestPath::leave (decide/request_path.cc).
//
// Threads: single-threaded (owner: ShardLeader).
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "node/features/adaptive/leader/reported_limit.h"
#include "node/leader/sender_table.h"
#include "node/store/token_store.h"
#include "node/types/actions.h"
#include "node/types/adapt_status.h"

namespace brigade::node {

class ReportedLimits {
 public:
  // `store` must outlive this.
  ReportedLimits(const TokenStore& store, std::uint64_t term) : store_(store), term_(term) {}

  // Answers the sender, and tells the other busy nodes of every limit that has moved.
  void on(NodeId from, const AdaptReports& reports, base::TimePoint now, std::vector<Send>& sends);

  // In tokens per second, above 0. Requires: the limit's rate adapts.
  [[nodiscard]] double present_rate(const bucket::LimitSpec& spec) const;
  // Of the limits whose rate adapts.
  [[nodiscard]] std::vector<AdaptStatus> rates(base::TimePoint now) const;
  [[nodiscard]] std::vector<WatchStatus> watches(base::TimePoint now) const;

  void forget_silent() { latest_.sweep(); }
  [[nodiscard]] std::size_t senders() const { return latest_.size(); }

 private:
  // Null unless nodes report about the limit to this shard.
  [[nodiscard]] const bucket::LimitSpec* spec_of(const std::string& limit) const;
  ReportedLimit& limit_of(const bucket::LimitSpec& spec, base::TimePoint now);
  void forget_deleted();

  const TokenStore& store_;
  std::uint64_t term_;
  std::uint64_t rounds_ = 0;  // of all limits, so that one that is declared anew goes on counting
  std::map<std::string, ReportedLimit> limits_;
  SenderTable<std::pair<std::uint64_t, std::uint64_t>> latest_;  // boot and sequence
  base::TimePoint forget_at_{};
};

}  // namespace brigade::node
