// An advance: tokens of one key that its owner has reserved for another region (protocol 6.24).
//
// The owner keeps no room for them, so they melt as its bucket refills. Times are on the holder's
// fast clock.
#pragma once

#include <algorithm>

#include "base/time.h"
#include "base/tokens.h"

namespace brigade::bucket {

// No advance lasts longer (D7).
constexpr base::Duration kAdvanceLasts = base::seconds(30);
// A bucket that fills sooner would melt an advance on its way.
constexpr base::Duration kAdvancedFillMin = base::seconds(1);

struct Advance {
  base::Tokens amount;
  base::Tokens cover;  // the owner refills this much before its bucket can be full (D2)
  base::Rate rate;     // of the key; 0 for a quota
  base::TimePoint sent;
  base::TimePoint ends;
  base::Tokens left = amount;  // it may have melted since the last spend
  base::Tokens spent = {};

  // D3. The holder's clock may be slow, and the owner's fast.
  [[nodiscard]] base::Tokens spendable(base::TimePoint at) const {
    const base::Duration age = at - sent;
    const base::Tokens melted = rate.over(age + age / kDriftParts);
    return at < ends ? std::clamp(cover - melted, base::Tokens{}, left) : base::Tokens{};
  }
  // Requires: cost <= spendable(at).
  void spend(base::Tokens cost, base::TimePoint at) {
    left = spendable(at) - cost;
    spent += cost;
  }
  // About when no more than `level` is spendable, if nothing more is spent.
  [[nodiscard]] base::TimePoint falls_to(base::Tokens level) const {
    const base::Duration melts = rate > base::Rate{} ? rate.time_for(cover - level) : kAdvanceLasts;
    return left <= level ? sent : sent + std::min(melts, ends - sent);
  }

 private:
  static constexpr int kDriftParts = 500;
};

// What the owner may refund of an advance whose reservation can still refund `refundable` (D5).
// The holder spent its tokens later than they were reserved, so refill may not have covered them.
[[nodiscard]] inline base::Tokens advance_refund(base::Tokens unspent, base::Tokens melted,
                                                 base::Tokens refundable, base::Tokens spent) {
  return std::max({base::Tokens{}, unspent - melted, refundable - spent});
}

}  // namespace brigade::bucket
