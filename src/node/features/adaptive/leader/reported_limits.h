// A leader's side of the reports about adaptive rates and watched services, for the limits whose
// home is its shard (protocol 10.2). It logs nothing, and works only when a report arrives.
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
