// The buckets that a shard's leader decides alone, in memory: keys of `per: key` limits, and the
// only bucket of a limit that is not spread (protocol 3.8, 3.9 and 6.8).
//
// Authority is dated from the start of a read round that a quorum confirmed, lasts tau_home, and is
// shorter than the shortest election: while it holds, no other leader of the shard can exist. A
// term's first authority goes on where the last leader's handover ends; without one all buckets are
// empty, except where nobody can have spent before. What takes long to fill up is
// decided by PrepaidBuckets. A limit that changes goes on from what its leader wrote into the log.
//
// Threads: single-threaded (owner: replica). Limits: kMaxImplicit implicit limits; max_keys per
// limit; kReservations; kHandoverKeys and kHandoverReservations in a handover.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/hashed_name.h"
#include "base/time.h"
#include "bucket/key_buckets.h"
#include "node/owner/key_lender.h"
#include "node/owner/prepaid_buckets.h"
#include "node/store/token_store.h"
#include "node/types/injected_bugs.h"
#include "node/types/messages.h"
#include "node/types/recent_answers.h"
#include "node/types/reservations.h"

namespace brigade::node {

// What a term begins with.
struct OwnerTerm {
  std::uint64_t begins = 0;            // index of the term's first entry
  const Handover* handover = nullptr;  // the entry directly before that, if it is one
  Drift drift;
  Bug bug = Bug::kNone;
};

class OwnedBuckets {
 public:
  using Names = std::set<std::string, std::less<>>;
  // Below the minimum election timeout of 600 ms, in which voters stay with a leader they heard.
  static constexpr base::Duration kTauHome = base::milliseconds(300);
  // Implicit limits (CL.THROTTLE) known at once; refused beyond.
  static constexpr std::size_t kMaxImplicit = 10'000;
  // Keys in one entry, about 40 bytes each: what fits one append. Beyond, fresh buckets have less.
  static constexpr std::size_t kHandoverKeys = 32'768;
  // Reservations, settled ones included; the oldest becomes spent.
  static constexpr std::size_t kReservations = 32'768;
  // Of them in one handover, the newest that may still refund something; the others become spent.
  static constexpr std::size_t kHandoverReservations = 4096;

  // The first entry of a shard's first leader, behind the bootstrap, which counts as entry 1: at a
  // term that begins there nobody led this shard before.
  static constexpr std::uint64_t kFirstTermBegins = 2;

  OwnedBuckets(const TokenStore& store, const OwnerTerm& term, Instant now);

  // ---- authority ----

  // A round that began at `started` was confirmed at `now`.
  void confirmed(Instant started, Instant now);
  // Says everything that the next leader needs; nothing is decided here from now on.
  void hand_over(Handover& handover, Instant now);
  // The handover was cancelled: rounds that begin from now on count again.
  void resume(Instant now);
  [[nodiscard]] bool in_authority(Instant now) const {
    return !handed_over_ && now.fast < until_ && until_ != base::TimePoint{};
  }
  [[nodiscard]] base::TimePoint until() const { return until_; }

  // ---- decisions ----

  // Decides one take. Requires: in_authority(now). The caller reads its clock again before the
  // answer leaves; past until() it must not. Allocates only for keys and limits not seen before.
  // Nothing: it waits for the log, for a slow key's chunk or a change of its limit.
  std::optional<DecisionReply> decide(const KeyRequest& take, Instant now);
  // Another node's, which is charged once however often it is repeated.
  std::optional<DecisionReply> decide(const DecisionRequest& request, Instant now);
  // Ends a reservation, once; one that is not known here is spent, or was not made yet and never
  // will be. Requires: in_authority(now).
  SettlementReply settle(const SettlementRequest& request, Instant now);

  // ---- token leases ----

  // Lends tokens of a key. Requires: in_authority(now).
  LeaseReply lend(NodeId holder, const LeaseRequest& request, Instant now);
  void hear(NodeId holder, const LeaseReturn& back, Instant now);
  // Before a handover or a change of limits: nothing is lent for a while. True when no lease is
  // out; asked again until then.
  bool stop_lending(Instant now);
  // What other nodes may still spend of this key.
  [[nodiscard]] Tokens lent(const KeyHash& key) const { return lender_.out(key); }

  // A Configure says what its leader has in memory of the limits that it changes, as of the
  // proposal: nothing of them is decided here until it is applied or in no log. Requires: none is
  // under way, and !ahead().in_flight().
  void begin_change(Configure& entry, Instant now);
  void end_change() {
    changed_.reset();
    changed_keys_.clear();
    ahead_.windows().end_change();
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
  // The change under way is applied: its keys have the buckets that it gave them. Goes before
  // end_change() and follow().
  void follow_keys(Instant now);
  // Follows the configuration: tables of deleted limits go, new limits get theirs, policies change.
  void follow(Instant now);
  // The same after this change was applied: looks only at the limits and keys that it concerns.
  void follow(const Configure& change, Instant now);
  // Some keys were asked for lately: the rounds are worth their heartbeats.
  [[nodiscard]] bool wanted(Instant now) const { return now.slow < wanted_until_; }
  void want(Instant now) { wanted_until_ = now.slow + base::seconds(10); }
  // Forgets what is as full as if it had never been seen.
  void sweep(Instant now);
  // The node's memory has room for so many more keys; at zero new keys are refused as at max_keys.
  void make_room(std::size_t more_keys);

  // The token store has other ledgers than before.
  void follow_shares(Instant now);

  // ---- state ----

  [[nodiscard]] std::size_t keys() const;
  [[nodiscard]] PrepaidBuckets& ahead() { return ahead_; }
  [[nodiscard]] const PrepaidBuckets& ahead() const { return ahead_; }
  // A key's level (and credit), below zero in debt; zero where the limit is unknown.
  [[nodiscard]] Tokens level(const LedgerId& id, Instant now) const;
  [[nodiscard]] const Reservations& reservations() const { return reservations_; }
  void check_invariants() const;

 private:
  // All leases of keys have ended after this, by any clock.
  static constexpr base::Duration kStopsLending = base::milliseconds(250);

  struct Owned {
    bucket::KeyBuckets keys;
    bool implicit = false;                 // nobody declares it
    const ConfigRecord* config = nullptr;  // the store's; null: an implicit limit
    bucket::LimitSpec spec = {};           // as of the last follow()
    KeyHash swept = {};
  };

  // Its buckets are in memory here.
  [[nodiscard]] static bool at_home(const bucket::LimitSpec& spec) {
    return spec.is_owned() && !logs_ahead(spec);
  }
  // Nothing of it is spent, neither here nor as the log has it.
  [[nodiscard]] bool is_unspent(const std::string& name, const Owned& owned, Instant now) const;
  void inherit(const Handover& handover, Instant now);
  [[nodiscard]] Names changed_by(const Configure& entry) const;
  // Before a touch of this key, or of all keys of a limit: level + leased + refundable <= size.
  void cut(Owned& owned, std::string_view limit, const KeyHash& key, Instant now);
  void cut(Owned& owned, std::string_view limit, Instant now);
  // The same for a slow key, whose level and credit the prepaid buckets know.
  void cut_ahead(std::string_view limit, const KeyHash& key, Instant now);
  void note_reservation(const KeyRequest& take, const DecisionReply& reply, Instant now);
  void take(Owned& owned, const bucket::LimitSpec& spec, const KeyRequest& take, Instant now,
            DecisionReply& reply);
  // Null: there is no room for another limit.
  Owned* owned_of(std::string_view limit, const bucket::LimitSpec& spec, Instant now);
  [[nodiscard]] bucket::Spent implicit_spent(const bucket::LimitSpec& spec, Instant now) const;
  // As the log has them, or, where that is not to be relied on, empty.
  [[nodiscard]] bucket::KeyBuckets logged(const bucket::LimitSpec& spec, bool known,
                                          Instant now) const;
  [[nodiscard]] LimitBuckets in_memory(const std::string& name, const Owned& owned,
                                       std::size_t most, Instant now) const;
  void say_all(const Names& names, std::vector<LimitBuckets>& out, std::size_t& room,
               Instant now) const;
  void follow_limits(bool known, Instant now);
  // Its limit is deleted, or is kept in memory no more.
  [[nodiscard]] bool has_ended(const std::string& name, const Owned& owned) const;
  void forget_ended_reservations();
  void follow_limit(const ConfigRecord& config, bool known, Instant now);
  // Keys with terms of their own, or that get them.
  void say_key(const LedgerId& id, Configure& entry, Instant now);
  void follow_key(const LedgerId& id, Instant now);
  // False: it waits for the log.
  bool decide_here(const KeyRequest& take, Instant now, DecisionReply& reply);
  [[nodiscard]] base::Duration unbroken(Instant now) const;
  [[nodiscard]] KeyLender::Offer offer(const bucket::LimitSpec& spec, const KeyHash& key,
                                       Instant now) const;
  void settle_leases(Instant now);

  const TokenStore& store_;
  Drift drift_;
  Bug bug_;
  bool handed_over_ = false;
  base::TimePoint until_{};                              // fast line
  base::TimePoint resumed_at_ = base::TimePoint::min();  // fast line
  base::TimePoint unbroken_since_{};  // slow line: leaders have handed over ever since
  base::TimePoint wanted_until_{};    // slow line
  base::NameMap<Owned> owned_;
  std::string swept_limit_;  // where the next sweep goes on
  Reservations reservations_;
  RecentAnswers<DecisionReply> charged_{base::seconds(2)};  // without those that reserve
  KeyLender lender_;
  // Limits that were spread before and of which nodes still have shares: nothing of them is spent
  // here until these are back.
  Names awaiting_shares_;
  PrepaidBuckets ahead_;
  std::optional<Names> changed_;  // limits whose buckets the change under way changes
  // Keys whose buckets it moves or changes: of each, its limit's name.
  std::unordered_map<KeyHash, std::string, base::KeyHashed> changed_keys_;
  Names moved_keys_;  // their own policies' names, from follow_keys() until follow()
};

}  // namespace brigade::node
