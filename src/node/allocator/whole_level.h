// What all nodes together have of one spread limit, as its shard's leader adds it up from their
// reports. Nodes base `remaining` on it (protocol 6.28).
//
// Threads: single-threaded (owner: allocator).
#pragma once

#include <functional>
#include <map>

#include "base/time.h"
#include "node/allocator/share_division.h"

namespace brigade::node {

class WholeLevel {
 public:
  struct Sources {
    const Ledger& ledger;
    const std::map<Account, Reported>& reports;
    std::function<bool(Account)> lends;  // the tokens of other accounts are of no use elsewhere
    ShardTime stamp;
  };

  // A node says what it has.
  void heard(const bucket::BucketState& own) {
    full_since_ = own.level < own.most ? base::kNever : full_since_;
  }
  // False: nodes were told that it is full, and no report has said otherwise since.
  [[nodiscard]] bool is_news(base::TimePoint now) const;
  // Adds the reports up, unless that was done a moment ago: every node's renewal asks.
  void update(const Sources& sources, base::TimePoint now);

  [[nodiscard]] Tokens level() const { return level_; }
  [[nodiscard]] Rate demand() const { return demand_; }

 private:
  Tokens level_;
  Rate demand_;
  base::TimePoint due_ = base::TimePoint::min();
  base::TimePoint full_since_ = base::kNever;
};

}  // namespace brigade::node
