// How the plan of shares and its steps measure a ledger.
#pragma once

#include <algorithm>
#include <cstdint>

#include "node/types/ledger.h"

namespace brigade::node {

// Less than this part of the rate is not worth a step.
inline constexpr std::int64_t kDust = 3;  // of 1000

// Sizes and rates of one limit are proportional.
inline Rate rate_of(Tokens size, const Ledger& ledger) {
  return ledger.burst() <= Tokens{} ? Rate{}
                                    : ledger.rate().scaled(size.micro(), ledger.burst().micro());
}
inline Tokens size_of(Rate rate, const Ledger& ledger) {
  return ledger.rate() <= Rate{}
             ? Tokens{}
             : ledger.burst().scaled(rate.nano_per_second(), ledger.rate().nano_per_second());
}

// What the pool can give, or lacks while the limit is being lowered.
inline Rate in_pool(const Ledger& ledger) {
  return std::min(ledger.pool().rate, rate_of(ledger.pool().size, ledger));
}

// What an account holds, or will when the shrink that is under way is acknowledged.
inline Share held_share(const Ledger& ledger, Account account) {
  const auto found = ledger.shares().find(account);
  Share share = found == ledger.shares().end() ? Share{} : found->second;
  if (share.shrinking) {
    share.rate = share.shrinking->rate;
    share.size = share.shrinking->size;
  }
  return share;
}

}  // namespace brigade::node
