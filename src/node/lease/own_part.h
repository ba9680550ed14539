// The part of a spread limit that `fairness: maxmin` or an override gives this node, as a bucket
// that only counts (protocol 7.6). It admits nothing. It says how many tokens the node may take
// past a queue, and keep from borrowers.
//
// Threads: single-threaded (owner: SharedLimit). Times are on the slow line. `admitted` is always
// the node's total, so the acquire path has nothing to do here.
#pragma once

#include <algorithm>

#include "base/time.h"
#include "base/tokens.h"

namespace brigade::node {

class OwnPart {
 public:
  struct Terms {
    base::Rate rate;
    base::Tokens size;
    base::Tokens unit;  // the usual cost, which is the most that it can owe
  };

  void follow(const Terms& terms, base::Tokens admitted, base::TimePoint now) {
    spent_ = exists() ? std::min(spent(admitted, now), terms.size + terms.unit) : base::Tokens{};
    terms_ = terms;
    admitted_ = admitted;
    at_ = now;
  }
  [[nodiscard]] bool exists() const { return terms_.size > base::Tokens{}; }
  [[nodiscard]] base::Tokens level(base::Tokens admitted, base::TimePoint now) const {
    return std::max(base::Tokens{}, terms_.size - spent(admitted, now));
  }
  // A full one covers any cost.
  [[nodiscard]] bool covers(base::Tokens cost, base::Tokens admitted, base::TimePoint now) const {
    return exists() && level(admitted, now) >= std::min(cost, terms_.size);
  }

 private:
  [[nodiscard]] base::Tokens spent(base::Tokens admitted, base::TimePoint now) const {
    const base::Tokens before = spent_ - std::min(spent_, terms_.rate.over(now - at_));
    return std::max(base::Tokens{}, before + (admitted - admitted_));
  }

  Terms terms_;
  base::Tokens spent_;
  base::Tokens admitted_;
  base::TimePoint at_{};
};

}  // namespace brigade::node
