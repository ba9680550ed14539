#include "node/leader/changed_keys.h"

#include <algorithm>
#include <vector>

#include "node/types/key_layers.h"

namespace brigade::node {
namespace {

bool only_slows(const bucket::LimitSpec& before, const bucket::LimitSpec& after) {
  bucket::LimitSpec slowed = before;
  slowed.rate = after.rate;
  slowed.declared = after.declared;
  slowed.burst = after.blocked() ? after.burst : before.burst;
  return slowed == after && after.rate <= before.rate;
}

// Below a block, a key keeps the terms under which its advances were given.
bool changes_only_block(const KeyChange& change, const TokenStore& store) {
  if (change.act != KeyChange::Act::kOverride) {
    return false;
  }
  const KeyRecord* const known = store.key_limits().record(change.id.key);
  KeyLayers before = known != nullptr ? known->by_hand : KeyLayers();
  KeyLayers after = after_command(before, change.rule);
  for (KeyLayers* layers : {&before, &after}) {
    std::erase_if(*layers, [](const OverrideRule& one) { return one.layer == KeyLayer::kBlock; });
  }
  return before == after;
}

// Such a plan ends with a window, and so do the advances (D7). The next are held back (Y3).
bool ends_plan_of_quota(const KeyChange& change, const TokenStore& store) {
  const OverrideRule& rule = change.rule;
  return change.act == KeyChange::Act::kOverride && !rule.terms && rule.layer == KeyLayer::kNone &&
         store.awaits_plan(change.id.limit, change.id.key, rule.expires_ms);
}

}  // namespace

ChangedKeys changed_keys(const Configure& change, const TokenStore& store) {
  const auto is_regional = [&](const std::string& limit) {
    const ConfigRecord* const known = store.limit(limit);
    return known != nullptr && known->spec.regional;
  };
  ChangedKeys changed;
  for (const std::string& limit : store.deleted_by(change)) {
    if (is_regional(limit)) {
      changed.limits.insert(limit);
      changed.must_wait = true;
    }
  }
  for (std::size_t i = 0; i < change.limits.size(); ++i) {
    const bucket::LimitSpec& after = change.limits[i];
    const ConfigRecord* const known = store.limit(after.name);
    if (is_regional(after.name) && known->spec != after && !is_outdated_copy(change, i, known)) {
      changed.limits.insert(after.name);
      changed.must_wait = changed.must_wait || !only_slows(known->spec, after);
    }
  }
  const auto of_regional = [&](const KeyChange& one) { return is_regional(one.id.limit); };
  if (std::ranges::any_of(change.keys, of_regional) ||
      std::ranges::any_of(change.keys_of, is_regional)) {
    for (const KeyChange& one : store.key_changes(change)) {
      if (of_regional(one)) {
        changed.keys.insert(one.id.key);
        changed.limits_of_keys.insert(one.id.limit);
        changed.must_wait = changed.must_wait ||
                            !(changes_only_block(one, store) || ends_plan_of_quota(one, store));
      }
    }
  }
  if (change.top_up && is_regional(change.top_up->key.limit)) {
    changed.keys.insert(change.top_up->key.key);
  }
  // A restore is an exception to the bound anyway. Its first step deletes every limit.
  if (change.restore) {
    for (const auto& [limit, config] : store.limits()) {
      if (config.spec.regional) {
        changed.limits.insert(limit);
      }
    }
    changed.must_wait = false;
  }
  return changed;
}

}  // namespace brigade::node
