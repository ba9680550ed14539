// The replicated state machine of one shard. It dispatches each command to the parts that own the
// state: LimitCatalog, SessionTable, ShareLedgers, LoggedBuckets, CounterTables, StrictLimits,
// OverrideTable, SlotMarks, BanTable and NodeTable. No part keeps a reference to another, so a
// store can be copied.
//
// Applying a command is deterministic and total: whatever is in the log, every replica ends alike,
// and a command that would break an invariant is refused at apply, whoever sent it (protocol 3.1).
// Threads: single-threaded (owner: node). Limits: those of its parts.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/adaptive/store/learned_limits.h"
#include "node/features/bans/store/ban_table.h"
#include "node/features/quotas/store/quota_log.h"
#include "node/features/slots/store/slot_marks.h"
#include "node/store/change_plan.h"
#include "node/store/limit_catalog.h"
#include "node/store/limit_tables.h"
#include "node/store/logged_buckets.h"
#include "node/store/node_table.h"
#include "node/store/override_table.h"
#include "node/store/pending_writes.h"
#include "node/store/session_table.h"
#include "node/store/share_ledgers.h"
#include "node/store/strict_limits.h"
#include "node/store/sweep_pace.h"
#include "node/types/commands.h"
#include "node/types/injected_bugs.h"
#include "node/types/records.h"

namespace brigade::node {

class TokenStore {
 public:
  static constexpr std::size_t kMaxLimits = LimitCatalog::kMaxLimits;
  using AheadView = LoggedBuckets::AheadView;

  TokenStore(ShardId shard, std::uint32_t shards, Bug bug = Bug::kNone);
  [[nodiscard]] std::uint32_t shards() const { return shards_; }
  [[nodiscard]] ShardId shard() const { return shard_; }

  // Applies the command at this log index. What changed is in take_writes() afterwards.
  Outcome apply(std::uint64_t index, const Command& command);
  // Applies the first entry of a term. What the last leader had not logged is lost.
  void begin_term();
  // Makes this copy the start of a recovered shard, whose buckets lose `withhold` percent. The
  // caller stores all records. `wall_ms`: 0 if it is not known.
  void recover(int withhold, std::int64_t wall_ms);
  // Replaces everything by these records (what storage kept). False: they are not consistent, and
  // the store is of no use.
  bool restore(const std::vector<StateRecord>& records);
  // Adds a record to those restored before. False: it contradicts them, and the store is of no use.
  bool restore(const StateRecord& record);
  [[nodiscard]] std::vector<StateRecord> records() const;
  // Visits about `most` records from there on, in an order in which they can be restored. False: no
  // others follow. Requires: nothing was applied since the walk began.
  bool visit_records(RecordPosition& from, std::size_t most, const RecordVisit& visit) const;
  // The same for the records that requests change, from Part::kIds on. Commands may be applied
  // between two calls: each record that they leave as it is will be visited. Counts `most` down.
  bool visit_busy_records(RecordPosition& from, std::size_t& most, const RecordVisit& visit) const;
  [[nodiscard]] std::size_t busy_records() const;
  // Records changed since the last call, for storage to write in one batch with the applied index.
  std::vector<RecordWrite> take_writes(const Codec& codec);

  // This shard keeps the limit's ledger and tells nodes its configuration.
  [[nodiscard]] bool is_home(std::string_view limit) const { return catalog_.is_home(limit); }

  [[nodiscard]] const MetaRecord& meta() const { return meta_; }
  [[nodiscard]] const ConfigsByName& limits() const { return catalog_.limits(); }
  // Whether this replica has applied a deletion of the limit so lately that nodes may not have
  // heard of it from its home shard. It is not stored, so only proposals may depend on it.
  [[nodiscard]] bool has_just_deleted(const std::string& limit, ShardTime now) const {
    const auto found = deleted_until_.find(limit);
    return found != deleted_until_.end() && now < found->second;
  }
  // Also of a key with terms of its own, by its policy's name.
  [[nodiscard]] const ConfigRecord* limit(std::string_view name) const {
    return catalog_.limit(name);
  }
  // The limits that the command deletes, if there are such.
  [[nodiscard]] std::vector<std::string> deleted_by(const Configure& command) const {
    return catalog_.deleted_by(command);
  }
  [[nodiscard]] ChangePlan plan_change(std::string_view limit,
                                       const bucket::LimitSpec* after) const {
    return node::plan_change(limit, after, catalog_, buckets_, bug_);
  }
  [[nodiscard]] const std::map<Account, SessionRecord>& sessions() const { return sessions_.all(); }
  // Above zero: proxies have parts of its shares (protocol 5.7).
  [[nodiscard]] base::Duration linger_of(Account account) const;
  [[nodiscard]] const std::map<LedgerId, Ledger>& ledgers() const { return ledgers_.all(); }
  [[nodiscard]] const Ledger* ledger(const LedgerId& id) const { return ledgers_.find(id); }
  [[nodiscard]] const OverrideTable::ByLimitAndNode& overrides() const { return overrides_.all(); }
  // On strict limits.
  [[nodiscard]] const Reservations& reservations() const { return strict_.reservations(); }
  [[nodiscard]] const SlotMarks::ByHolder& slot_marks() const { return slot_marks_.all(); }
  [[nodiscard]] const LearnedLimits::ByLimit& learned_limits() const { return learned_.all(); }
  [[nodiscard]] const BanTable& bans() const { return bans_; }

  // ---- nodes ----
  // A replica with this id was placed: the ids up to it are used up.
  void note_replica(NodeId node, std::uint16_t generation) {
    nodes_.note_replica(node, generation);
  }
  void note_placed(const std::set<NodeId>& placed) { nodes_.note_placed(placed); }
  [[nodiscard]] std::uint16_t last_generation(NodeId node) const {
    return nodes_.last_generation(node);
  }
  [[nodiscard]] const NodeTable& nodes() const { return nodes_; }
  [[nodiscard]] bool removed(NodeId node) const { return nodes_.removed(node); }

  // ---- keys with terms of their own ----
  [[nodiscard]] const KeyLimits& key_limits() const { return catalog_.key_limits(); }
  [[nodiscard]] const LimitCatalog& catalog() const { return catalog_; }
  [[nodiscard]] const KeyGroups& key_groups() const { return catalog_.key_groups(); }
  // Whether the limit has groups, or tables of groups that it had.
  [[nodiscard]] bool has_groups(std::string_view limit) const {
    return node::has_groups(catalog_, buckets_, limit);
  }
  // The policy of a key: its own, its pattern's or its limit's. Without `text` no pattern matches.
  // Null: there is no such limit.
  [[nodiscard]] const ConfigRecord* policy_of(std::string_view limit, const KeyHash& key,
                                              std::string_view text = {}) const {
    return catalog_.policy_of(limit, key, text);
  }
  [[nodiscard]] KeyEngine engine_of(const LedgerId& id, std::string_view text,
                                    bool only_counts = false) const {
    return node::engine_of(catalog_, counters_, id, text, only_counts);
  }
  // The name of a key's bucket: that of its policy.
  [[nodiscard]] LedgerId bucket_of(const LedgerId& id, std::string_view text = {}) const {
    return catalog_.bucket_of(id, text);
  }
  // What this would change of single keys, and of which others it would end the declared terms.
  [[nodiscard]] std::vector<KeyChange> key_changes(const Configure& command) const {
    return catalog_.key_changes(command, strict_.ids(), meta_.version);
  }
  // Why it would be refused as a whole. A leader looks before it proposes one: what it says of its
  // buckets would be lost with it.
  [[nodiscard]] std::optional<std::string> mistake_in(const Configure& command) const;

  // ---- buckets that an owner decides ----
  // As StrictLimits::preview().
  [[nodiscard]] std::optional<StrictAnswer> preview(const StrictTake& take, ShardTime now) const {
    return strict_.preview(take, {catalog_, ledgers_, buckets_, counters_, now});
  }
  bool preview(std::span<const StrictTake> takes, ShardTime now,
               std::vector<StrictAnswer>& answers) const {
    return strict_.preview(takes, {catalog_, ledgers_, buckets_, counters_, now}, answers);
  }
  [[nodiscard]] const StrictLimits& strict() const { return strict_; }
  [[nodiscard]] const RequestIds& request_ids() const { return strict_.ids(); }
  [[nodiscard]] std::size_t refundable_buckets() const { return strict_.refunds().size(); }
  [[nodiscard]] const LoggedBuckets& buckets() const { return buckets_; }
  [[nodiscard]] const CounterTables& counters() const { return counters_; }
  // The key's counter as the log has it, up to date.
  [[nodiscard]] bucket::Counter counter(const CounterTables::Table& table,
                                        const KeyHash& key) const {
    return table.is_converting() ? converted_counter(table, key, catalog_, buckets_, meta_.stamp)
                                 : table.stored(key);
  }
  // Whether a quota's key has a plan that ends by then, for which its requests wait (Y3).
  [[nodiscard]] bool awaits_plan(const std::string& limit, const KeyHash& key,
                                 std::int64_t wall_ms) const;
  // Whether the limit of the policy with this name has counters, and so no buckets to spend from.
  [[nodiscard]] bool has_counters(std::string_view policy) const {
    return counters_.counting(TableId(policy).limit()) != nullptr;
  }
  // What the limit says, or the default where none of that name is declared.
  [[nodiscard]] std::size_t max_keys(std::string_view limit) const {
    return catalog_.max_keys(limit);
  }
  // See LoggedBuckets::ahead().
  [[nodiscard]] std::optional<AheadView> ahead(std::string_view limit, const KeyHash& key,
                                               const BucketTerms& implicit, ShardTime now) const {
    return buckets_.ahead(limit, key, implicit, catalog_, now);
  }
  // Nodes have shares still of a limit that is not spread any more: it begins when they are back.
  [[nodiscard]] bool shares_outstanding(const std::string& limit) const;

  void check_invariants() const;

 private:
  Outcome apply_one(std::uint64_t index, const OpenSession& command);
  Outcome apply_one(std::uint64_t index, const ReturnSession& command);
  Outcome apply_one(std::uint64_t index, const ReclaimSession& command);
  Outcome apply_one(std::uint64_t index, const ChangeShares& command);
  Outcome apply_one(std::uint64_t index, const Configure& command);
  Outcome apply_one(std::uint64_t index, const StrictBatch& command);
  Outcome apply_one(std::uint64_t index, const SetOverride& command);
  Outcome apply_one(std::uint64_t index, const ClearOverride& command);
  Outcome apply_one(std::uint64_t index, const Handover& command);
  Outcome apply_one(std::uint64_t index, const RemoveNode& command);
  Outcome apply_one(std::uint64_t index, const SpendAhead& command);
  Outcome apply_one(std::uint64_t index, const RaiseVersion& command);
  bool spend_ahead(const AheadSpend& spend);
  Outcome apply_one(std::uint64_t index, const MarkSlots& command);
  Outcome apply_one(std::uint64_t index, const ChangeBans& command);
  Outcome apply_one(std::uint64_t index, const LogCounters& command);
  // The replica sees to these: they change nothing.
  static Outcome apply_one(std::uint64_t, const CancelHandover&) { return {}; }
  static Outcome apply_one(std::uint64_t, const CheckState&) { return {}; }
  static Outcome apply_one(std::uint64_t, const StateChecked&) { return {}; }

  LimitTables tables_of(std::string_view name) {
    return {{catalog_, buckets_, strict_, meta_.stamp, bug_}, name};
  }
  // Moves shard time forward, and sweeps for the time that has passed.
  void advance(ShardTime stamp);
  QuotaRecords quota_records() { return {buckets_, counters_}; }
  QuotaLog quotas() { return {strict_, {catalog_, ledgers_, buckets_, counters_, meta_.stamp}}; }
  void end_session(Account account, const std::vector<ReturnedTokens>& returned);
  // Sweeps before a command that can add so many keys.
  void sweep_buckets(std::size_t spends);
  void sweep(const SweepPace::Budget& budget);
  void note_deletions(const std::vector<std::string>& limits);
  void begin_bans(const std::vector<BanRecord>& begun);
  // Call before the command's resets are remembered. Returns whether a ban was lifted.
  bool lift_bans_reset_by(const Configure& command);
  void forget_texts_of_bans(const Configure& command);
  // Whether the change is the reset of a key that is blocked, which is refused.
  [[nodiscard]] bool resets_blocked_key(const KeyChange& change) const;
  // Call before the step changes the phase of the restore.
  void restore_bans(const Restore& step);
  // Starts or stops counting the use of these limits, and recounts the room in their tables.
  void follow_declared(const std::vector<std::string_view>& declared, bool counts_use = true);
  // A leader has given its credit back with these. Notes the loss if they had no room for all.
  void note_returned(const std::vector<LimitBuckets>& buckets,
                     const std::vector<LimitCredits>& credits);
  // Visits `most` from the one with the number `next` on, and counts both. False: no others follow.
  bool visit_others(std::uint64_t& next, std::size_t& most, const RecordVisit& visit) const;

  ShardId shard_;
  std::uint32_t shards_;
  Bug bug_;
  MetaRecord meta_;
  LimitCatalog catalog_;
  SessionTable sessions_;
  ShareLedgers ledgers_;
  LoggedBuckets buckets_;
  CounterTables counters_;
  SweepPace pace_;
  StrictLimits strict_;
  OverrideTable overrides_;
  SlotMarks slot_marks_;
  LearnedLimits learned_;
  BanTable bans_;
  NodeTable nodes_;
  PendingWritesOf<MetaRecord> writes_;
  std::map<std::string, ShardTime> deleted_until_;
};

}  // namespace brigade::node
