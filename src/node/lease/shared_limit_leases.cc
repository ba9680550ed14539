// A spread limit's token leases: what it lends to peers, and what it hears of them.
#include <algorithm>

#include "base/coverage.h"
#include "node/lease/shared_limit.h"

namespace brigade::node {
namespace {

// A node counts as being refused for so long after borrowing has failed.
constexpr base::Duration kRefusedFor = base::seconds(2);
// What a node admits is averaged over about this time. Over fixed windows, two floods would take
// turns at being served less.
constexpr base::Duration kServedOver = base::seconds(2);
// Claims take at most this part of a bucket, so that what would overflow is still lent.
constexpr bucket::Permille kClaimedMost = 750;

}  // namespace

void SharedLimit::on(NodeId from, const LeaseReply& reply, PeerTable& peers, Instant now) {
  wake();
  share_.totals().borrowed += borrower_.on(from, reply, held_, peers, now);
  heard_ = true;
  if (reply.amount > Tokens{} || held_.empty() || !gate_.is_closed(now.slow) ||
      !bucket::reserves(config_.spec)) {
    return;
  }
  // A peer that has enough and lends nothing waits to shrink (L19). A request that kept its leases
  // would hold up itself and the queue until they expire.
  const TokenBorrower::Needs needed = needs(NodeId(), now);
  const Tokens held = held_.available(0);
  const Tokens kept =
      std::max(config_.spec.lend.reserve, (reply.own.most + held).scaled(needed.reserve, 1000));
  TimePoint last_end = TimePoint::min();
  for (const bucket::HeldLeases::Lease& lease : held_.leases()) {
    last_end = lease.giver == from ? std::max(last_end, lease.until) : last_end;
  }
  if (needed.first > Tokens{} && reply.own.level >= kept + needed.first) {
    held_.give_up(last_end);
    share_.totals().borrowed -= held - held_.available(0);
  }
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

void SharedLimit::told(const ClusterLevel* whole, const PeerTable& peers, Instant now) {
  peer_count_ = peers.size();
  borrower_.note_renewal();
  is_half_full_ = whole == nullptr || whole->level >= config_.spec.burst.scaled(1, 2);
  // A new leader takes the limit for full and idle until the nodes have reported to it.
  if (!is_half_full_ && whole->demand >= config_.spec.rate) {
    used_up_until_ = now.slow + rules_.tau / 3;
  }
  // Such a leader knows only a part of the demand, so a far lower one replaces no recent report.
  if (!is_half_full_ && (whole->demand >= drained_by_.scaled(3, 4) || now.slow >= drained_until_)) {
    drained_by_ = whole->demand;
    drained_until_ = now.slow + rules_.tau + rules_.tau / 3;
  }
  follow_own_part(now);
  const LevelEstimate::News news =
      whole == nullptr ? LevelEstimate::News{}
                       : LevelEstimate::News{.level = whole->level, .others = whole->demand};
  estimate_.told(whole == nullptr ? nullptr : &news, share_.totals().admitted, now.slow);
}

bool SharedLimit::has_plenty(Tokens cost, std::size_t index) const {
  const bucket::LimitSpec& spec = config_.spec;
  if (!borrows() || !estimate_.is_trusted()) {
    return false;
  }
  const Tokens level = estimate_.level(share_.totals().admitted);
  const auto peers = static_cast<std::int64_t>(peer_count_);
  // Lenders keep the larger of the two reserves.
  return level - cost >= spec.burst.scaled(reserve_of(index), 1000) &&
         (level - cost).scaled(1, peers) >= spec.lend.reserve;
}

void SharedLimit::note_failure(Tokens cost, std::size_t index, Instant now) {
  failed_at_ = now.slow;
  estimate_.drop(cost + config_.spec.burst.scaled(reserve_of(index), 1000),
                 share_.totals().admitted, now.slow);
}

void SharedLimit::follow_admissions(Instant now) {
  const Tokens admitted = share_.totals().admitted;
  const base::Duration passed = now.slow - std::max(turned_at_, now.slow - kServedOver);
  faded_ += (admitted - faded_).scaled(passed.count(), kServedOver.count());
  estimate_.refill(admitted, now.slow);
}

Rate SharedLimit::served(Instant now) const {
  // One timely retry does not entitle a flood to borrow ahead.
  const bool ahead = queue_.empty() && now.slow >= wished_until_;
  const bool held_back =
      now.slow < failed_at_ + kRefusedFor && (ahead || borrower_.collection().is_flooded(now.slow));
  const Tokens lately = std::max(Tokens::micro(1), share_.totals().admitted - faded_);
  return held_back ? Rate::of(lately, kServedOver) : Rate{};
}

bucket::Permille SharedLimit::reserve_of(const LeaseRequest& request) const {
  return rules_.bug == Bug::kReserveLent || request.priority > config_.spec.priorities.size()
             ? 0
             : reserve_of(request.priority);
}

Tokens SharedLimit::withheld(NodeId borrower, const LeaseRequest& request, const PeerTable& peers,
                             Instant now) {
  if (request.by_hand || borrower == self_) {
    return {};
  }
  const bucket::Permille kept = reserve_of(request);
  const bool flooded = request.served > Rate{};
  // A collection names no unit, and asks for what one request lacks.
  const Tokens unit = request.wants.unit > Tokens{}
                          ? std::max(request.wants.unit, request.wants.least)
                          : request.wants.want;
  claims_.note(borrower,
               {.served = flooded ? request.served : request.own.demand,
                .unit = unit,
                .reserve = kept,
                .pressed = peers.is_pressed(borrower)},
               now.slow);
  const Tokens part = own_part_kept_from(request, peers, now);
  if (!flooded) {
    return part;
  }
  // A large part replaces this node's claim. Those of other nodes then rank the floods above it.
  const Tokens size = share_.bucket().size();
  const Tokens below = part >= size.scaled(1, 2) ? part : Tokens{};
  const Rate demand = below > Tokens{} ? Rate{} : demand_.rate_within(kept, now.slow);
  const Rate own = served(now);
  const LoanClaims::Claim claim{.served = own > Rate{} ? std::min(own, demand) : demand,
                                .unit = unit_,
                                .reserve = kept,
                                .pressed = peers.is_pressed_here()};
  Tokens claimed = claims_.kept_from(
      borrower, claim, {.own = is_max_min(), .peers = config_.spec.is_max_min()}, now.slow);
  if (peers.is_pressed_here() && own > Rate{}) {
    // Its share is all that is assured to it. Floods would take it in crumbs, before a request
    // fits.
    claimed = std::max(claimed, unit_.scaled(4, 1));
  }
  const Tokens lendable =
      size - below - std::max(config_.spec.lend.reserve, size.scaled(kept, 1000));
  return std::max(
      part, below + std::min(claimed, std::max(Tokens{}, lendable).scaled(kClaimedMost, 1000)));
}

// All but what its own requests need first. Of two nodes that both lack more than they have, the
// one with the higher id lets the other collect it: else each would keep half.
Tokens SharedLimit::spare(NodeId borrower, const LeaseRequest& request, Tokens claimed,
                          const PeerTable& peers, Instant now) {
  const bucket::Permille kept = reserve_of(request);
  bucket::LendInput lender{
      .level = share_.bucket().level() - claimed,
      .waiting = {},
      .reserve = std::max(config_.spec.lend.reserve, share_.bucket().size().scaled(kept, 1000)),
      .demand = {},
      .rate = share_.rate(),
      .rtt = peers.rtt_p99()};
  if (!request.by_hand) {
    // Demand fades slowly. What an idle node kept for it would be missing for a client's retry.
    const bool collected = request.waits && request.wants.least == Tokens{};
    lender.demand = collected && idle(now) ? Rate{} : demand_.rate_within(kept, now.slow);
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
  // Nodes that use up their parts would leave nothing to collect for a cost above a share.
  if (part_.exists() && gate_.is_closed(now.slow) && request.waits &&
      request.own.level >= request.own.most.scaled(9, 10) &&
      offered(now) > config_.spec.rate.scaled(1, static_cast<std::int64_t>(peer_count_) + 1)) {
    had_turn_at_ = now.slow;
  }
  const Tokens claimed = withheld(borrower, request, peers, now);
  if (lease == nullptr && lends && request.version == config_.version && share_.valid(now)) {
    const bucket::Reserves reserves = bucket::reserves_of(config_.spec, request.priority);
    lease = share_.lend({.holder = borrower,
                         .request = request.number,
                         .amount = spare(borrower, request, claimed, peers, now),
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
  // The borrower would ask in vain for what is kept from it.
  reply.own.level = std::max(Tokens{}, reply.own.level - claimed);
  reply.own.most = std::max(Tokens{}, reply.own.most - claimed);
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
