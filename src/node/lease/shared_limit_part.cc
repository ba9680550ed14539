// What `fairness: maxmin` or an override gives this node stays its own, whoever floods or waits at
// other nodes (protocol 7.6).
#include <algorithm>

#include "node/lease/shared_limit.h"

namespace brigade::node {
namespace {

// A node keeps its part for so long after a request.
constexpr base::Duration kPartLasts = base::seconds(60);
// A client that waits in a loop leaves the queue empty between its requests.
constexpr base::Duration kQueueLingers = base::seconds(2);
// Longer than between two tries of a request that has its turn.
constexpr base::Duration kTurnLingers = base::milliseconds(100);
// A share lends at least the refill of this time, so that borrowers come before it overflows.
constexpr base::Duration kLentRefill = base::milliseconds(250);
// Without `fairness`, a node keeps only so many requests of its part, about one page load. What it
// keeps is lost when the limit fills up after the overload.
constexpr std::int64_t kRequestsKept = 8;

// A collection names no unit, and asks for what one request lacks.
Tokens lacking_for_one(const bucket::LendRequest& wants) {
  return wants.unit > Tokens{} ? wants.unit : wants.want;
}

}  // namespace

void SharedLimit::follow_own_part(Instant now) {
  const bucket::LimitSpec& spec = config_.spec;
  Tokens size = std::min({assured_, share_.bucket().size(), spec.burst});
  if (is_max_min()) {
    size = std::max(size, spec.burst.scaled(1, static_cast<std::int64_t>(peer_count_) + 1));
  }
  OwnPart::Terms terms;
  if (size > Tokens{} && borrows()) {
    terms = {
        .rate = spec.rate.scaled(size.micro(), spec.burst.micro()), .size = size, .unit = unit_};
  }
  part_.follow(terms, share_.totals().admitted, now.slow);
}

void SharedLimit::note_for_own_part(const AcquireRequest& request, Instant now) {
  if (request.queueing != nullptr) {
    had_turn_at_ = request.queueing->has_turn ? now.slow : had_turn_at_;
  } else if (!request.peek) {
    // By default only light nodes keep a part. That of a flood would lie idle when it moves on.
    const Rate equal_part = config_.spec.rate.scaled(1, static_cast<std::int64_t>(peer_count_) + 1);
    const bool floods = is_contended_ && assured_ == Tokens{} && offered(now) > equal_part;
    part_used_at_ = floods ? TimePoint::min() : now.slow;
    part_reserve_ = config_.spec.reserved(request.priority);
  }
}

// The requests that wait at this node have the first right to its part.
bool SharedLimit::fits_own_part(const AcquireRequest& request, Instant now) const {
  return request.queueing == nullptr && queue_.for_loan() == queue_.size() &&
         now.slow >= had_turn_at_ + kTurnLingers &&
         config_.spec.reserved(request.priority) <= gate_.reserved() &&
         part_.covers(request.cost, share_.totals().admitted + queue_.cost(), now.slow);
}

bool SharedLimit::claims_part(Instant now) const {
  return is_max_min() && part_.exists() && !no_lend_ && now.slow < part_used_at_ + kPartLasts;
}

Tokens SharedLimit::own_part_kept_from(const LeaseRequest& request, const PeerTable& peers,
                                       Instant now) const {
  const bool floods = request.served > Rate{} && claims_part(now);
  if (request.by_hand || now.slow >= part_used_at_ + kPartLasts ||
      reserve_of(request) < part_reserve_ ||
      !(floods || gate_.is_closed(now.slow - kQueueLingers))) {
    return {};
  }
  const Tokens size = share_.bucket().size();
  const Tokens lacking = lacking_for_one(request.wants);
  Tokens lent = std::min(size.scaled(1, 2), std::max(lacking, share_.rate().over(kLentRefill)));
  if (request.waits && request.own.level >= request.own.most.scaled(9, 10)) {
    lent = std::max(lent, lacking);  // a cost above the borrower's share must not starve
  }
  // A busy node is assured only half of an equal part.
  const Tokens left =
      part_.level(share_.totals().admitted, now.slow).scaled(1, peers.is_pressed_here() ? 2 : 1);
  const Tokens most = is_contended_ ? std::max(assured_, unit_.scaled(kRequestsKept, 1)) : left;
  const Tokens reserve =
      std::max(config_.spec.lend.reserve, size.scaled(reserve_of(request), 1000));
  return std::clamp(size - reserve - lent, Tokens{}, std::min(left, most));
}

}  // namespace brigade::node
