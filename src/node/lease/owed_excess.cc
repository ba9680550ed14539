#include "node/lease/owed_excess.h"

#include <algorithm>

#include "node/lease/shared_limit.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {

Tokens OwedExcess::add(SharedLimit& limit, Tokens excess, Instant now) {
  constexpr Duration kBorrowedWithin = base::milliseconds(250);
  if (excess == Tokens{} || !limit.config_.spec.takes_excess() ||
      limit.rules_.bug == Bug::kExcessUncharged) {
    return {};
  }
  limit.share_.mint(now);
  limit.held_.expire(now.fast);
  Decision whole{.verdict = Verdict::kAdmitted};
  limit.fill(whole, {}, 0, now);
  const Tokens taken = std::clamp(whole.remaining - owed_, Tokens{}, excess);
  limit.wanted(taken, 0, now);
  owed_ += taken;
  until_ = now.slow + kBorrowedWithin;
  pay(limit, now);
  return taken;
}

void OwedExcess::pay(SharedLimit& limit, Instant now) {
  if (owed_ == Tokens{}) [[likely]] {
    return;
  }
  limit.share_.mint(now);
  limit.held_.expire(now.fast);
  const Tokens part = std::min(owed_, limit.available(0, now));
  if (Decision unseen; part > Tokens{} && limit.take(part, 0, now, unseen)) {
    owed_ -= part;
  }
  if (now.slow >= until_ || !limit.borrows()) {
    owed_ = {};
  }
  // Peers may have less than all of it, so a round is content with a part.
  limit.wish({.cost = std::min(owed_, limit.config_.spec.burst.scaled(1, 8))},
             owed_ > Tokens{} ? until_ : now.slow);
  limit.all_wished_ = owed_;
}

}  // namespace brigade::node
