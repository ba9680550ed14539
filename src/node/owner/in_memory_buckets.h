// The owner of LimitKind::kInMemory: buckets that refill within 10 s and live only in the leader's
// memory (protocol 3.8 and 6.8). Keys that are asked for all the time are lent to other nodes.
//
// A term continues from the last leader's handover. Without one, every bucket starts empty, except
// where nobody can have spent before. A limit that changes continues from what its leader logged.
//
// Threads: single-threaded (owner: OwnedBuckets). Limits: kMaxImplicit implicit limits; max_keys
// for each limit.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/hashed_name.h"
#include "bucket/key_buckets.h"
#include "node/owner/key_lender.h"
#include "node/owner/owner_term.h"
#include "node/owner/shard_clock.h"
#include "node/store/token_store.h"
#include "node/types/key_request.h"
#include "node/types/messages.h"
#include "node/types/reservations.h"

namespace brigade::node {

using LimitNames = std::set<std::string, std::less<>>;

class InMemoryBuckets {
 public:
  // Implicit limits (CL.THROTTLE) known at once; refused beyond.
  static constexpr std::size_t kMaxImplicit = 10'000;

  // The buckets of one limit.
  struct Table {
    bucket::KeyBuckets keys;
    bool implicit = false;                 // nobody declares it
    const ConfigRecord* config = nullptr;  // the store's; null: an implicit limit
    bucket::LimitSpec spec = {};           // as of the last follow()
    KeyHash swept = {};
  };

  // All must outlive this. Nothing is spent of the limits in `awaiting_shares`.
  InMemoryBuckets(const TokenStore& store, const OwnerTerm& term, Reservations& reservations,
                  const LimitNames& awaiting_shares, Instant now);

  // ---- decisions ----

  // Null if the limit has no table here.
  [[nodiscard]] Table* find(const base::HashedName& limit) {
    const auto found = tables_.find(limit);
    return found == tables_.end() ? nullptr : &found->second;
  }
  // Finds the table, or makes that of an implicit limit. Null if there is no room for another.
  Table* table_for(std::string_view limit, const bucket::LimitSpec& spec, Instant now);
  // What the keys of an implicit limit without a table have spent.
  [[nodiscard]] bucket::Spent implicit_spent(const bucket::LimitSpec& spec, Instant now) const;
  void decide(Table& table, const bucket::LimitSpec& spec, const KeyRequest& take, Instant now,
              DecisionReply& reply);
  // Keeps level + leased + refundable <= size. Call before anything else touches the key.
  void cut(Table& table, std::string_view limit, const KeyHash& key, Instant now);

  // ---- token leases ----

  // `spec` is that of `id`, the key's bucket. The lease ends within `lasts` on any clock.
  LeaseReply lend(NodeId holder, const LeaseRequest& request, const LedgerId& id,
                  const bucket::LimitSpec& spec, base::Duration lasts, Instant now);
  void hear(NodeId holder, const LeaseReturn& back, Instant now);
  // Lends nothing for a while. Returns whether all leases have ended.
  bool stop_lending(Instant now);
  bool stop_lending(const KeyHash& key, Instant now);
  [[nodiscard]] Tokens lent(const KeyHash& key) const { return lender_.out(key); }

  // ---- changes and handovers; `room` counts down the keys that the entry can still list ----

  // Adds the buckets of the limits that the entry changes.
  void reconfigure(const LimitNames& changed, Configure& entry, std::size_t& room, Instant now);
  // Adds the bucket of one key. Returns false if that bucket is not kept here.
  bool reconfigure_key(const LedgerId& bucket, Configure& entry, Instant now);
  void hand_over(Handover& handover, std::size_t& room, Instant now);
  // Follows the store after a change: for all limits, for one, or for one key's bucket. If `known`
  // is false, a limit that is new here starts empty.
  void follow_all(bool known, Instant now);
  void follow(const std::string& limit, Instant now);
  void follow_key(const LedgerId& bucket, Instant now);
  // The log has moved the key's record to another table.
  void follow_move(const KeyMove& move, Instant now);
  void forget_key(const LedgerId& bucket);
  // Loads a table from the log again: its last share has come back, or its limit was regrouped.
  void reload(const std::string& limit, Instant now);
  // Replaces all tables by those that a restore has put into the log. `age` is the backup's.
  void reload_all(base::Duration age, Instant now);

  // ---- upkeep and state ----

  // Ends leases, and forgets keys that are full.
  void sweep(Instant now);
  [[nodiscard]] std::size_t bytes() const;
  [[nodiscard]] const base::NameMap<Table>& tables() const { return tables_; }
  // Nothing if the bucket is not kept here.
  [[nodiscard]] std::optional<Tokens> level(const LedgerId& bucket, Instant now) const;
  void check_invariants() const;

 private:
  [[nodiscard]] const LoggedBuckets::Limit* logged_table(const LedgerId& bucket) const;
  // All leases of keys have ended after this, by any clock.
  static constexpr base::Duration kStopsLending = base::milliseconds(250);

  void inherit(const Handover& handover, Instant now);
  // Nothing of it is spent, neither here nor as the log has it.
  [[nodiscard]] bool is_unspent(const std::string& name, const Table& table, Instant now) const;
  void cut(Table& table, std::string_view limit, Instant now);
  [[nodiscard]] bool lacks_memory(const Table& table, std::string_view limit,
                                  const KeyHash& key) const {
    return memory_->is_short() && !table.keys.contains(key) &&
           !memory_->admits(store_, {.table = limit, .key = key, .unlogged = table.keys.size()});
  }
  // As the log has them, or, where that is not to be relied on, empty.
  [[nodiscard]] bucket::KeyBuckets logged(const bucket::LimitSpec& spec, bool known,
                                          Instant now) const;
  [[nodiscard]] bucket::Forget forgets() const { return store_.buckets().forgets(); }
  [[nodiscard]] LimitBuckets listing(const std::string& name, const Table& table, std::size_t most,
                                     Instant now) const;
  void say_all(const LimitNames& names, std::vector<LimitBuckets>& out, std::size_t& room,
               Instant now) const;
  // Its limit is deleted, or is of another kind now.
  [[nodiscard]] bool has_ended(const std::string& name, const Table& table) const;
  void follow_limit(const ConfigRecord& config, bool known, Instant now);
  [[nodiscard]] base::Duration unbroken(Instant now) const;
  void settle_leases(Instant now);

  const TokenStore& store_;
  Reservations& reservations_;
  const LimitNames& awaiting_shares_;
  ShardClock clock_;
  Drift drift_;
  Bug bug_;
  base::TimePoint unbroken_since_;  // slow clock: leaders have handed over ever since
  base::NameMap<Table> tables_;
  std::string swept_limit_;  // where the next sweep goes on
  KeyLender lender_;
  std::shared_ptr<MemoryBudget> memory_;
};

}  // namespace brigade::node
