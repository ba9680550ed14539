// The allowance lets a leader answer requests for a slow limit before their spends are logged
// (protocol 6.15). A slow limit takes long to refill, so its buckets must survive a crash. This
// class opens and closes a leader's allowances, logs their spends in batches, and deducts those
// that an earlier leader left open. Quotas have their own form of it: see
// features/quotas/owner/quota_owner.h.
//
// The problem: a busy key can log a chunk of tokens ahead. But most keys come too rarely to use a
// chunk twice, so each of their requests would wait for a Raft commit. Instead, the leader logs
// once for the limit that any key may have spent so many tokens that are not logged yet. It then
// decides from memory.
//
// For example, `1000/h` with a burst of 1000 has an allowance of 5. A key spends 3, and is answered
// at once. If it asks for 4 more before those are logged, it waits for a commit. After a crash, the
// next leader takes 5 from every key, also from idle ones. The rate refills that in 18 s.
//
// A crash matters little if the rate soon refills it, so such an allowance is *kept*: it opens at
// the first wait, stays open, and the next leader opens it again after a handover. Any other is
// open only while its limit is busy. All are closed before a handover and before a change of
// limits.
//
// An allowance goes through these states (Allowance::Phase):
//   kOpening   Its entry is not applied yet, so it covers nothing.
//   kOpen      It covers spends.
//   kDraining  It still does, while one pass logs most of them.
//   kStopped   It covers no more, and the rest is logged.
//   kClosing   All is logged, and the entry that closes it is under way.
//
// Invariant: no key's level in the log is more than the allowance above its true level. A new
// leader deducts an open allowance before it decides anything of that limit, so no token is spent
// twice.
//
// Other files: allowance.h has one limit's allowance, and the true levels of its keys.
//
// The core: in owner/prepaid_buckets.cc, PrepaidBuckets::pay_from_allowance spends from one,
// PrepaidBuckets::flush has this class fill the next log entry, and PrepaidBuckets::applied calls
// applied(). OwnedBuckets calls close_all() and close_of().
//
// Threads: single-threaded (owner: PrepaidBuckets). Limits: kSpendsMax spends and kChangesMax
// changes in one entry, and kChangesMax kept allowances.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/cached_map.h"
#include "node/features/allowance/owner/allowance.h"
#include "node/store/token_store.h"

namespace brigade::node {

// The next multiple of `step`. Entries that all shards of a node propose at the same moment share
// one sync and one write to each peer.
[[nodiscard]] inline base::TimePoint next_on_grid(base::TimePoint now, base::Duration step) {
  return base::grid_before(now, step) + step;
}

class Allowances {
 public:
  static constexpr std::size_t kSpendsMax = 1024;
  static constexpr std::size_t kChangesMax = 256;
  static constexpr base::Duration kKeptIfRefillsIn = base::seconds(20);
  // A limit is busy when this many keys have waited for the log within kBusyWithin. Unless kept,
  // an allowance that saves fewer in kReviewEvery closes, so a crash costs a quiet limit nothing.
  static constexpr std::size_t kBusy = 8;
  static constexpr base::Duration kBusyWithin = base::seconds(8);
  static constexpr base::Duration kReviewEvery = base::seconds(30);
  static constexpr base::Duration kPassEvery = base::milliseconds(250);

  // Starts leading: this term's first entry is applied.
  Allowances(const TokenStore& store, Bug bug, Instant now);

  // ---- decisions ----

  // Null if the limit has none.
  [[nodiscard]] Allowance* find(std::string_view limit) {
    const auto found = open_.find(limit);
    return found == open_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const Allowance* find(std::string_view limit) const {
    const auto found = open_.find(limit);
    return found == open_.end() ? nullptr : &found->second;
  }
  // What an earlier leader left open of this limit. Nothing of it is decided until that is
  // deducted (A4).
  [[nodiscard]] Tokens inherited(std::string_view limit) const;
  // Whether one more key fits the limit's max_keys, beside `coming` others that are on their way to
  // the log. If not, the allowance is closed, so that the log alone counts the keys.
  bool fits_new_key(Allowance& allowance, std::size_t coming);

  // ---- the log ----

  // Adds the deductions that are due. Returns false if there are none.
  bool add_deductions(SpendAhead& command) const;
  // A request of this cost waits for the log. Adds an opening to the entry if one is due.
  void note_wait(const LedgerId& id, const BucketTerms& implicit, Tokens cost, SpendAhead& command,
                 Instant now);
  // Adds the openings of those that the last leader kept.
  void add_handed(SpendAhead& command, Instant now);
  // Adds what is unlogged of one key, and returns it.
  Tokens add_unlogged(const LedgerId& id, SpendAhead& command);
  // Goes on with the pass over all unlogged spends, and adds the closings that are due.
  void add_batch(SpendAhead& command, Instant now);
  void applied(const SpendAhead& command);
  // Returns whether the key was listed, in which case its credit is up to date now.
  bool settle(const LedgerId& id, ShardTime now);
  void settle(const LimitCredits& spent, ShardTime now);
  // The entry is in no log.
  void failed();

  // Closes every allowance, and opens none for a while. Returns whether all are closed; call again
  // until then. Goes before a handover and before a change of limits (A5, A6).
  bool close_all(Instant now);
  // The same for those of one declared limit.
  bool close_of(const std::string& limit, Instant now);
  // None is opened while a change of limits is on its way to the log.
  void set_changing(bool changing);
  void hand_over(Handover& handover) const;
  void inherit(const Handover& handover) { handed_ = handover.allowances; }
  // A pass has no deadline: it goes with the leader's next heartbeat.
  [[nodiscard]] base::TimePoint next_deadline(Instant now) const;

  [[nodiscard]] bool empty() const { return open_.map().empty() && inherited_.empty(); }
  // Whether the log shows an open one's unused keys as not full, as after a deduction. Unless the
  // time is logged, the next deduction would come on top.
  [[nodiscard]] bool awaits_refill() const { return awaits_refill_; }
  // Visits those of a declared limit and of the tables that are named after it.
  template <class Visit>
  void for_each_of(std::string_view limit, const Visit& visit) const {
    for (auto one = open_.map().lower_bound(limit);
         one != open_.end() && TableId(one->first).limit() == limit; ++one) {
      visit(one->second);
    }
  }
  // Whether this key of a declared limit has unlogged spends.
  [[nodiscard]] bool lists(std::string_view limit, const KeyHash& key) const {
    bool listed = false;
    for_each_of(limit,
                [&](const Allowance& one) { listed = listed || one.levels().contains(key); });
    return listed;
  }
  // Keys with unlogged spends.
  [[nodiscard]] std::size_t keys() const;

 private:
  struct Waits {
    std::size_t count = 0;
    base::TimePoint since;
  };

  // Null if the log has no table of the limit.
  [[nodiscard]] const LoggedBuckets::Limit* logged(const AllowanceChange& of) const;
  [[nodiscard]] bool may_open(const std::string& limit, const SpendAhead& command,
                              Instant now) const;
  [[nodiscard]] bool may_keep(const std::string& limit, const BucketTerms& terms) const;
  void open(AllowanceChange opening, const BucketTerms& terms, SpendAhead& command);
  void review(Allowance& allowance, bool on_time);
  void close(Allowance& allowance);
  void begin_pass(Instant now);
  // Returns false if the entry is full.
  bool pass(Allowance& allowance, KeyHash& from, Allowance::Budget& budget, SpendAhead& command);

  const TokenStore& store_;
  Bug bug_;
  base::CachedMap<std::map<std::string, Allowance, std::less<>>> open_;
  std::map<std::string, AllowanceChange, std::less<>> inherited_;
  std::map<std::string, AllowanceChange, std::less<>> kept_;  // also while closed for a handover
  std::vector<AllowanceChange> handed_;                       // not opened yet
  std::map<std::string, Waits, std::less<>> waits_;           // of limits without an allowance
  std::string closed_limit_;                                  // of the last close_of()
  base::TimePoint closed_until_{};
  std::optional<LedgerId> pass_;  // where the pass goes on
  bool closes_ = false;           // some allowance needs another pass at once
  bool changing_ = false;
  bool awaits_refill_ = false;
  base::TimePoint opens_from_{};
  base::TimePoint next_pass_;
  base::TimePoint next_review_;
};

}  // namespace brigade::node
