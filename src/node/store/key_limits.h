// Keys with terms of their own (protocol 4.9), in the shard of each.
//
// To its shard such a key is a limit that has this one key: it has a name, a policy made from its
// limit's, and a bucket that is kept, changed and handed over as those of other limits are.
//
// Threads: single-threaded (owner: token store). Limits: bucket::kKeyTermsMax keys of one limit;
// who puts more asks has_room() first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/store/key_groups.h"
#include "node/types/records.h"

namespace brigade::node {

class KeyLimits {
 public:
  // Of one limit, with a plan or with terms of their own.
  static constexpr std::size_t kKeysMax = bucket::kPlanKeysMax + bucket::kKeyTermsMax;

  // The policy of this key; null: it has its limit's.
  [[nodiscard]] const ConfigRecord* find(const KeyHash& key) const {
    const One* one = keys_.empty() ? nullptr : look_up(key);
    return one == nullptr ? nullptr : &one->config;
  }
  [[nodiscard]] const KeyRecord* record(const KeyHash& key) const {
    const One* one = look_up(key);
    return one == nullptr ? nullptr : &one->record;
  }
  // The policy with this name; null: no key's has it.
  [[nodiscard]] const ConfigRecord* named(std::string_view name) const;
  // The name that a key's policy has, or would have. No declared limit's contains a '#'.
  [[nodiscard]] static std::string name_of(const LedgerId& id);
  // The declared limit's name, of a key's or a group's policy, or of the limit itself.
  [[nodiscard]] static std::string_view limit_of(std::string_view name) {
    return name.substr(0, name.find('#'));
  }
  // Whether a limit of this name is a key's.
  [[nodiscard]] static bool is_one(std::string_view name) {
    const std::size_t at = name.find('#');
    return at != std::string_view::npos && !name.substr(at).starts_with(KeyGroups::kSeparator);
  }

  // Requires: record.in_force(); `limit` is the key's.
  void put(const KeyRecord& record, const bucket::LimitSpec& limit);
  void erase(const KeyHash& key);
  [[nodiscard]] bool has_room(std::string_view limit) const;

  // The keys of this limit, in the same order on every replica.
  [[nodiscard]] std::vector<KeyHash> of(std::string_view limit) const;
  // Visits the records from there on, by limit and hash, until `visit(record)` returns false.
  template <class Visit>
  void walk(const LedgerId& from, const Visit& visit) const {
    for (auto limit = by_limit_.lower_bound(from.limit); limit != by_limit_.end(); ++limit) {
      const std::set<KeyHash>& keys = limit->second;
      auto key = limit->first == from.limit ? keys.lower_bound(from.key) : keys.begin();
      for (; key != keys.end(); ++key) {
        if (!visit(*record(*key))) {
          return;
        }
      }
    }
  }
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const auto& [limit, keys] : by_limit_) {
      for (const KeyHash& key : keys) {
        visit(look_up(key)->config);
      }
    }
  }
  [[nodiscard]] std::size_t size() const { return keys_.size(); }
  // Ends what was said by hand until this time, of at most kEndedMax keys.
  static constexpr std::size_t kEndedMax = 1024;
  [[nodiscard]] std::vector<KeyChange> ended(std::int64_t wall_ms) const;

 private:
  struct One {
    KeyRecord record;
    ConfigRecord config;
  };
  [[nodiscard]] const One* look_up(const KeyHash& key) const {
    const auto found = keys_.find(key);
    return found == keys_.end() ? nullptr : &found->second;
  }

  std::unordered_map<KeyHash, One, base::KeyHashed> keys_;
  std::map<std::string, std::set<KeyHash>, std::less<>> by_limit_;
  std::set<std::pair<std::int64_t, KeyHash>> ends_;
};

}  // namespace brigade::node
