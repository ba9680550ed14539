// The buckets that a shard's leader decides by itself: keys of `per: key` limits, and the only
// bucket of a limit that is not spread (protocol 3.8, 3.9 and 6.8).
//
// This class routes each request to the owner of its kind, InMemoryBuckets, PrepaidBuckets or
// QuotaOwner, and keeps what they share: the authority, reservations, answers to repeated
// requests, and which limits are being changed.
//
// Threads: single-threaded (owner: ShardLeader). Limits: kReservations; kHandoverKeys in a
// handover.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/time.h"
#include "node/features/quotas/owner/quota_owner.h"
#include "node/owner/authority.h"
#include "node/owner/charged_requests.h"
#include "node/owner/grouped_limits.h"
#include "node/owner/in_memory_buckets.h"
#include "node/owner/prepaid_buckets.h"
#include "node/store/token_store.h"
#include "node/types/injected_bugs.h"
#include "node/types/key_request.h"
#include "node/types/messages.h"
#include "node/types/reservations.h"

namespace brigade::node {

class OwnedBuckets {
 public:
  using Names = LimitNames;
  // Keys in one entry, about 40 bytes each: what fits one append. Beyond, fresh buckets have less.
  static constexpr std::size_t kHandoverKeys = Handover::kKeysMax;
  // Reservations, settled ones included; the oldest becomes spent.
  static constexpr std::size_t kReservations = 32'768;
  // Of them in one handover, the newest that may still refund something; the others become spent.

  OwnedBuckets(const TokenStore& store, const OwnerTerm& term, Instant now);
  OwnedBuckets(const OwnedBuckets&) = delete;
  OwnedBuckets& operator=(const OwnedBuckets&) = delete;

  // ---- authority ----

  // A round that began at `started` was confirmed at `now`.
  void confirmed(Instant started, Instant now) { authority_.confirmed(started, now); }
  // Says everything that the next leader needs; nothing is decided here from now on.
  void hand_over(Handover& handover, Instant now);
  // The handover was cancelled: rounds that begin from now on count again.
  void resume(Instant now);
  [[nodiscard]] bool in_authority(Instant now) const { return authority_.holds(now); }
  [[nodiscard]] base::TimePoint until() const { return authority_.until(); }

  // ---- decisions ----

  // Decides one take. Requires: in_authority(now). The caller reads its clock again before the
  // answer leaves; past until() it must not. Allocates only for keys and limits not seen before.
  // Nothing: it waits for the log, for a chunk, a move to the key's group or a change of its limit.
  // With a ticket, the reply may be one that quotas() withholds.
  std::optional<DecisionReply> decide(const KeyRequest& take, Instant now, Ticket ticket = 0);
  // Another node's, which is charged once however often it is repeated.
  std::optional<DecisionReply> decide(const OwnerRequest& request, Instant now,
                                      Pass pass = Pass::kOnly);
  // Whether decide() will answer this request without charging it, whatever its limit is now.
  [[nodiscard]] bool has_charged(Ticket ticket) const { return charged_.find(ticket) != nullptr; }
  // Whether a copy of this request may be charged although decide() would charge it again.
  // `strict`: its limit is strict now.
  [[nodiscard]] bool is_in_doubt(const OwnerRequest& request, bool strict) const;
  // Remembers a forwarded request that took a slot, or that the log has charged.
  void note_charge(const DecisionReply& reply, const Attempt& attempt, Instant now);
  // Ends a reservation, once; one that is not known here is spent, or was not made yet and never
  // will be. Requires: in_authority(now).
  SettlementReply settle(const SettlementRequest& request, Instant now);
  // The same for a request with a `settler`, which may also renew, and takes an excess. Nullopt:
  // that waits for the log, so call it again when the next chunks are applied.
  std::optional<Settled> settle_kept(const SettlementRequest& request, Instant now);
  // Forgets a reservation that was used in full. It refunds nothing, so it needs no authority.
  void close(const KeyHash& id) { reservations_.forget(id); }

  // The reservation is an advance's: only close() and its limit's end forget it.
  void pin(const KeyHash& id) { reservations_.pin(id); }

  // ---- token leases ----

  // Lends tokens of a key. Requires: in_authority(now).
  LeaseReply lend(NodeId holder, const LeaseRequest& request, Instant now);
  void hear(NodeId holder, const LeaseReturn& back, Instant now) {
    in_memory_.hear(holder, back, now);
  }
  // Before a handover or a change of limits: lends nothing and opens no allowance for a while.
  // Returns whether all leases have ended and all allowances are closed; call again until then.
  bool wind_down_for_handover(Instant now) {
    const bool ready = wind_down(now);
    return quotas_.wind_down(ready, now) && ready;
  }
  // A reset, which may follow every login, leaves the other limits alone.
  bool wind_down_for_change(const Configure& change, Instant now);
  // What other nodes may still spend of this key.
  [[nodiscard]] Tokens lent(const KeyHash& key) const { return in_memory_.lent(key); }

  // A Configure says what its leader has in memory of the limits that it changes, as of the
  // proposal: nothing of them is decided here until it is applied or in no log. Requires: none is
  // under way, and !ahead().in_flight().
  void begin_change(Configure& entry, Instant now);
  void end_change() {
    changed_.reset();
    changed_keys_.clear();
    ahead_.moves().set_changing({});
    ahead_.allowances().set_changing(false);
  }
  [[nodiscard]] bool change_under_way() const { return changed_.has_value(); }
  // Chunks or a change are on their way to the log: a Handover would speak of buckets as they were
  // before them.
  [[nodiscard]] bool has_entries_under_way() const {
    return ahead_.in_flight() || (change_under_way() && bug_ != Bug::kHandoverBesideChange);
  }
  [[nodiscard]] bool changing(std::string_view limit, const KeyHash& key = {}) const {
    return (changed_ && changed_->contains(limit) && bug_ != Bug::kSpentWhileChanging) ||
           (!changed_keys_.empty() && changed_keys_.contains(key) &&
            bug_ != Bug::kKeySpentWhileChanging);
  }
  // Whether a refund must wait: the key's terms are changing, its record is moving, or a Handover
  // waits for its counter.
  [[nodiscard]] bool holds_refunds(std::string_view limit, const KeyHash& key, Instant now) {
    return changing(limit, key) || quotas_.holds_refunds(limit, now) ||
           (ahead_.in_flight() && ahead_.moves().is_planned(key));
  }
  // This leader's entry is applied: the requests that waited for it can be decided.
  void applied(const SpendAhead& command, const Outcome& outcome, Instant now);
  // The change under way is applied: its keys have the buckets that it gave them. Goes before
  // end_change() and follow().
  void follow_keys(Instant now);
  // Follows the configuration: tables of deleted limits go, new limits get theirs, policies change.
  void follow(Instant now);
  // The same after this change was applied: looks only at the limits and keys that it concerns.
  void follow(const Configure& change, Instant now);
  // A backup of this age is restored: the log has the true levels of in-memory keys, too.
  void follow_restore(base::Duration age, Instant now) {
    in_memory_.reload_all(age, now);
    grouped_.follow();
  }
  // Some keys were asked for lately: the rounds are worth their heartbeats.
  [[nodiscard]] bool wanted(Instant now) const { return authority_.wanted(now); }
  void want(Instant now) { authority_.want(now); }
  // Forgets what is as full as if it had never been seen.
  void sweep(Instant now);
  void add_memory_use(MemoryUse& use) const;
  // Sweeps if memory is short, since nothing else does while no key is asked for.
  void free_memory(Instant now);

  // The token store has other ledgers than before.
  void follow_shares(Instant now);

  // ---- state ----

  [[nodiscard]] bool has_bucket(const std::string& table, const KeyHash& key) const;
  [[nodiscard]] const InMemoryBuckets& in_memory() const { return in_memory_; }
  [[nodiscard]] QuotaOwner& quotas() { return quotas_; }
  [[nodiscard]] const QuotaOwner& quotas() const { return quotas_; }
  [[nodiscard]] PrepaidBuckets& ahead() { return ahead_; }
  [[nodiscard]] const PrepaidBuckets& ahead() const { return ahead_; }
  // A key's level (and credit), below zero in debt; zero where the limit is unknown.
  [[nodiscard]] Tokens level(const LedgerId& id, Instant now, std::string_view text = {}) const;
  [[nodiscard]] const Reservations& reservations() const { return reservations_; }
  void check_invariants() const;

 private:
  // What is known of the policy that decides a request.
  struct Found {
    InMemoryBuckets::Table* table = nullptr;  // null: it has none here
    const ConfigRecord* policy = nullptr;     // null: it was not looked up
  };
  struct ChangedKey {
    std::string limit;
    std::string text;
    std::string former;  // the name of its policy before the change
    bool is_reset = false;
  };

  bool wind_down(Instant now) {
    const bool closed = ahead_.allowances().close_all(now);
    return in_memory_.stop_lending(now) && closed;
  }
  void inherit(const Handover& handover, Instant now);
  // As in KeyRequest, for a request that this leader has not charged.
  [[nodiscard]] base::Duration in_doubt_for(const OwnerRequest& request) const;
  // Sets guarded_ and regrouped_, and returns the limits whose own table the entry alters.
  Names plan_limits(const Configure& entry);
  // Before a slow key is touched: keeps level + refundable <= size.
  void cut_ahead(std::string_view limit, const KeyHash& key, Instant now);
  // Whether a refused request would fit without its key's open reservations.
  [[nodiscard]] bool is_held_up(const KeyRequest& take, const DecisionReply& refusal) const;
  // Settles the reservation of a bucket, and puts back what is unused.
  Settled refund(const Reservation& one, const SettlementRequest& request, Instant now);
  // These two return nullopt as settle_kept() does. The second returns what nothing has taken.
  std::optional<Settled> end_kept(const Reservation& one, const SettlementRequest& request,
                                  Instant now);
  std::optional<Tokens> take_excess(const SettlementRequest& request, Tokens excess, Instant now);
  // The number of the call that the owner or the log keeps under this id; 0: none.
  [[nodiscard]] std::uint64_t call_of(const KeyHash& id) const;
  void follow_limits(bool known, Instant now);
  void reload_regrouped(Instant now);
  void forget_ended_reservations();
  // Keys with terms of their own, or that get them.
  void say_key(const LedgerId& id, std::string_view text, Configure& entry, Instant now);
  void say_bucket(const LedgerId& bucket, Configure& entry, Instant now);
  void follow_key(const LedgerId& id, const ChangedKey& changed, Instant now);
  // Whether the keys of this shared table spend nothing, and keep their buckets in other tables.
  [[nodiscard]] bool takes_no_keys(std::string_view table) const;
  // Decides a key that has its `own` policy, or else one of a `grouped` limit. Renames `take` to
  // the key's policy.
  bool decide_by_policy(const ConfigRecord* own, const GroupedLimits::Limit* grouped,
                        KeyRequest& take, Instant now, DecisionReply& reply);
  // Whether the key's record must first move to the table of this policy.
  [[nodiscard]] bool must_move(const ConfigRecord* policy, const KeyHash& key, Instant now) const;
  // False: it waits for the log.
  bool decide_here(const KeyRequest& take, Found found, Instant now, DecisionReply& reply);

  const TokenStore& store_;
  Drift drift_;
  Bug bug_;
  std::shared_ptr<MemoryBudget> memory_;
  Authority authority_;
  Reservations reservations_;
  ChargedRequests charged_;
  base::Duration unbroken_;  // for so long before this term, no leader was lost
  // Limits that were spread before and of which nodes still have shares: nothing of them is spent
  // here until these are back.
  Names awaiting_shares_;
  InMemoryBuckets in_memory_;
  PrepaidBuckets ahead_;
  QuotaOwner quotas_;
  GroupedLimits grouped_;
  std::optional<Names> changed_;  // limits whose buckets the change under way changes
  // Keys whose buckets it moves or changes.
  std::unordered_map<KeyHash, ChangedKey, base::KeyHashed> changed_keys_;
  Names guarded_;    // limits in it that have or get groups: they lend nothing
  Names regrouped_;  // limits with groups whose tables it lists, from begin_change() until follow()
  Names moved_keys_;  // their own policies' names, from follow_keys() until follow()
};

}  // namespace brigade::node
