#include "node/lease/loan_claims.h"

#include <algorithm>

namespace brigade::node {
namespace {

constexpr base::Duration kClaimLasts = base::seconds(5);
// A claim is for so many requests, or for those of so long a time.
constexpr std::int64_t kClaimedRequests = 8;
constexpr base::Duration kClaimedTime = base::milliseconds(20);

bool ranks_before(const LoanClaims::Claim& one, const LoanClaims::Claim& other, bool max_min) {
  if (one.served <= base::Rate{} || one.reserve > other.reserve) {
    return false;
  }
  return one.pressed != other.pressed ? other.pressed : max_min && one.served < other.served;
}

}  // namespace

base::Tokens LoanClaims::kept_from(base::NodeId borrower, const Claim& own, Precedence first,
                                   base::TimePoint now) const {
  const Claim& asking = claims_.at(borrower).claim;
  constexpr auto kMost = base::Tokens::micro(base::Tokens::kMaxMicro);
  base::Tokens kept;
  const auto add = [&](const Claim& one, bool max_min) {
    if (ranks_before(one, asking, max_min)) {
      const base::Tokens unit = std::min(one.unit, kMost.scaled(1, kClaimedRequests));
      kept = std::min(
          kMost, kept + std::max(unit.scaled(kClaimedRequests, 1), one.served.over(kClaimedTime)));
    }
  };
  add(own, first.own);
  if (first.peers || asking.pressed) {
    for (const auto& [peer, noted] : claims_) {
      if (now < noted.at + kClaimLasts) {
        add(noted.claim, first.peers);
      }
    }
  }
  return kept;
}

}  // namespace brigade::node
