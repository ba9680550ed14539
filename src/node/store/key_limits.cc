#include "node/store/key_limits.h"

#include <algorithm>
#include <bit>
#include <ranges>

#include "base/value_text.h"
#include "bucket/key_policy.h"
#include "node/types/key_layers.h"

namespace brigade::node {
namespace {

bucket::LimitSpec policy_of(const KeyRecord& record, const bucket::LimitSpec& limit) {
  bucket::LimitSpec policy = bucket::policy_for(*terms_of(record, limit), limit);
  policy.name = TableId::name_of_key(record.id);
  policy.plan = bucket::plan_id(plan_of(record, limit));
  return policy;
}

std::shared_ptr<const ConfigRecord> policy_of_plan(const std::string& plan,
                                                   const ConfigRecord& limit) {
  if (limit.spec.plans.find(plan) == nullptr) {
    return nullptr;
  }
  const bucket::KeyTerms terms{.rate = {}, .burst = {}, .plan = plan};
  ConfigRecord policy{.spec = bucket::policy_for(terms, limit.spec), .version = limit.version};
  policy.spec.name = KeyGroups::name_for(limit.spec.name, terms);
  return std::make_shared<const ConfigRecord>(std::move(policy));
}

// Of a key without a policy of its own. One with only a calendar is like one whose plan is missing.
std::string shared_plan(const KeyRecord& record) {
  return record.in_force() ? record.in_force()->plan : std::string();
}

// When a layer ends, the terms below it hold again without a check for room.
bool has_terms(const KeyRecord& record) {
  return (record.declared && record.declared->needs_own_policy()) ||
         std::ranges::any_of(record.by_hand,
                             [](const auto& one) { return one.terms->needs_own_policy(); });
}

// 0: no layer ends.
std::int64_t first_end(const KeyRecord& record) {
  std::int64_t first = 0;
  for (const OverrideRule& one : record.by_hand) {
    first = one.expires_ms > 0 && (first == 0 || one.expires_ms < first) ? one.expires_ms : first;
  }
  return first;
}

}  // namespace

void KeyLimits::OfLimit::count_in_sums(const KeyRecord& record, bool is_added) {
  std::string plan = record.declared ? record.declared->plan : "";
  std::string next;
  for (const OverrideRule& one : converted(record.by_hand)) {
    if (one.layer == KeyLayer::kPlan || one.layer == KeyLayer::kNext) {
      (one.layer == KeyLayer::kPlan ? plan : next) = one.terms->plan;
    }
  }
  const auto count = [&](const std::string& name, std::uint64_t term) {
    if (!name.empty() && (sums[name] += is_added ? term : -term) == 0) {
      sums.erase(name);
    }
  };
  const std::uint64_t hash = std::hash<std::string>()(record.key);
  count(plan, hash);
  count(next, std::byteswap(hash));
}

bool KeyLimits::is_even(const ConfigsByName& limits) const {
  std::map<std::string_view, std::uint64_t> sums;
  for (const auto& [limit, keys] : by_limit_) {
    for (const auto& [plan, sum] : keys.sums) {
      if (sums.try_emplace(plan, sum).first->second != sum) {
        return false;
      }
    }
  }
  for (const auto& [name, limit] : limits) {
    for (const bucket::Plan& plan : limit.spec.plans.list()) {
      const auto keys = by_limit_.find(name);
      if (sums.contains(plan.name) &&
          (keys == by_limit_.end() || !keys->second.sums.contains(plan.name))) {
        return false;
      }
    }
  }
  return true;
}

const ConfigRecord* KeyLimits::named(std::string_view name) const {
  if (keys_.empty() || !TableId(name).is_of_key()) {
    return nullptr;
  }
  const ConfigRecord* found = find(TableId(name).key());
  return found != nullptr && found->spec.name == name ? found : nullptr;
}

std::size_t KeyLimits::use_plan(OfLimit& keys, const std::string& plan, const ConfigRecord& limit) {
  const auto [used, fresh] = keys.plans.try_emplace(plan, plans_.size());
  if (fresh) {
    if (free_plans_.empty()) {
      plans_.emplace_back();
    } else {
      used->second = free_plans_.back();
      free_plans_.pop_back();
    }
    plans_[used->second].policy = policy_of_plan(plan, limit);
  }
  ++plans_[used->second].keys;
  return used->second;
}

void KeyLimits::put(const KeyRecord& record, const ConfigRecord& limit) {
  erase(record.id.key);
  const KeyHash& key = record.id.key;
  OfLimit& keys = by_limit_[record.id.limit];
  One& one = keys_[key];
  one.record = record;
  keys.all.insert(key);
  keys.count_in_sums(record, true);
  if (base::is_odd_number(record.key)) {
    keys.odd_numbers.insert(key);
  }
  keys.with_terms += has_terms(record) ? 1 : 0;
  if (record.declared || has_terms(record)) {
    keys.declared.insert(key);
  }
  if (record.has_own_policy()) {
    one.own = std::make_shared<const ConfigRecord>(
        ConfigRecord{.spec = policy_of(record, limit.spec), .version = record.version});
    keys.own.insert(key);
    if (is_old_override(record.by_hand)) {
      old_overrides_.insert(key);
    }
  } else {
    one.plan = use_plan(keys, shared_plan(record), limit);
  }
  if (const std::int64_t end = first_end(record); end > 0) {
    ends_.emplace(end, key);
  }
}

void KeyLimits::erase(const KeyHash& key) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) {
    return;
  }
  const KeyRecord& record = found->second.record;
  ends_.erase({first_end(record), key});
  old_overrides_.erase(key);
  const auto limit = by_limit_.find(record.id.limit);
  OfLimit& keys = limit->second;
  keys.all.erase(key);
  keys.own.erase(key);
  keys.declared.erase(key);
  keys.odd_numbers.erase(key);
  keys.count_in_sums(record, false);
  keys.with_terms -= has_terms(record) ? 1 : 0;
  if (const std::size_t plan = found->second.plan; !found->second.own && --plans_[plan].keys == 0) {
    plans_[plan].policy.reset();
    free_plans_.push_back(plan);
    keys.plans.erase(shared_plan(record));
  }
  if (keys.all.empty()) {
    by_limit_.erase(limit);
  }
  keys_.erase(found);
}

bool KeyLimits::has_room(const KeyRecord& record) const {
  const auto found = by_limit_.find(record.id.limit);
  if (found == by_limit_.end()) {
    return true;
  }
  const KeyRecord* const known = this->record(record.id.key);
  const bool gains_terms = has_terms(record) && (known == nullptr || !has_terms(*known));
  return (known != nullptr || found->second.all.size() < kKeysMax) &&
         (!gains_terms || found->second.with_terms < bucket::kKeyTermsMax);
}

void KeyLimits::follow_plans(const ConfigRecord& limit) {
  if (const auto found = by_limit_.find(limit.spec.name); found != by_limit_.end()) {
    for (const auto& [name, place] : found->second.plans) {
      plans_[place].policy = policy_of_plan(name, limit);
    }
  }
}

bool KeyLimits::loses_or_regains_plan(std::string_view limit, const bucket::Plans& plans) const {
  const auto found = by_limit_.find(limit);
  return found != by_limit_.end() && std::ranges::any_of(found->second.plans, [&](const auto& one) {
           return (plans_[one.second].policy != nullptr) != (plans.find(one.first) != nullptr);
         });
}

std::vector<KeyHash> KeyLimits::keys_in(std::string_view limit,
                                        std::set<KeyHash> OfLimit::* which) const {
  const auto found = by_limit_.find(limit);
  return found == by_limit_.end() ? std::vector<KeyHash>()
                                  : std::ranges::to<std::vector>(found->second.*which);
}

bool KeyLimits::visit_plan_records(RecordPosition::Bucket& from, std::size_t& most,
                                   const RecordVisit& visit) const {
  if (plans_.size() == free_plans_.size()) {
    return false;
  }
  bool more = false;
  walk({.limit = from.limit, .key = from.key}, [&](const KeyRecord& one) {
    if (one.has_own_policy()) {
      return true;
    }
    more = most == 0;
    if (more) {
      from = {.limit = one.id.limit, .key = one.id.key};
      return false;
    }
    visit(one);
    --most;
    return true;
  });
  return more;
}

bool KeyLimits::is_plan_due(const KeyHash& key, std::int64_t wall_ms) const {
  const KeyRecord* const known = has_ended(wall_ms) ? record(key) : nullptr;
  return known != nullptr && std::ranges::any_of(known->by_hand, [&](const OverrideRule& one) {
           return (one.layer == KeyLayer::kNext || one.layer == KeyLayer::kPlan) &&
                  one.expires_ms > 0 && one.expires_ms <= wall_ms;
         });
}

std::vector<KeyChange> KeyLimits::ended(std::int64_t wall_ms,
                                        const std::function<bool(const LedgerId&)>& only) const {
  std::vector<KeyChange> all;
  const auto add = [&](const KeyHash& key) {
    const KeyRecord& known = *record(key);
    all.push_back({.act = KeyChange::Act::kOverride,
                   .id = known.id,
                   .key = known.key,
                   .rule = {.author = {}, .reason = {}, .expires_ms = wall_ms}});
  };
  for (auto it = ends_.begin(); it != ends_.end() && it->first <= wall_ms && all.size() < kEndedMax;
       ++it) {
    if (!only || only(record(it->second)->id)) {
      add(it->second);
    }
  }
  if (wall_ms > 0 && all.empty() && !only) {
    for (auto it = old_overrides_.begin(); it != old_overrides_.end() && all.size() < kEndedMax;
         ++it) {
      add(*it);
    }
  }
  return all;
}

}  // namespace brigade::node
