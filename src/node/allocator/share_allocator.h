// The bucket management service for the shares of one shard's spread limits, on its leader: hears
// what nodes are asked for, moves shares after it through shrink, ack, grow, and tells nodes that
// lack tokens who has some (protocol 4, 5.4 and 7).
//
// Threads: single-threaded (owner: allocator). All state here is memory; nothing of it is a promise
// except what the token store holds. A limit is looked at when its load moves, at most every
// kSizingPace, and every kSizingEvery while it has any. Limits: kSizedMax limits in one tick.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/time.h"
#include "node/allocator/fairness_meter.h"
#include "node/allocator/lender_index.h"
#include "node/allocator/resize_log.h"
#include "node/allocator/session_expiry.h"
#include "node/allocator/share_division.h"
#include "node/allocator/whole_level.h"
#include "node/store/token_store.h"
#include "node/types/actions.h"
#include "node/types/rules.h"

namespace brigade::node {

class ShareAllocator {
 public:
  static constexpr std::size_t kSizedMax = 128;

  // `self`: the node that leads; it gets what no node needs, and lends it.
  ShareAllocator(NodeId self, const Rules& rules, const TokenStore& store, base::TimePoint now);

  // ---- what nodes say; of sessions and limits that the store does not have it means nothing ----

  // A node has adopted its share as of this epoch.
  void confirmed(Account account, const Confirmation& confirmation, base::TimePoint now);
  void shrunk(const AckShrink& ack, base::TimePoint now);
  // Tells who lacks tokens where some have turned up.
  void reported(NodeId from, Account account, const DemandReport& report, base::TimePoint now,
                std::vector<Send>& sends);
  // A node asks for tokens, and its request was answered from the bucket here: adds who has more.
  void asked(NodeId from, const LeaseRequest& request, base::TimePoint now, LeaseReply& reply);

  // ---- what the log says ----

  void applied(const ChangeShares& command, const Outcome& outcome, base::TimePoint now,
               std::vector<Send>& sends);
  // Sessions changed, or limits that are not named: the next ticks look at all limits.
  void look_again() { changed_ = true; }
  // This limit or its overrides changed.
  void look_again(const std::string& limit, base::TimePoint now);

  // Plans what is due. Returns the changes to propose, as one entry. A session that has not
  // acknowledged a shrink for tau is renewed no more.
  std::vector<ShareChange> tick(base::TimePoint now, ShardTime stamp, SessionExpiry& sessions,
                                std::vector<Send>& sends);
  [[nodiscard]] base::TimePoint next_deadline() const;
  // Everything proposed before is applied by now; what had only gathered is decided anew.
  void resume();

  // The shares of this account that its node has not confirmed, or has to shrink.
  [[nodiscard]] std::vector<Rights> unconfirmed(Account account);
  // What the cluster has of the limits that this renewal reports on. Full ones are left out.
  [[nodiscard]] std::vector<ClusterLevel> levels(const RenewRequest& renew, base::TimePoint now,
                                                 ShardTime stamp);
  // The limits whose unset fairness acts as `maxmin` now.
  [[nodiscard]] std::vector<std::string> contended() const {
    return {contended_.begin(), contended_.end()};
  }
  [[nodiscard]] FairnessMeter::Figures fairness(const LedgerId& id) const;
  // What the last plan gives each node of this limit, and why.
  [[nodiscard]] std::vector<PlannedShare> planned(const std::string& name) const;
  [[nodiscard]] const ResizeLog& resizes() const { return resizes_; }

 private:
  struct Limit {
    std::map<Account, Reported> reports;
    std::map<Account, Epoch> confirmed;
    std::set<Account> proposed;  // changes that are not applied yet: one in flight per account
    std::map<Account, base::TimePoint> shrinking_since;
    // It kept more than it was to: its leases take the room until about then.
    std::map<Account, base::TimePoint> leased_until;
    std::vector<ShareChange> acks;  // to propose
    // The burst to which it is being lowered, and since when.
    Tokens lowered_to;
    base::TimePoint lowered_at;
    // The limit's version and rate and the number of sessions at the last plan. See PlanInput.
    std::optional<std::tuple<Version, Rate, std::size_t>> basis;
    bool settles = false;
    base::TimePoint contended_from = base::kNever;  // if its present overload lasts
    base::TimePoint overloaded_until = base::TimePoint::min();
    SharePlan plan;
    LenderIndex index;
    WholeLevel whole;
    FairnessMeter fairness;
    base::TimePoint sized_at = base::TimePoint::min();
    base::TimePoint due = base::kNever;  // when it is planned next
    bool active = true;                  // it has load, or shares that move

    [[nodiscard]] bool has_load() const;
  };

  // The node has confirmed its share as it is.
  [[nodiscard]] bool settled(const LedgerId& id, Account account, const Share& share) const;
  void look_anew(const LedgerId& id, base::TimePoint now);
  void forget(const LedgerId& id);
  void look_soon(const LedgerId& id, Limit& limit, base::TimePoint at);
  void heard(NodeId from, Account account, const LedgerId& id, const bucket::BucketState& own,
             base::TimePoint now);
  void size(const LedgerId& id, Limit& limit, base::TimePoint now, ShardTime stamp,
            const SessionExpiry& sessions, std::vector<ShareChange>& changes);
  [[nodiscard]] SharePlan plan(const LedgerId& id, Limit& limit, const Ledger& ledger,
                               base::TimePoint now);
  void follow_overload(const bucket::LimitSpec& spec, Limit& limit, base::TimePoint now);
  [[nodiscard]] static bool knows_levels(Limit& limit, const Ledger& ledger, base::TimePoint now);
  [[nodiscard]] std::vector<Account> busy(const LedgerId& id, const Limit& limit,
                                          const SessionExpiry& sessions, base::TimePoint now) const;
  [[nodiscard]] Account own_account() const;
  // Nullopt: the last plan has nothing for this account, or it is not a node's own.
  [[nodiscard]] std::optional<PlannedShare> planned(const std::string& name, const Limit& limit,
                                                    Account account) const;
  void note_resize(const LedgerId& id, const Limit& limit, const Ledger& ledger, Account account,
                   const ShareChange& step);
  // Proxies have parts of its shares: it lends nothing.
  [[nodiscard]] bool lingers(Account account) const {
    return store_.linger_of(account) > base::Duration::zero();
  }
  // Nullptr: the account has no override of this limit.
  [[nodiscard]] const OverrideRule* rule_of(const std::string& limit, Account account) const;
  void observe_load(base::TimePoint now, SessionExpiry& sessions, std::vector<Send>& sends);
  void follow_store(base::TimePoint now);
  void forget_the_gone();

  NodeId self_;
  Rules rules_;
  const TokenStore& store_;
  std::map<LedgerId, Limit> limits_;
  std::set<std::string> contended_;
  std::set<std::pair<base::TimePoint, LedgerId>> due_;
  // Of each account that has renewed here: the ledgers in which it may have something to confirm.
  std::map<Account, std::set<LedgerId>> unconfirmed_;
  base::TimePoint next_slice_ = base::TimePoint::min();  // after a tick that left limits due
  bool changed_ = true;                                  // the store has, since follow_store()
  base::TimePoint next_sample_;
  ResizeLog resizes_;
};

}  // namespace brigade::node
