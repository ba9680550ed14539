// The policies that a shard knows: the declared limits, their groups, and keys with their own
// terms. It holds configuration only. LimitTransitions adjusts buckets and ledgers when a policy
// changes.
//
// Threads: single-threaded (owner: token store). Limits: kMaxLimits; see mistake_in().
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/cached_map.h"
#include "node/store/key_limits.h"
#include "node/store/pending_writes.h"
#include "node/store/request_ids.h"
#include "node/types/injected_bugs.h"
#include "node/types/key_space.h"
#include "node/types/records.h"

namespace brigade::node {

class LimitCatalog {
 public:
  static constexpr std::size_t kMaxLimits = kDeclaredLimitsMax;

  LimitCatalog(ShardId shard, std::uint32_t shards, Bug bug)
      : shard_(shard), shards_(shards), bug_(bug) {}

  // ---- look-ups; null: there is no such limit ----

  // This shard keeps the limit's ledger and tells nodes its configuration.
  [[nodiscard]] bool is_home(std::string_view limit) const {
    return ShardMap::home_of(limit, shards_) == shard_;
  }
  [[nodiscard]] const ConfigsByName& limits() const { return limits_.map(); }
  [[nodiscard]] const KeyLimits& key_limits() const { return key_limits_; }
  [[nodiscard]] const KeyGroups& key_groups() const { return key_groups_; }
  // A declared limit.
  [[nodiscard]] const ConfigRecord* declared(std::string_view name) const;
  // A declared limit, or the policy of a group or of a key with its own terms, by its name.
  [[nodiscard]] const ConfigRecord* limit(std::string_view name) const;
  // The policy of a key: its own, its plan's, its pattern's or its limit's. Without `text` no
  // pattern matches.
  [[nodiscard]] const ConfigRecord* policy_of(std::string_view limit, const KeyHash& key,
                                              std::string_view text = {}) const {
    if (const ConfigRecord* own = key_limits_.find(key)) {
      return own;
    }
    const ConfigRecord* whole = this->limit(limit);
    const bool has_patterns = whole != nullptr && !whole->spec.match.empty();
    const ConfigRecord* group = has_patterns ? key_groups_.find(limit, text) : nullptr;
    return group != nullptr ? group : whole;
  }
  // The name of a key's bucket: that of its policy.
  [[nodiscard]] LedgerId bucket_of(const LedgerId& id, std::string_view text = {}) const {
    const ConfigRecord* own = key_limits_.find(id.key);
    own = own != nullptr || text.empty() ? own : key_groups_.find(id.limit, text);
    return {.limit = own != nullptr ? own->spec.name : id.limit, .key = id.key};
  }
  // The limit's `max_keys`, or the default if it is not declared.
  [[nodiscard]] std::size_t max_keys(std::string_view limit) const;

  // ---- what a Configure command would do ----

  // Why the whole command would be refused.
  [[nodiscard]] std::optional<std::string> mistake_in(const Configure& command) const;
  // The limits that it deletes, if they exist.
  [[nodiscard]] std::vector<std::string> deleted_by(const Configure& command) const;
  // Its changes of single keys that have an effect, and the declared terms that it ends by leaving
  // them out. `done` has the ids of resets that were applied before.
  [[nodiscard]] std::vector<KeyChange> key_changes(const Configure& command, const RequestIds& done,
                                                   ClusterVersion version) const;

  // ---- changes ----

  void put(const ConfigRecord& config);
  // Requires: the limit is declared.
  void erase(const std::string& name);
  // Requires: the record is not empty; `limit` is the key's.
  void put_key(const KeyRecord& record, const ConfigRecord& limit);
  // Derives the key's policy again, after its limit changed. Requires: it has terms of its own.
  void refresh_key(const KeyHash& key, const ConfigRecord& limit);
  // Requires: the key has a record.
  void erase_key(const KeyHash& key);

  // ---- records ----

  // False: the record is invalid, or contradicts earlier ones. A limit comes before its keys.
  bool restore(const ConfigRecord& record);
  bool restore(const KeyRecord& record);
  [[nodiscard]] PendingWrites& writes() { return writes_; }

 private:
  ShardId shard_;
  std::uint32_t shards_;
  Bug bug_;
  base::CachedMap<ConfigsByName> limits_;
  KeyLimits key_limits_;
  KeyGroups key_groups_;
  PendingWrites writes_;
};

}  // namespace brigade::node
