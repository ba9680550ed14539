// The replicated state machine of one shard: limits, sessions, ledgers, buckets that an owner
// decides, overrides.
//
// Applying a command is deterministic and total: whatever is in the log, every replica ends alike,
// and a command that would break an invariant is refused at apply, whoever sent it (protocol 3.1).
// Threads: single-threaded (owner: node). Limits: kMax... below; refused beyond.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/cached_map.h"
#include "node/store/key_limits.h"
#include "node/store/logged_buckets.h"
#include "node/store/request_ids.h"
#include "node/types/commands.h"
#include "node/types/injected_bugs.h"
#include "node/types/key_space.h"
#include "node/types/ledger.h"
#include "node/types/records.h"
#include "node/types/reservations.h"

namespace brigade::node {

// Its buckets are logged ahead: an owner decides it, and it takes more than 10 s to fill up.
[[nodiscard]] bool logs_ahead(const bucket::LimitSpec& spec);

class TokenStore {
 public:
  static constexpr std::size_t kMaxLimits = 10'000;
  static constexpr std::size_t kMaxSessions = 10'000;
  static constexpr std::size_t kMaxNodes = 10'000;  // known by a record, removed ones included
  static constexpr base::Duration kMaxLinger = base::seconds(60);
  // Reservations on strict limits, settled ones included; each is an id of Reservations::kWindow.
  static constexpr std::size_t kMaxReservations = 65'536;

  TokenStore(ShardId shard, std::uint32_t shards, Bug bug = Bug::kNone);
  [[nodiscard]] ShardId shard() const { return shard_; }

  // Applies the command at this log index. What changed is in take_writes() afterwards.
  Outcome apply(std::uint64_t index, const Command& command);
  // Replaces everything by these records (what storage kept). False: they are not consistent, and
  // the store is of no use.
  bool restore(const std::vector<StateRecord>& records);
  // Adds a record to those restored before. False: it contradicts them, and the store is of no use.
  bool restore(const StateRecord& record);
  [[nodiscard]] std::vector<StateRecord> records() const;
  // Visits about `most` records from there on, in an order in which they can be restored. False: no
  // others follow. Requires: nothing was applied since the walk began.
  bool visit_records(RecordPosition& from, std::size_t most, const RecordVisit& visit) const;
  // Records changed since the last call, for storage to write in one batch with the applied index.
  std::vector<RecordWrite> take_writes(const Codec& codec);

  // This shard keeps the limit's ledger and tells nodes its configuration.
  [[nodiscard]] bool is_home(std::string_view limit) const {
    return ShardMap::home_of(limit, shards_) == shard_;
  }

  [[nodiscard]] const MetaRecord& meta() const { return meta_; }
  [[nodiscard]] const ConfigsByName& limits() const { return limits_.map(); }
  // Also of a key with terms of its own, by its policy's name.
  [[nodiscard]] const ConfigRecord* limit(std::string_view name) const;
  // The limits that the command deletes, if there are such.
  [[nodiscard]] std::vector<std::string> deleted_by(const Configure& command) const;
  // A limit changes from one to the other, and nothing changes for its buckets.
  [[nodiscard]] static bool keeps_buckets(const bucket::LimitSpec& from,
                                          const bucket::LimitSpec& to);
  [[nodiscard]] const std::map<Account, SessionRecord>& sessions() const { return sessions_; }
  // Above zero: proxies have parts of its shares (protocol 5.7).
  [[nodiscard]] base::Duration linger_of(Account account) const;
  [[nodiscard]] const std::map<LedgerId, Ledger>& ledgers() const { return ledgers_; }
  [[nodiscard]] const Ledger* ledger(const LedgerId& id) const;
  [[nodiscard]] const std::map<std::pair<std::string, NodeId>, SetOverride>& overrides() const {
    return overrides_;
  }
  // On strict limits.
  [[nodiscard]] const Reservations& reservations() const { return reservations_; }

  // ---- nodes ----
  // A replica with this id was placed: the ids up to it are used up.
  void note_replica(NodeId node, std::uint16_t generation);
  [[nodiscard]] std::uint16_t last_generation(NodeId node) const;
  [[nodiscard]] bool removed(NodeId node) const;

  // ---- keys with terms of their own (token_store_keys.cc) ----
  [[nodiscard]] const KeyLimits& key_limits() const { return key_limits_; }
  // The policy of a key: its own or its limit's. Null: there is no such limit.
  [[nodiscard]] const ConfigRecord* policy_of(std::string_view limit, const KeyHash& key) const {
    const ConfigRecord* own = key_limits_.find(key);
    return own != nullptr ? own : this->limit(limit);
  }
  // The name of a key's bucket: that of its policy.
  [[nodiscard]] LedgerId bucket_of(const LedgerId& id) const {
    const ConfigRecord* own = key_limits_.find(id.key);
    return {.limit = own != nullptr ? own->spec.name : id.limit, .key = id.key};
  }
  // What this would change of single keys, and of which others it would end the declared terms.
  [[nodiscard]] std::vector<KeyChange> key_changes(const Configure& command) const;
  // Why it would be refused as a whole. A leader looks before it proposes one: what it says of its
  // buckets would be lost with it.
  [[nodiscard]] std::optional<std::string> mistake_in(const Configure& command) const;

  // ---- buckets that an owner decides (token_store_buckets.cc) ----
  [[nodiscard]] const LoggedBuckets& buckets() const { return buckets_; }
  // What the limit says, or the default where none of that name is declared.
  [[nodiscard]] std::size_t max_keys(std::string_view limit) const;
  // A key's bucket as of `now`, whether or not it was ever spent from.
  struct AheadView {
    BucketTerms terms;
    Tokens level;  // may be below zero, by the overdraft
    // Null: it was never spent from, or is as good as that. Valid until a command is applied.
    bucket::Prepaid* credit = nullptr;
    bool room = true;  // a chunk of it would find its place
  };
  // `implicit`: what the limit's name stands for, if nobody declared it. Nothing where the limit
  // is not logged ahead, or its name stands for something else.
  [[nodiscard]] std::optional<AheadView> ahead(std::string_view limit, const KeyHash& key,
                                               const BucketTerms& implicit, ShardTime now) const;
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
  // The replica sees to these: they change nothing.
  static Outcome apply_one(std::uint64_t, const CancelHandover&) { return {}; }
  static Outcome apply_one(std::uint64_t, const CheckState&) { return {}; }
  static Outcome apply_one(std::uint64_t, const StateChecked&) { return {}; }

  [[nodiscard]] Ledger::Filling filling_of(const bucket::LimitSpec& spec) const;
  Applied change(std::uint64_t index, const ShareChange& change);
  void put_limit(std::uint64_t index, const bucket::LimitSpec& spec);
  // As another shard has decided it.
  void copy_limit(const ConfigRecord& decided);
  void set_limit(const ConfigRecord& config);
  // False: there was none. Its reservations are forgotten by the caller, of all limits at once.
  bool drop_limit(std::uint64_t index, const std::string& name);
  // Of this limit, and of this node.
  void drop_overrides(std::string_view limit, NodeId node = {});
  // Null: the limit was not there, or is no longer.
  void change_buckets(const bucket::LimitSpec* before, const bucket::LimitSpec* after);
  void forget_owed(const std::string& name);  // an injected bug
  void change_keys(std::uint64_t index, const Configure& command, Outcome& outcome);
  // Why it is refused; empty: it is not.
  std::string change_key(std::uint64_t index, const KeyChange& change);
  std::string reset_bucket(const KeyChange& change);
  void move_bucket(const KeyHash& key, const bucket::LimitSpec& from, const bucket::LimitSpec& to);
  // Of a limit that changed, or ends.
  void follow_limit(const ConfigRecord& limit);
  void end_keys(const std::string& limit);
  void share_out(const bucket::LimitSpec& spec);
  void take_back(const std::string& name, Tokens spent);
  void load_buckets(const Configure& command);
  bool begin_window(const AheadSpend& spend);
  [[nodiscard]] std::int64_t window_of(const std::string& limit, const KeyHash& key) const;
  bool spend_ahead(const AheadSpend& spend);
  void put_back(const std::vector<LimitCredits>& credits);
  void sweep_buckets(std::size_t spends);
  void configure_ledger(const std::string& limit, Rate rate, Tokens burst);
  // Deletes a lowered ledger once every account is gone.
  void settle_dropped(const LedgerId& id);
  StrictAnswer take_strict(const StrictTake& take);
  std::optional<StrictAnswer> taken_before(const StrictTake& take);
  // At least that much below zero.
  [[nodiscard]] Tokens strict_level(const LedgerId& id, Tokens debt = {}) const;
  StrictRefundsRecord cut_refundable(const LedgerId& id, Tokens burst);
  void put_refunds(const StrictRefundsRecord& refunds);
  void forget_refunds(const LedgerId& id);
  void forget_reservations(const std::set<std::string>& limits);  // they stay spent
  Settled give_back(const StrictSettle& settle);
  Settled settle_one(const StrictSettle& settle);
  void keep_reservations();
  void forget_old_ids(std::size_t takes);
  void end_session(Account account, const std::vector<ReturnedTokens>& returned);
  void advance(ShardTime stamp);
  void visit_others(const RecordVisit& visit) const;
  void touch(StateRecord record);
  void drop(const StateRecord& record);

  ShardId shard_;
  std::uint32_t shards_;
  Bug bug_;
  MetaRecord meta_;
  base::CachedMap<ConfigsByName> limits_;
  std::map<Account, SessionRecord> sessions_;
  std::map<LedgerId, Ledger> ledgers_;
  KeyLimits key_limits_;
  LoggedBuckets buckets_;
  std::map<LedgerId, StrictRefundsRecord> refunds_;  // where something may come back
  RequestIds strict_ids_;
  Reservations reservations_;
  std::map<std::pair<std::string, NodeId>, SetOverride> overrides_;
  std::map<NodeId, NodeRecord> nodes_;
  std::map<std::string, std::optional<StateRecord>> writes_;  // by key; nullopt: dropped
};

}  // namespace brigade::node
