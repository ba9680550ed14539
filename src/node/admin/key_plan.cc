#include "node/admin/key_plan.h"

#include <algorithm>
#include <set>
#include <utility>

#include "node/admin/survey_step.h"
#include "node/store/key_limits.h"

namespace brigade::node {

template <class Visit>
void KeyPlan::for_each_key(const Visit& visit) const {
  auto known = known_.begin();
  for (const bucket::NamedKeyTerms& wanted : after_.keys) {
    for (; known != known_.end() && known->first < wanted.key; ++known) {
      visit(known->first, nullptr, &known->second);
    }
    const bool both = known != known_.end() && known->first == wanted.key;
    visit(wanted.key, &wanted, both ? &(known++)->second : nullptr);
  }
  for (; known != known_.end(); ++known) {
    visit(known->first, nullptr, &known->second);
  }
}

std::vector<bucket::NamedKeyTerms> KeyPlan::keys_before(const std::set<ShardId>& silent) const {
  std::vector<bucket::NamedKeyTerms> keys;
  keys.reserve(known_.size());
  for_each_key(
      [&](const std::string& key, const bucket::NamedKeyTerms* wanted, const KnownKey* known) {
        if (!silent.empty() && silent.contains(space_.home(space_.hash(key), shards_))) {
          if (wanted != nullptr) {
            keys.push_back(*wanted);
          }
        } else if (known != nullptr && known->declared) {
          keys.push_back({.key = key, .terms = *known->declared});
        }
      });
  return keys;
}

KeyDifferences KeyPlan::differences() const {
  KeyDifferences found;
  for_each_key(
      [&](const std::string& key, const bucket::NamedKeyTerms* wanted, const KnownKey* known) {
        if (wanted != nullptr && (known == nullptr || known->declared != wanted->terms)) {
          found.changed.push_back(static_cast<std::size_t>(wanted - after_.keys.data()));
        } else if (wanted == nullptr && known->declared) {
          found.ended.push_back({.act = KeyChange::Act::kDeclare,
                                 .id = {.limit = after_.name, .key = known->hash},
                                 .key = key});
        }
      });
  // A key that gets a plan frees a place that another may need for terms of its own.
  std::stable_partition(found.changed.begin(), found.changed.end(),
                        [&](std::size_t at) { return !after_.keys[at].terms.needs_own_policy(); });
  return found;
}

std::optional<Refusal> KeyPlan::check_count() const {
  if (after_.keys.size() + known_.size() <= bucket::kKeyTermsMax) {
    return std::nullopt;
  }
  std::vector<std::size_t> all(shards_);
  std::vector<std::size_t> own(shards_);
  // A restore may have left a shard with too many. Those may stay, but no key may join them.
  std::set<std::uint32_t> gain_key;
  std::set<std::uint32_t> gain_own;
  for_each_key(
      [&](const std::string& key, const bucket::NamedKeyTerms* wanted, const KnownKey* known) {
        const bool by_hand = known != nullptr && !known->by_hand.empty();
        if (wanted == nullptr && !by_hand) {
          return;
        }
        const KeyHash hash = known != nullptr ? known->hash : space_.hash(key);
        const std::uint32_t shard = space_.home(hash, shards_).value();
        ++all[shard];
        if (known == nullptr) {
          gain_key.insert(shard);
        }
        if (by_hand && std::ranges::any_of(known->by_hand, &bucket::KeyTerms::needs_own_policy)) {
          ++own[shard];
        } else if (wanted != nullptr && wanted->terms.needs_own_policy()) {
          ++own[shard];
          if (known == nullptr || !known->declared || !known->declared->needs_own_policy()) {
            gain_own.insert(shard);
          }
        }
      });
  const bool too_many_own = std::ranges::any_of(
      gain_own, [&](std::uint32_t shard) { return own[shard] > bucket::kKeyTermsMax; });
  if (!too_many_own && std::ranges::all_of(gain_key, [&](std::uint32_t shard) {
        return all[shard] <= KeyLimits::kKeysMax;
      })) {
    return std::nullopt;
  }
  return Refusal::conflict(
      after_.name + " would have terms for more than " +
      std::to_string(too_many_own ? bucket::kKeyTermsMax : KeyLimits::kKeysMax) +
      " keys, with those that were set by hand (`brigade override list`); nothing was changed");
}

std::optional<Refusal> KeyPlan::check_plans(const bucket::LimitSpec& before,
                                            const std::set<ShardId>& silent) const {
  const auto is_lost = [&](const std::string& plan) {
    return before.plans.find(plan) != nullptr && after_.plans.find(plan) == nullptr;
  };
  if (std::ranges::none_of(before.plans.list(), is_lost, &bucket::Plan::name)) {
    return std::nullopt;
  }
  if (!silent.empty()) {
    return no_leader_answers(*silent.begin());
  }
  const auto needs_lost_plan = [&](const KnownKeys::value_type& one) {
    return std::ranges::any_of(one.second.by_hand, is_lost, &bucket::KeyTerms::plan);
  };
  const auto first = std::ranges::find_if(known_, needs_lost_plan);
  if (first == known_.end()) {
    return std::nullopt;
  }
  const auto others = std::count_if(std::next(first), known_.end(), needs_lost_plan);
  const auto lost = std::ranges::find_if(first->second.by_hand, is_lost, &bucket::KeyTerms::plan);
  return Refusal::conflict(
      after_.name + " would lose the plan " + lost->plan + ", which the override of the key " +
      first->first + " names" +
      (others > 0 ? " (and " + std::to_string(others) + " more name such a plan)" : "") +
      ": keep the plan, or first run `brigade plan set` or `plan clear` for each such key; nothing "
      "was changed");
}

bucket::LimitSpec without_keys(bucket::LimitSpec& limit) {
  std::vector<bucket::NamedKeyTerms> keys = std::exchange(limit.keys, {});
  bucket::LimitSpec copy = limit;
  limit.keys = std::move(keys);
  return copy;
}

bucket::Plans plans_of_both(const bucket::LimitSpec& before, const bucket::LimitSpec& after) {
  std::vector<bucket::Plan> plans(after.plans.list().begin(), after.plans.list().end());
  for (const bucket::Plan& plan : before.plans.list()) {
    if (after.plans.find(plan.name) == nullptr) {
      plans.push_back(plan);
    }
  }
  return bucket::Plans(std::move(plans));
}

}  // namespace brigade::node
