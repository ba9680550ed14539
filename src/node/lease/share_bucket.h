// What this node may spend of one shared limit: its rights under one session, the bucket they fill,
// and what it has lent to others (protocol 3 to 5).
//
// Threads: single-threaded (owner: node).
// Invariants: (1) without an account the bucket is empty and may hold nothing; (2) the room held in
// the bucket is what is out on leases or assigned; (3) nothing is taken or lent after valid_until.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "bucket/token_bucket.h"
#include "bucket/token_lease.h"
#include "node/types/messages.h"
#include "node/types/reservations.h"
#include "node/types/rights.h"
#include "node/types/rules.h"

namespace brigade::node {

// Tokens for a holder, and for how long.
struct LeaseOffer {
  NodeId holder;
  std::uint64_t request = 0;  // the holder's number
  Tokens amount;
  base::Duration lasts{0};
  bool outranks = false;  // it is for a class above the lowest
};

class ShareBucket {
 public:
  static constexpr std::size_t kReservations = 100'000;

  // `first_lease`: leases are numbered from here; no two buckets may ever use the same
  // numbers.
  explicit ShareBucket(std::uint64_t first_lease = 1, Drift drift = {}, Bug bug = {});

  // ---- rights ----

  // A session begins: nothing is held yet.
  void open(Account account, TimePoint now);
  // The session was renewed: rights end at `until` on the node's fast line.
  void renew(TimePoint until) { valid_until_ = until; }
  // The session is over: level and rights are gone for good.
  void lapse();
  // Takes over absolute rights if the account matches and they are not older than what is held.
  // Cuts the level where it no longer fits, or in proportion; the cut is frozen until reported by
  // shrunk(). It shrinks to no less than its leases take, and reports that size (L11). Where a part
  // is kept from some class it waits for its leases, and soon lends no more until then (L19).
  void adopt(Account account, const Rights& rights, Instant now, Drift drift);
  // From now on a shrink hands over the tokens of the room that it gives up, in proportion: where a
  // part of every room is kept from a class, tokens that stayed in less room would be free for it.
  void divide_evenly(bool so) { evenly_ = so; }
  // What a shrink cut since it was adopted, to be reported with its epoch; cleared by the caller's
  // knowledge that the ledger moved on (a later epoch arrives).
  [[nodiscard]] const std::optional<AckShrink>& shrunk() const { return shrunk_; }
  // The shrink that had to wait for leases, once they have ended: it is to be adopted again.
  [[nodiscard]] const Rights* shrink_due() const {
    return postponed_ && bucket_.held() == Tokens{} ? &*postponed_ : nullptr;
  }

  // ---- spending: take, then the caller reads its clock again and undoes past valid_until ----

  // What is minted comes first: it eats into what is refundable.
  void mint(Instant now) {
    if (now.slow >= given_.next_end()) {
      expire_leases(now);
    }
    bucket_.mint(now.slow);
    cut_refundable();
  }
  bool take(Tokens cost, Tokens floor) { return bucket_.take(cost, floor); }
  // Puts back what was taken under `account`; a dead account's tokens stay gone.
  void undo(Account account, Tokens cost);
  [[nodiscard]] bool valid(Instant now) const { return account_ && now.fast < valid_until_; }

  // ---- reservations (protocol 6.11), by the sequence of their ids ----

  [[nodiscard]] Tokens room_for_refunds() const {
    return bucket_.room() - reservations_.refundable({}, {});
  }
  // What was just taken may come back, as far as there is room for it.
  void reserve(std::uint64_t sequence, Tokens cost);
  // Nullopt: it is not known here.
  std::optional<SettleReply> settle(std::uint64_t sequence, Tokens actual);

  // ---- lending (protocol 5.1) ----

  // Takes tokens out of the bucket and lends them: they go on taking room here until the holder
  // reports them, or its time is over by this clock too. The same request has the same lease while
  // that is out. nullptr: the session ends too soon, the bucket has not that much, or it is about
  // to shrink. Requires: minted at `now`.
  const bucket::GivenLeases::Lease* lend(const LeaseOffer& offer, Instant now);
  // What holders say of their leases: spent ones free their room, returned ones bring tokens.
  void hear(NodeId holder, const std::vector<bucket::LeaseReport>& reports, Instant now);
  [[nodiscard]] const bucket::GivenLeases& given() const { return given_; }

  // ---- rights that proxies exercise in its place (protocol 5.7) ----

  // So much is assigned from now on: it takes room here, and so much less is minted. Tokens do not
  // move. Requires: minted at `now`, and there is room.
  void assign(Rate rate, Tokens size, Instant now);

  // ---- state ----

  [[nodiscard]] Account account() const { return account_; }
  [[nodiscard]] TimePoint valid_until() const { return valid_until_; }
  [[nodiscard]] TimePoint opened_at() const { return opened_at_; }
  [[nodiscard]] Epoch epoch() const { return epoch_; }
  [[nodiscard]] Rate rate() const { return rate_; }
  // What it was last told to have; less than it has while leases or assignments take more.
  [[nodiscard]] Rate told_rate() const { return told_rate_; }
  [[nodiscard]] Tokens told_size() const { return told_size_; }
  [[nodiscard]] const bucket::TokenBucket& bucket() const { return bucket_; }
  [[nodiscard]] BucketTotals& totals() { return totals_; }
  [[nodiscard]] const BucketTotals& totals() const { return totals_; }
  // For checkers: the level if it were minted now, and C as far as it was added.
  [[nodiscard]] Tokens level_at(Instant now) const;
  // The same of what all reservations may bring back.
  [[nodiscard]] Tokens refundable_at(Instant now) const;
  [[nodiscard]] const Reservations& reservations() const { return reservations_; }
  [[nodiscard]] Tokens granted_seen() const { return granted_seen_; }
  void check_invariants() const;

 private:
  void cut_refundable() {
    if (!reservations_.empty()) {
      reservations_.cut({}, {}, bucket_.room());
    }
  }
  // Of its rate, what nobody else mints.
  [[nodiscard]] Rate own_rate() const { return std::max(Rate{}, rate_ - assigned_rate_); }
  void expire_leases(Instant now);
  void free_room(Tokens room);
  Tokens part_with_all_above(Tokens size);

  Account account_;
  TimePoint valid_until_{};  // fast line
  Rate rate_;                // R as granted, before derating
  Rate told_rate_;
  Tokens told_size_;
  Rate assigned_rate_;
  Tokens assigned_size_;
  Tokens granted_seen_;  // C as far as it was added
  Epoch epoch_;
  bool evenly_ = false;
  bucket::TokenBucket bucket_;
  std::optional<AckShrink> shrunk_;
  Drift drift_;
  Bug bug_;
  bucket::GivenLeases given_;
  std::optional<Rights> postponed_;  // a shrink that waits for its leases to end
  TimePoint opened_at_;              // slow line
  TimePoint postponed_at_;           // slow line
  Reservations reservations_;
  BucketTotals totals_;
};

}  // namespace brigade::node
