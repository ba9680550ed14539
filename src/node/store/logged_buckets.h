// The replicated buckets of limits that an owner decides: all but spread ones (protocol 6.1).
//
// What the log knows of them depends on how durable they are (protocol 6.3):
//   each    strict limits: every decision
//   ahead   what takes more than 10 s to fill up: what its owner may spend, before it is spent
//   never   the rest: what its owner said when the limit was last changed. Nobody relies on the
//           levels; after a crash its keys start empty, and owe what Limit::worst_case says
//
// A limit that ended, or refuses everything, has a size of zero here, until all that was spent of
// it has drained at its last rate. So has the other table of a limit that changed its `per`.
//
// A chunk may overdraw its bucket by what is minted in kOverdraft. While a chunk is on its way to
// the log, its bucket goes on minting; of a full bucket's last token, a part would come back before
// it could be spent, and a cost of b could never be logged as a whole.
//
// A sweep drops keys that are full again, and ended limits with their last key. It looks at some
// keys per command, and the next one goes on behind them; it depends on nothing but the records and
// shard time, so every replica does alike. SweepPace decides how many.
//
// Threads: single-threaded (owner: token store). Time: shard time, which runs derated already.
// Limits: kMaxKeys, kMaxImplicit; refused beyond, except a limit's first key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/cached_map.h"
#include "bucket/key_buckets.h"
#include "node/features/quotas/store/v9/usage_tables.h"
#include "node/store/limit_catalog.h"
#include "node/types/injected_bugs.h"
#include "node/types/records.h"

namespace brigade::node {

class LoggedBuckets {
 public:
  static constexpr std::size_t kMaxKeys = 4'000'000;
  static constexpr std::size_t kMaxImplicit = 10'000;
  // The most that a sweep looks at: so many keys, and so many more for each that its command may
  // add.
  static constexpr std::size_t kLookedAt = 1024;
  static constexpr std::size_t kLookedAtPerSpend = 8;
  static constexpr std::size_t kLimitsLookedAt = 256;
  // The longest way to the log after which a chunk still covers what it was taken for.
  static constexpr base::Duration kOverdraft = base::seconds(1);

  using Name = std::pair<std::string, bool>;  // and whether it is `per: key`
  // How many keys and limits a sweep may look at.
  struct SweepBudget {
    std::size_t keys = 0;
    std::size_t limits = 0;
  };

  // How a limit is declared here.
  struct Terms {
    bool per_key = false;
    bool implicit = false;  // CL.THROTTLE: no configuration declares it
    bool ahead = false;     // logged ahead
    BucketTerms bucket;
    Tokens debt = {};  // how far below zero a level may be
  };
  struct Limit {
    bool implicit = false;
    bool ahead = false;
    // What a key without a record may owe. Before cluster version 10: the most that any key may.
    Tokens unseen_owed;
    std::int64_t window = 0;  // which one has begun; 0: not known
    bucket::KeyBuckets keys;
    Tokens allowance = {};  // what any key may have spent beyond its level here
    // Not 0: the table is mixed. It may have records of keys that belong to another group now,
    // until its meter has this reading.
    std::int64_t mixed_until = 0;

    // Whether the default level `fresh` may stand in for a record. A key that has left a mixed
    // table is held back only by its record (G3).
    [[nodiscard]] bool may_forget(const bucket::Spent& fresh) const {
      return mixed_until == 0 || fresh == bucket::Spent{};
    }
    // Every key has spent this much, and has paid nothing of what it was logged to owe.
    [[nodiscard]] bucket::KeyListing worst_case(Tokens spent) const;
  };

  // A key's bucket as of some time, whether or not it was ever spent from.
  struct AheadView {
    BucketTerms terms;
    Tokens level;  // may be below zero, by the overdraft
    // Null: it was never spent from, or is as good as that. Valid until a command is applied.
    bucket::Prepaid* credit = nullptr;
    bool room = true;   // a chunk of it would find its place
    bool owes = false;  // since its limit was lowered (protocol 4.4)
  };

  explicit LoggedBuckets(Bug bug = Bug::kNone) : bug_(bug) {}

  // Call whenever the shard's cluster version is set.
  void follow_version(ClusterVersion version) {
    version_ = version;
    const bool keeps = version >= kKeptRecordsVersion && bug_ != Bug::kFullerRecordDropped;
    forgets_ = keeps ? bucket::Forget::kEqual : bucket::Forget::kAsFull;
  }
  // Which records are dropped, here and in the owner's tables (protocol 6.8).
  [[nodiscard]] bucket::Forget forgets() const { return forgets_; }
  // From kKeptRecordsVersion on.
  [[nodiscard]] bool keeps_records() const { return forgets_ == bucket::Forget::kEqual; }
  [[nodiscard]] ClusterVersion version() const { return version_; }

  // ---- limits ----

  // The limit has these terms from now on; what was spent stays spent. False: there is no room for
  // another implicit one.
  bool declare(std::string_view limit, const Terms& terms, ShardTime now);
  // It ended: what was spent drains at its last rate, or at `rate` if it had none. Nothing happens
  // if it is not known.
  void end(std::string_view limit, bool per_key, ShardTime now, Rate rate = {});
  // A window has begun: every key is whole again, less its debt. One that is not later than the
  // last changes nothing, and so does the first one: nobody knows what was spent in it. 0: the next
  // one is the first.
  bool begin_window(std::string_view limit, bool per_key, std::int64_t window, ShardTime now);
  // Forgets what was spent: it is known elsewhere from now on.
  void drop(std::string_view limit, bool per_key);
  // Of a limit that is known: its keys have spent this, in place of what is known of them.
  void load(std::string_view limit, bool per_key, const bucket::KeyListing& listing, ShardTime now);
  // Clears what any key of the limit owes.
  void forget_owed(const std::string& name, ShardTime now);
  // Clears what was logged as owed, where the listing of a Handover shows that it is paid.
  void note_paid(const LimitBuckets& listed, ShardTime now);
  // The last share of a limit that is no longer spread is back: its bucket starts with `spent`.
  void take_back(const std::string& name, Tokens spent, ShardTime now);
  // The only bucket of a limit without keys.
  [[nodiscard]] static LedgerId whole_of(const std::string& limit);

  // ---- keys of limits that are known ----

  [[nodiscard]] static Tokens overdraft(const BucketTerms& terms) {
    return terms.rate.over(kOverdraft);
  }
  // Takes `amount` out of a key that has it, or all but `over`. False: nothing changed, because the
  // limit is not known, has not as much, or no room for one more key among `max_keys`.
  bool spend(const LedgerId& id, Tokens amount, Tokens over, std::size_t max_keys, ShardTime now);
  // Like spend(), and counts it as the key's use.
  bool use(const LedgerId& id, Tokens amount, Tokens over, std::size_t max_keys, ShardTime now) {
    const bool spent = spend(id, amount, over, max_keys, now);
    if (spent && !usage_.empty()) {
      usage_.count({id.limit, find(id.limit, id.key)->window, id.key, amount}, *this);
    }
    return spent;
  }
  // Of what was spent; a key that is full again gets nothing.
  void put_back(const LedgerId& id, Tokens amount, ShardTime now);
  void set(const LedgerId& id, const bucket::Spent& spent, ShardTime now);
  // `next` is where to begin, and where to go on. Returns the keys that were dropped.
  std::vector<LedgerId> sweep(LedgerId& next, const SweepBudget& budget,
                              const LimitCatalog& catalog, ShardTime now);
  // The limits that were declared or erased, or gained or lost keys, since the last call.
  std::set<Name> take_resized() { return std::exchange(resized_, {}); }

  // ---- groups (protocol 4.11); a table is named like its policy ----

  // The tables for keys of the limit itself and of its present and former groups.
  [[nodiscard]] std::vector<std::string> tables_of(std::string_view limit) const;
  [[nodiscard]] bool has_group_tables(std::string_view limit) const;
  [[nodiscard]] std::set<std::string> limits_with_groups() const;
  // Any key of the table may belong to another group from now on.
  void mark_mixed(const std::string& table, ShardTime now);
  [[nodiscard]] const std::set<std::string, std::less<>>& mixed() const { return mixed_; }
  // The other mixed tables of the same limit that have a record of the key. Before cluster
  // version 10, only those in which it has spent something.
  [[nodiscard]] std::vector<std::string> left_behind(std::string_view table, const KeyHash& key,
                                                     ShardTime now) const;
  void erase_key(const LedgerId& id);

  // ---- by an operator's hand ----

  // Fills the key's bucket. Its record stays as long as it would have, and so does its place among
  // `max_keys` (protocol 4.10), or until `kept` more was minted if that is longer.
  void reset(const LedgerId& id, ShardTime now, Tokens kept = {});
  // Takes this part of its size from every bucket (protocol 3.12). It notes no writes: the caller
  // stores all records.
  void withhold(int percent, const LimitCatalog& catalog, ShardTime now);

  // ---- backups and restores ----

  // The first `most` names from there on, without those of keys' own policies.
  [[nodiscard]] std::vector<std::string> names_from(std::string_view from, std::size_t most) const;
  // Every key of the limit that has no record has spent at least this much.
  void raise_fresh(std::string_view limit, const bucket::Spent& spent, ShardTime now);
  // Deletes up to `most` records. Requires: no limit is declared.
  void erase_some(std::size_t most);

  // ---- what is logged ahead ----

  // `implicit`: what the limit's name stands for, if nobody declared it. Nothing where the limit
  // is not logged ahead, or its name stands for something else.
  [[nodiscard]] std::optional<AheadView> ahead(std::string_view limit, const KeyHash& key,
                                               const BucketTerms& implicit,
                                               const LimitCatalog& catalog, ShardTime now) const;
  // Applies one item of a SpendAhead entry: a chunk, a return, or a new window. False: refused.
  bool spend_ahead(const AheadSpend& spend, const LimitCatalog& catalog, const MetaRecord& meta);
  // Opens, closes or deducts an allowance (protocol 6.15). Does nothing to a limit that is not
  // logged ahead.
  void change_allowance(const AllowanceChange& change, ShardTime now);
  // Logs what was spent from an open allowance. The requests are answered already, so max_keys
  // cannot refuse them.
  void log_spent(const LimitCredits& spent, ShardTime now);
  // The allowances that are open.
  [[nodiscard]] std::vector<AllowanceChange> allowances() const;
  // Returns the credits that an owner did not spend.
  void put_back(const std::vector<LimitCredits>& credits, ShardTime now);

  // ---- views ----

  // Null: the table is not known.
  [[nodiscard]] const Limit* find(TableId table) const;
  [[nodiscard]] const Limit* find(std::string_view limit, const KeyHash& key) const {
    return find(TableId(limit, !KeySpace::is_whole(key)));
  }
  // May be below zero, by the overdraft. Zero where the limit is not known.
  [[nodiscard]] Tokens level(const LedgerId& id, ShardTime now) const;
  [[nodiscard]] bool has_room(const Limit& limit, std::size_t max_keys) const {
    return limit.keys.size() < max_keys && (keys_ < kMaxKeys || limit.keys.empty());
  }
  [[nodiscard]] bool has_room_for_implicit() const {
    return implicit_ < kMaxImplicit && keys_ < kMaxKeys;
  }
  [[nodiscard]] std::size_t keys() const { return keys_; }
  [[nodiscard]] std::size_t limits() const { return limits_.size(); }
  [[nodiscard]] std::size_t implicit_limits() const { return implicit_; }

  // Visits a limit's own table and those that are named after it, from the name `from` on, until
  // `visit(name, table)` returns false.
  template <class Visit>
  void walk_tables(const std::string& limit, const std::string& from, bool per_key,
                   const Visit& visit) const {
    for (auto one = limits_.map().lower_bound(TableId(std::max(limit, from), false));
         one != limits_.end() && TableId(one->first.first).limit() == limit; ++one) {
      if (one->first.second == per_key && !visit(one->first.first, one->second)) {
        return;
      }
    }
  }
  // What the keys of limits with windows have used. Spends and returns here are counted in it.
  [[nodiscard]] const UsageTables& usage() const { return usage_; }
  [[nodiscard]] UsageTables& usage() { return usage_; }

  // What was logged of keys and not spent: known to whoever leads, who begins without any.
  void forget_prepaid() const;

  // ---- records ----

  using Position = RecordPosition::Bucket;
  // Visits `most` records from there on. False: no others follow.
  bool visit_records(Position& from, std::size_t most, const RecordVisit& visit) const;
  // False: it contradicts what was restored before. A limit comes before its keys.
  bool restore(const BucketsRecord& record);
  bool restore(const BucketRecord& record);
  // Adds what changed since the last call, as it is now: each record once.
  void take_writes(const Codec& codec, std::vector<RecordWrite>& writes);

  void check_invariants() const;

 private:
  static TableId id_of(TableId table) { return table; }
  static TableId id_of(const Name& name) { return TableId(name.first, name.second); }
  struct ByName {
    using is_transparent = void;
    bool operator()(const auto& a, const auto& b) const { return id_of(a) < id_of(b); }
  };
  struct SameName {
    bool operator()(const auto& a, const auto& b) const { return id_of(a) == id_of(b); }
  };
  using Limits = base::CachedMap<std::map<Name, Limit, ByName>, SameName>;

  // Does something with a limit's keys, and sees to it that it is written.
  template <class Act>
  void touch(Limits::value_type& named, const Act& act);
  // The key's bucket changed, or was dropped.
  void write(const Limits::value_type& named, const KeyHash& key) {
    changed_[named.first].push_back(key);
  }
  void erase(Limits::iterator limit);
  [[nodiscard]] bucket::Forget forgets_in(std::string_view table,
                                          const LimitCatalog& catalog) const;
  // Ends the mark of a mixed table when all records from before it have drained.
  void review_mixed(Limits::value_type& named);
  bool begin_window(const AheadSpend& spend, const LimitCatalog& catalog, const MetaRecord& meta);
  [[nodiscard]] static BucketsRecord record_of(const Limits::value_type& named);

  Bug bug_;
  ClusterVersion version_ = MetaRecord().version;
  bucket::Forget forgets_ = bucket::Forget::kAsFull;
  Limits limits_;
  UsageTables usage_;
  std::size_t keys_ = 0;
  std::size_t implicit_ = 0;
  std::map<Name, std::vector<KeyHash>> changed_;  // limits, and their keys
  std::set<Name> resized_;
  std::set<std::string, std::less<>> mixed_;
};

}  // namespace brigade::node
