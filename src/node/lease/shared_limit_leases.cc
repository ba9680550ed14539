// A spread limit's token leases: what it lends to peers, and what it hears of them.
#include <algorithm>

#include "base/coverage.h"
#include "node/lease/shared_limit.h"

namespace brigade::node {
namespace {

// With `fairness: maxmin` a lender keeps what it needs for so long.
constexpr base::Duration kSpared = base::milliseconds(50);

}  // namespace

void SharedLimit::on(NodeId from, const LeaseReply& reply, PeerTable& peers, Instant now) {
  wake();
  share_.totals().borrowed += borrower_.on(from, reply, held_, peers, now);
  heard_ = true;
}

void SharedLimit::on(NodeId from, const LeaseReturn& back, Instant now) {
  wake();
  share_.hear(from, back.reports, now);
  heard_ = true;
}

void SharedLimit::on(const TokensFound& found, Instant now) {
  wake();
  borrower_.on(found, now);
}

// All but what its own requests need first. Of two nodes that both lack more than they have, the
// one with the higher id lets the other collect it: else each would keep half.
Tokens SharedLimit::spare(NodeId borrower, const LeaseRequest& request, const PeerTable& peers,
                          Instant now) {
  const bucket::Permille kept =
      rules_.bug == Bug::kReserveLent || request.priority > config_.spec.priorities.size()
          ? 0
          : reserve_of(request.priority);
  bucket::LendInput lender{
      .level = share_.bucket().level(),
      .waiting = {},
      .reserve = std::max(config_.spec.lend.reserve, share_.bucket().size().scaled(kept, 1000)),
      .demand = {},
      .rate = share_.rate(),
      .rtt = peers.rtt_p99()};
  if (!request.by_hand) {
    // Demand fades slowly. What an idle node kept for it would be missing for a client's retry.
    const bool collected = request.waits && request.wants.least == Tokens{};
    lender.demand = collected && idle(now) ? Rate{} : demand_.rate_within(kept, now.slow);
    if (config_.spec.is_max_min()) {
      // Who asks for little is not to lack it for those who ask for much.
      lender.reserve = std::max(lender.reserve, lender.demand.over(kSpared));
    }
    // Its own requests come first, but not those of a lower class than the borrower's.
    lender.waiting = waiting_within(kept);
    const bool lacks = lender.waiting > available(0, now);
    const bool outranks = waiting_within(kept - 1) > Tokens{};
    if (lacks && !outranks && request.waits && self_ > borrower) {
      COVERED("of two nodes that lack tokens one lets the other collect them");
      lender.waiting = Tokens{};
      lender.demand = Rate{};
      share_.totals().borrowed -= held_.available(0);
      held_.give_up();
    }
  }
  return bucket::lendable(lender, request.wants);
}

LeaseReply SharedLimit::lend(NodeId borrower, const LeaseRequest& request, PeerTable& peers,
                             Instant now) {
  wake();
  share_.hear(borrower, request.reports, now);
  heard(borrower, request.own, now);
  const base::Duration lasts = request.by_hand ? kByHand * bucket::kLeaseLasts
                                               : bucket::kLeaseLasts + peers.distance(borrower);
  const auto* lease = share_.given().answer_to(borrower, request.number);
  const bool lends = config_.spec.lend.enabled && !no_lend_ && !stopped_ && borrower != self_;
  if (lease == nullptr && lends && request.version == config_.version && share_.valid(now)) {
    const bucket::Reserves reserves = bucket::reserves_of(config_.spec, request.priority);
    lease = share_.lend({.holder = borrower,
                         .request = request.number,
                         .amount = spare(borrower, request, peers, now),
                         .lasts = lasts,
                         .outranks = reserves.own < reserves.largest},
                        now);
    peers.lent(borrower, lease != nullptr ? lease->amount : Tokens{});
  }
  LeaseReply reply{.ledger = ledger_, .number = request.number};
  if (lease != nullptr) {
    reply.lease = lease->number;
    reply.amount = lease->amount;
    reply.lasts = lease->lasts;
    const Tokens used = share_.bucket().level() + share_.given().out();
    reply.urgent = used > share_.bucket().size().scaled(1, 2);
  }
  reply.own = lends ? state(now) : bucket::BucketState{};
  return reply;
}

bool SharedLimit::pull(NodeId lender, Tokens amount, const PeerTable& peers, Instant now,
                       Actions& out) {
  wake();
  if (!borrower_.pull(lender, amount, needs(NodeId(), now), held_, peers, now, out.sends)) {
    return false;
  }
  pulled_until_ = now.slow + kByHand * bucket::kLeaseLasts;
  return true;
}

void SharedLimit::stop_leasing(bool stop) {
  stopped_ = stop;
  next_look_ = TimePoint::min();
  wake();
}

}  // namespace brigade::node
