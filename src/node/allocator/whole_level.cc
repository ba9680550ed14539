#include "node/allocator/whole_level.h"

#include <algorithm>

namespace brigade::node {
namespace {

constexpr base::Duration kSumLasts = base::milliseconds(100);
// Every node renews within this time.
constexpr base::Duration kFullIsNews = base::seconds(2);

}  // namespace

bool WholeLevel::is_news(base::TimePoint now) const {
  return now - kFullIsNews < full_since_;
}

void WholeLevel::update(const Sources& sources, base::TimePoint now) {
  if (now < due_) {
    return;
  }
  due_ = now + kSumLasts;
  const Ledger& ledger = sources.ledger;
  Tokens level;
  Tokens gained;  // since the reports
  Tokens size;    // of the shares that lend
  Tokens reported_size;
  demand_ = Rate{};
  for (const auto& [account, share] : ledger.shares()) {
    if (!sources.lends(account)) {
      continue;
    }
    size += share.size;
    if (const auto found = sources.reports.find(account); found != sources.reports.end()) {
      const Reported& one = found->second;
      const base::Duration age = now - one.at;
      const Tokens had = std::clamp(one.own.level, Tokens{}, share.size);
      const Tokens more = std::min(share.rate.over(age) - one.load.over(age), share.size - had);
      level += had;
      gained = std::max(-ledger.burst(), gained + more);
      reported_size += share.size;
      demand_ = capped_sum(demand_, one.load);
    }
  }
  // A load may have ended since, so it is taken to use up no more than the refill.
  level += std::max(Tokens{}, gained);
  // Shares without a report are taken to be as full as the others.
  level = reported_size > Tokens{} ? level.scaled(size.micro(), reported_size.micro()) : size;
  level_ = std::clamp(level + ledger.level_at(sources.stamp), Tokens{}, ledger.burst());
  const bool full = level_ >= ledger.burst().scaled(999, 1000);
  full_since_ = full ? std::min(full_since_, now) : base::kNever;
}

}  // namespace brigade::node
