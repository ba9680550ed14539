#include "node/lease/share_bucket.h"

#include <algorithm>

#include "base/check.h"
#include "base/coverage.h"
#include "bucket/lease_policy.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
ShareBucket::ShareBucket(std::uint64_t first_lease, Drift drift, Bug bug)
    : drift_(drift),
      bug_(bug),
      given_(first_lease, lease_bug(bug)),
      reservations_(kReservations, false, bug) {}

void ShareBucket::open(Account account, TimePoint now) {
  lapse();
  account_ = account;
  opened_at_ = now;
  bucket_ = bucket::TokenBucket(Rate{}, Tokens{}, Tokens{}, now);
}

void ShareBucket::lapse() {
  account_ = Account{};
  valid_until_ = TimePoint{};
  rate_ = told_rate_ = assigned_rate_ = Rate{};
  told_size_ = assigned_size_ = Tokens{};
  granted_seen_ = Tokens{};
  epoch_ = Epoch{};
  bucket_ = bucket::TokenBucket();
  shrunk_.reset();
  // Their holders' time is over: none outlives the session (L5).
  given_.clear();
  postponed_.reset();
  cut_refundable();  // what was taken is gone, too
}

void ShareBucket::adopt(Account account, const Rights& rights, Instant now, Drift drift) {
  if (!account_ || account != account_ || rights.epoch < epoch_) {
    COVERED("rights of another session or an older epoch are ignored");
    return;
  }
  if (rights.epoch == epoch_ && epoch_) {
    return;  // the same again
  }
  mint(now);
  const bool shrinks = rights.size < bucket_.size() || rights.rate < rate_;
  const bool divides = evenly_ && rights.size < bucket_.size();
  if (divides && bucket_.held() > Tokens{} && bug_ != Bug::kDividedAroundLeases) {
    COVERED("a bucket that is divided by classes shrinks when its leases are over");
    postponed_at_ = postponed_ ? postponed_at_ : now.slow;
    postponed_ = rights;
    return;
  }
  postponed_.reset();
  const Tokens size =
      bug_ == Bug::kShrunkBelowLeases ? rights.size : std::max(rights.size, bucket_.held());
  free_room(std::max(Tokens{}, bucket_.held() - size));  // of nothing, but for an injected bug
  told_rate_ = rights.rate;
  told_size_ = rights.size;
  const bool keeps = assigned_rate_ > rights.rate && bug_ != Bug::kAssignmentsCutShort;
  rate_ = keeps ? assigned_rate_ : rights.rate;
  epoch_ = rights.epoch;
  Tokens cut = divides ? part_with_all_above(size) : Tokens{};
  cut += bucket_.resize(own_rate().derated(drift).whole_nano(), size, now.slow);
  if (shrinks) {
    shrunk_ = AckShrink{.ledger = rights.ledger,
                        .account = account_,
                        .epoch = rights.epoch,
                        .size = size,
                        .surplus = cut,
                        .rate = keeps ? rate_ : Rate{}};
  } else {
    shrunk_.reset();
  }
  // C only grows while a ledger lives: less of it under a newer epoch is a limit deleted and made
  // anew.
  const bool anew = rights.granted < granted_seen_;
  const Tokens fresh = anew ? rights.granted : rights.granted - granted_seen_;
  granted_seen_ = rights.granted;  // moves even when clamped
  bucket_.put(fresh);
}

// Takes out, and returns, what lies in the room above `size` when the tokens lie evenly in all of
// it; what is refundable stays as far as the rest has room for it.
Tokens ShareBucket::part_with_all_above(Tokens size) {
  const Tokens all = bucket_.level() + reservations_.refundable({}, {});
  const Tokens stays = all.scaled(size.micro(), bucket_.size().micro());
  reservations_.cut({}, {}, stays);
  const Tokens goes = std::min(bucket_.level(), all - stays);
  bucket_.take(goes, Tokens{});
  return goes;
}

void ShareBucket::assign(Rate rate, Tokens size, Instant now) {
  BRIGADE_CHECK(size - assigned_size_ <= bucket_.room());
  if (size > assigned_size_) {
    bucket_.hold(size - assigned_size_);
  } else {
    bucket_.release(assigned_size_ - size);
  }
  assigned_rate_ = rate;
  assigned_size_ = size;
  bucket_.resize(own_rate().derated(drift_).whole_nano(), bucket_.size(), now.slow);
}

void ShareBucket::undo(Account account, Tokens cost) {
  if (account_ && account == account_) {
    bucket_.put(cost);
  }
}

// ---- reservations ----

void ShareBucket::reserve(std::uint64_t sequence, Tokens cost) {
  cut_refundable();
  reservations_.add({.id = {.high = 0, .low = sequence},
                     .bucket = {},
                     .reserved = cost,
                     .refundable = std::clamp(room_for_refunds(), Tokens{}, cost)});
}

std::optional<SettleReply> ShareBucket::settle(std::uint64_t sequence, Tokens actual) {
  cut_refundable();
  const KeyHash id{.high = 0, .low = sequence};
  const Reservation* const one = reservations_.find(id);
  if (one == nullptr) {
    return std::nullopt;
  }
  SettleReply reply{.verdict = SettleVerdict::kSettled,
                    .overdraft = std::max(Tokens{}, actual - one->reserved)};
  reply.refunded = reservations_.settle(id, actual).back;
  reservations_.forget(id);
  bucket_.put(reply.refunded);
  totals_.admitted -= reply.refunded;
  return reply;
}

Tokens ShareBucket::refundable_at(Instant now) const {
  const Tokens room = bucket_.size() - bucket_.held() - level_at(now);
  return std::min(room, reservations_.refundable({}, {}));
}

// ---- leases ----

void ShareBucket::free_room(Tokens room) {
  bucket_.release(std::min(room, bucket_.held()));
}

void ShareBucket::expire_leases(Instant now) {
  // What is minted until then fits beside them.
  bucket_.mint(now.slow);
  cut_refundable();
  const Tokens room = given_.expire(now.slow);
  free_room(room);
  if (bug_ == Bug::kExpiredGivesTokens) {
    bucket_.put(room);
  }
}

const bucket::GivenLeases::Lease* ShareBucket::lend(const LeaseOffer& offer, Instant now) {
  const bool drifts = bug_ != Bug::kLeaseWithoutDrift;
  const base::Duration counted = drifts ? drift_.outlast(offer.lasts) : offer.lasts;
  const bool outlives = now.fast + counted > valid_until() && bug_ != Bug::kLeaseOutlivesSession;
  // Higher classes need not wait for leases that others are slow to spend.
  const bool paused = postponed_ && !(offer.outranks && !given_.empty() &&
                                      now.slow < postponed_at_ + bucket::kLeaseLasts);
  if (!valid(now) || outlives || paused || given_.full() || offer.amount <= Tokens{}) {
    return nullptr;
  }
  if (bug_ != Bug::kLeaseNotDeducted && !bucket_.take(offer.amount, Tokens{})) {
    return nullptr;
  }
  if (bug_ != Bug::kLeaseNotCounted) {
    bucket_.hold(offer.amount);
  }
  totals_.lent += offer.amount;
  return &given_.give({.holder = offer.holder,
                       .request = offer.request,
                       .amount = offer.amount,
                       .lasts = offer.lasts,
                       .ends = now.slow + counted});
}

void ShareBucket::hear(NodeId holder, const std::vector<bucket::LeaseReport>& reports,
                       Instant now) {
  mint(now);
  for (const bucket::LeaseReport& one : reports) {
    const auto freed = given_.report(holder, one);
    free_room(freed.room);
    bucket_.put(freed.tokens);
    totals_.lent -= freed.tokens;
  }
}

Tokens ShareBucket::level_at(Instant now) const {
  bucket::TokenBucket copy = bucket_;
  copy.mint(now.slow);
  return copy.level();
}

void ShareBucket::check_invariants() const {
  bucket_.check_invariants();
  given_.check_invariants();
  BRIGADE_CHECK(bucket_.held() <= given_.out() + assigned_size_);
  if (!account_) {
    BRIGADE_CHECK(bucket_.size() == Tokens{});
    BRIGADE_CHECK(bucket_.level() == Tokens{});
  }
}

}  // namespace brigade::node
