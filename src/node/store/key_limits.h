// Keys with a plan or with terms of their own (protocol 4.9), in the shard of each.
//
// To its shard a key with terms of its own is a limit that has this one key: it has a name, a
// policy made from its layers, and a bucket that is kept, changed and handed over as those of
// other limits are. A key with a plan has only a record here. Its bucket is in the table of the
// plan's group (key_groups.h), so a change of the plan touches no key.
//
// Threads: single-threaded (owner: token store). Limits: kKeysMax keys of one limit, and
// bucket::kKeyTermsMax of them with terms of their own; who puts one asks has_room() first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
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

  // The key's own policy, or its plan's. Null: it has no record, or its plan is missing.
  [[nodiscard]] const ConfigRecord* find(const KeyHash& key) const {
    const One* one = keys_.empty() ? nullptr : look_up(key);
    return one == nullptr ? nullptr : (one->own ? one->own : plans_[one->plan].policy).get();
  }
  [[nodiscard]] const KeyRecord* record(const KeyHash& key) const {
    const One* one = look_up(key);
    return one == nullptr ? nullptr : &one->record;
  }
  // The policy with this name; null: no key's has it.
  [[nodiscard]] const ConfigRecord* named(std::string_view name) const;

  // Requires: the record is not empty; `limit` is the key's.
  void put(const KeyRecord& record, const ConfigRecord& limit);
  void erase(const KeyHash& key);
  // Whether the record may be put, in place of the key's present one.
  [[nodiscard]] bool has_room(const KeyRecord& record) const;
  // Derives the policies of the limit's plans again.
  void follow_plans(const ConfigRecord& limit);
  // Whether some key would lose its plan, or get back a missing one, if the limit had these plans.
  [[nodiscard]] bool loses_or_regains_plan(std::string_view limit,
                                           const bucket::Plans& plans) const;
  // Whether each key has its plan, and its next one, in all limits that have that plan. It compares
  // sums of hashes, and reads no key.
  [[nodiscard]] bool is_even(const ConfigsByName& limits) const;

  // The keys of this limit, in the same order on every replica: all of them, those with a policy
  // of their own, or those that are declared or have terms of their own.
  [[nodiscard]] std::vector<KeyHash> all_of(std::string_view limit) const {
    return keys_in(limit, &OfLimit::all);
  }
  [[nodiscard]] std::vector<KeyHash> of(std::string_view limit) const {
    return keys_in(limit, &OfLimit::own);
  }
  [[nodiscard]] std::vector<KeyHash> declared_of(std::string_view limit) const {
    return keys_in(limit, &OfLimit::declared);
  }
  // Visits the records from there on, by limit and hash, until `visit(record)` returns false.
  template <class Visit>
  void walk(const LedgerId& from, const Visit& visit, KeyFilter filter = KeyFilter::kAll) const {
    for (auto limit = by_limit_.lower_bound(from.limit); limit != by_limit_.end(); ++limit) {
      const std::set<KeyHash>& keys = limit->second.of(filter);
      auto key = limit->first == from.limit ? keys.lower_bound(from.key) : keys.begin();
      for (; key != keys.end(); ++key) {
        if (!visit(*record(*key))) {
          return;
        }
      }
    }
  }
  // Visits the records of keys with a policy of their own.
  template <class Visit>
  void visit_own_records(const Visit& visit) const {
    for (const auto& [limit, keys] : by_limit_) {
      for (const KeyHash& key : keys.own) {
        visit(*record(key));
      }
    }
  }
  // Visits those of keys with a plan from there on, and counts `most` down. False: no others
  // follow.
  bool visit_plan_records(RecordPosition::Bucket& from, std::size_t& most,
                          const RecordVisit& visit) const;
  // Visits the policies of single keys.
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const auto& [limit, keys] : by_limit_) {
      for (const KeyHash& key : keys.own) {
        visit(*look_up(key)->own);
      }
    }
  }
  [[nodiscard]] std::size_t size() const { return keys_.size(); }
  [[nodiscard]] bool has_ends() const { return !ends_.empty(); }
  [[nodiscard]] bool has_ended(std::int64_t wall_ms) const {
    return has_ends() && ends_.begin()->first <= wall_ms;
  }
  // Whether the key's plan should have ended or changed by this time.
  [[nodiscard]] bool is_plan_due(const KeyHash& key, std::int64_t wall_ms) const;
  // Ends what was said by hand until this time, of at most kEndedMax keys. The
  // same changes convert old overrides. With `only`, it ends only layers, and only of the keys
  // that it picks.
  static constexpr std::size_t kEndedMax = 1024;
  [[nodiscard]] std::vector<KeyChange> ended(
      std::int64_t wall_ms, const std::function<bool(const LedgerId&)>& only = {}) const;

 private:
  using Policy = std::shared_ptr<const ConfigRecord>;
  struct PlanUse {
    Policy policy;  // as its group's; null: the limit lacks the plan
    std::size_t keys = 0;
  };
  struct One {
    Policy own;            // null: it has a plan
    std::size_t plan = 0;  // in plans_
    KeyRecord record;
  };
  struct OfLimit {
    std::set<KeyHash> all;
    std::set<KeyHash> own;
    std::set<KeyHash> declared;  // or with terms of their own
    std::set<KeyHash> odd_numbers;
    std::size_t with_terms = 0;                 // in force, or beneath a plan
    std::map<std::string, std::size_t> plans;   // that its keys name, with their places in plans_
    std::map<std::string, std::uint64_t> sums;  // by plan, of the keys on it; never 0

    [[nodiscard]] const std::set<KeyHash>& of(KeyFilter filter) const {
      if (filter == KeyFilter::kOddNumbers) {
        return odd_numbers;
      }
      return filter == KeyFilter::kDeclared ? declared : all;
    }
    void count_in_sums(const KeyRecord& record, bool is_added);
  };
  [[nodiscard]] std::vector<KeyHash> keys_in(std::string_view limit,
                                             std::set<KeyHash> OfLimit::* which) const;
  // Counts one more key of the plan, and returns its place.
  std::size_t use_plan(OfLimit& keys, const std::string& plan, const ConfigRecord& limit);
  [[nodiscard]] const One* look_up(const KeyHash& key) const {
    const auto found = keys_.find(key);
    return found == keys_.end() ? nullptr : &found->second;
  }

  std::unordered_map<KeyHash, One, base::KeyHashed> keys_;
  std::map<std::string, OfLimit, std::less<>> by_limit_;
  std::vector<PlanUse> plans_;
  std::vector<std::size_t> free_plans_;              // places in plans_
  std::set<std::pair<std::int64_t, KeyHash>> ends_;  // of each key's layer that ends first
  std::set<KeyHash> old_overrides_;  // but for those with a plan, which act as layers do
};

}  // namespace brigade::node
