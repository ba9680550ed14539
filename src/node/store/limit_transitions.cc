#include "node/store/limit_transitions.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/coverage.h"
#include "bucket/key_policy.h"
#include "node/types/key_layers.h"

namespace brigade::node {

namespace {

// While nodes have shares still, all of the limit's one bucket counts as spent, however long.
constexpr bucket::Spent kNothingLeft{.spent = Tokens::micro(Tokens::kMaxMicro), .owed = {}};

}  // namespace

Outcome LimitTransitions::apply(std::uint64_t index, const Configure& command) {
  load_buckets(command);
  convert_quotas(command);
  std::set<std::string> gone;
  for (const std::string& name : catalog_.deleted_by(command)) {
    if (drop_limit(index, name)) {
      gone.insert(name);
    }
  }
  deleted_ = gone.size();
  strict_.forget_limits(gone);
  for (std::size_t i = 0; i < command.limits.size(); ++i) {
    if (command.versions.empty()) {
      put_limit(index, command.limits[i]);
    } else if (!is_outdated_copy(command, i, catalog_.declared(command.limits[i].name))) {
      set_limit({.spec = command.limits[i], .version = command.versions[i]});
    }
  }
  if (converted_) {
    quotas().adopt_reservations();
  }
  Outcome outcome{.version = meta_.config_version};
  change_keys(index, command, outcome);
  quotas().note(command);
  return outcome;
}

// ---- limits (protocol 4.4 to 4.7) ----

// A converted strict limit has no buckets outside its home shard until a copy brings
// ConfigRecord::spent_by_all.
bool LimitTransitions::awaits_spent(const ConfigRecord& config) const {
  const bucket::LimitSpec& spec = config.spec;
  return kept_for(spec).reservations && spec.per_key && !spec.blocked() &&
         buckets_.find(TableId(spec.name)) == nullptr;
}

// What their owner had in memory of limits that change now.
void LimitTransitions::load_buckets(const Configure& command) {
  buckets_.put_back(command.credits, meta_.stamp);
  for (const LimitBuckets& one : command.buckets) {
    const ConfigRecord* config = catalog_.limit(one.limit);
    if (config != nullptr && awaits_spent(*config)) {
      buckets_.declare(one.limit, table_terms(config->spec), meta_.stamp);
      buckets_.load(one.limit, true, one.buckets, meta_.stamp);
    }
    const bool in_memory = config != nullptr && kept_for(config->spec).listing &&
                           config->spec.per_key == one.per_key && bug_ != Bug::kSlowFromFull;
    if (in_memory && !one.part) {
      buckets_.load(one.limit, one.per_key, one.buckets, meta_.stamp);
    }
    for (const bucket::KeyListing::Key& key : one.buckets.keys) {
      if (in_memory && one.part) {
        buckets_.set({.limit = one.limit, .key = key.key}, key.spent, meta_.stamp);
      }
    }
  }
}

void LimitTransitions::put_limit(std::uint64_t index, const bucket::LimitSpec& spec) {
  const ConfigRecord* known = catalog_.declared(spec.name);
  if (known != nullptr && known->spec == spec) {
    return;  // declaring the same again changes nothing, not even the version
  }
  set_limit({.spec = spec, .version = Version(index)});
  meta_.config_version = Version(index);
}

void LimitTransitions::follow_settings(const bucket::LimitSpec& before,
                                       const bucket::LimitSpec& after) {
  if (kept_for(before).reservations != kept_for(after).reservations ||
      before.per_key != after.per_key) {
    strict_.forget_limits({after.name});
    strict_.doubt_calls(before.has_windows() ? meta_.stamp : ShardTime{0});
  }
  const bool returns = after.blocked() && meta_.version >= kFreshWindowVersion;
  if (!kept_for(after).ledger && !returns) {
    overrides_.drop_all(after.name);
  }
  if (before.adapts_slots() != after.adapts_slots() ||
      before.adapts_rate() != after.adapts_rate() || before.per_key != after.per_key) {
    overrides_.clear({.limit = after.name, .node = {}});  // the pin
  }
}

// A quota is converted as it is, before the command changes it.
void LimitTransitions::convert_quotas(const Configure& command) {
  for (const std::string& limit : command.counted) {
    if (meta_.version < kCountersVersion || ledgers_.find({.limit = limit, .key = {}}) != nullptr) {
      continue;
    }
    counted_.insert(limit);
    const ConfigRecord* const known = catalog_.declared(limit);
    if (known != nullptr && known->spec.has_windows() && !has_counters(limit)) {
      quotas().convert(known->spec);
      converted_ = true;
    }
  }
}

void LimitTransitions::set_counted_limit(const ConfigRecord& config) {
  const bucket::LimitSpec& spec = config.spec;
  const ConfigRecord* const known = catalog_.declared(spec.name);
  const std::optional<bucket::LimitSpec> before =
      known != nullptr ? std::optional(known->spec) : std::nullopt;
  for (const KeyHash& key :
       spec.per_key ? std::vector<KeyHash>() : catalog_.key_limits().all_of(spec.name)) {
    catalog_.erase_key(key);
  }
  catalog_.put(config);
  converted_ = quotas().declare(before, spec) || converted_;
  if (before) {
    follow_settings(*before, spec);
  }
  follow_limit(config);
  if (before && before->charges) {
    quotas().cancel_debts(spec.name);
  }
}

void LimitTransitions::set_limit(const ConfigRecord& config) {
  const bucket::LimitSpec& spec = config.spec;
  if (spec.has_windows() && (has_counters(spec.name) || counted_.contains(spec.name))) {
    return set_counted_limit(config);
  }
  quotas().end(spec.name);
  const ConfigRecord* known = catalog_.declared(spec.name);
  const LimitTables::Change change = tables_of(spec.name).begin_change(&spec);
  if (known == nullptr) {
    change_buckets(nullptr, &spec);
  } else {
    const bucket::LimitSpec before = known->spec;
    if (!spec.per_key) {
      end_keys(spec.name);
    }
    change_buckets(&before, &spec);
    follow_settings(before, spec);
  }
  catalog_.put(config);
  tables_of(spec.name).finish_change(change);
  follow_limit(config);
}

bool LimitTransitions::drop_limit(std::uint64_t index, const std::string& name) {
  const ConfigRecord* found = catalog_.declared(name);
  if (found == nullptr) {
    return false;
  }
  const bucket::LimitSpec before = found->spec;
  if (has_counters(name)) {
    end_keys(name);
    catalog_.erase(name);
    counters_.end(name, meta_.stamp);
  } else {
    const LimitTables::Change change = tables_of(name).begin_change(nullptr);
    end_keys(name);
    catalog_.erase(name);
    change_buckets(&before, nullptr);
    tables_of(name).finish_change(change);
  }
  overrides_.drop_all(name);
  overrides_.clear({.limit = name, .node = {}});
  if (catalog_.is_home(name)) {
    meta_.config_version = meta_.last_deletion = Version(index);
  }
  return true;
}

void LimitTransitions::change_buckets(const bucket::LimitSpec* before,
                                      const bucket::LimitSpec* after) {
  const std::string& name = (after != nullptr ? after : before)->name;
  const bool was_spread = before != nullptr && kept_for(*before).ledger;
  const bool is_spread = after != nullptr && kept_for(*after).ledger;
  const bool winds_down = was_spread && !is_spread && catalog_.is_home(name);
  if (winds_down) {
    buckets_.declare(name, {.bucket = {.rate = before->rate, .size = {}}}, meta_.stamp);
  }
  tables_of(name).change_table(before, after, winds_down);
  if (winds_down) {
    if (bug_ != Bug::kPartsStillOut) {
      buckets_.set(LoggedBuckets::whole_of(name), kNothingLeft, meta_.stamp);
    }
    ledgers_.wind_down(name, buckets_, meta_.stamp);
  }
  if (is_spread && catalog_.is_home(name)) {
    ledgers_.share_out(*after, buckets_, meta_.stamp);
  }
}

// ---- keys with terms of their own (protocol 4.9) ----

void LimitTransitions::change_keys(std::uint64_t index, const Configure& command,
                                   Outcome& outcome) {
  if (command.top_up) {
    quotas().top_up(*command.top_up, meta_.version, outcome);
  }
  const std::vector<KeyChange> changes =
      catalog_.key_changes(command, strict_.ids(), meta_.version);
  if (changes.empty() && !command.keys.empty() && command.limits.empty()) {
    outcome.applied = Applied::kDuplicate;
  }
  const bool reports_layers = meta_.version >= kLayersVersion && command.keys.size() == 1 &&
                              command.keys.front().act == KeyChange::Act::kOverride;
  if (reports_layers) {
    outcome.removed = layers_of(command.keys.front().id.key);
  }
  for (const KeyChange& change : changes) {
    std::string why =
        change.act == KeyChange::Act::kReset ? reset_bucket(change) : change_key(index, change);
    if (!why.empty()) {
      outcome.applied = Applied::kRefused;
      outcome.reason = std::move(why);
    }
  }
  forget_texts(command);
  if (reports_layers) {
    outcome.layers = layers_of(command.keys.front().id.key);
    for (const OverrideRule& kept : outcome.layers) {
      std::erase(outcome.removed, kept);
    }
  }
}

void LimitTransitions::forget_texts(const Configure& command) {
  std::vector<LedgerId> keys;
  for (const KeyChange& change : command.keys) {
    if (change.act == KeyChange::Act::kForget) {
      keys.push_back(change.id);
    }
  }
  quotas().forget_texts(keys);
}

KeyLayers LimitTransitions::layers_of(const KeyHash& key) const {
  const KeyRecord* known = catalog_.key_limits().record(key);
  return known != nullptr ? converted(known->by_hand) : KeyLayers();
}

std::string LimitTransitions::change_key(std::uint64_t index, const KeyChange& change) {
  const std::string& limit = change.id.limit;
  const ConfigRecord* whole = catalog_.declared(limit);
  const auto& terms = change.rule.terms;
  if (whole == nullptr || !whole->spec.per_key) {
    return "no limit with `per: key` is named " + limit;
  }
  if (terms && (!bucket::validate(*terms) || !check_layer(change.rule))) {
    return "the key's terms make no sense";
  }
  // A backup may hold an override whose plan is missing.
  if (terms && change.act == KeyChange::Act::kOverride && !meta_.restore.unfinished() &&
      bucket::resolve(*terms, whole->spec) == nullptr) {
    return limit + " has no plan named " + terms->plan;
  }
  const KeyRecord* known = catalog_.key_limits().record(change.id.key);
  KeyRecord next = known != nullptr ? *known : KeyRecord{.id = change.id, .key = change.key};
  if (change.act == KeyChange::Act::kDeclare) {
    next.declared = terms;
  } else if (change.act == KeyChange::Act::kForget) {
    next.declared.reset();
    next.by_hand.clear();
  } else if (meta_.version < kLayersVersion) {
    next.by_hand = terms ? KeyLayers{change.rule} : KeyLayers();
  } else {
    const bool replaces = terms && bug_ == Bug::kLowerLayersLost;
    next.by_hand = after_command(replaces ? KeyLayers() : next.by_hand, change.rule);
  }
  // A restore may bring the keys of several shards into one.
  const bool unbounded = meta_.restore.unfinished() && meta_.version >= kKeptRecordsVersion;
  if (!unbounded && !catalog_.key_limits().has_room(next)) {
    lacked_room_ = true;
    return limit + " has terms for " + std::to_string(bucket::kKeyTermsMax) +
           " keys, or plans for " + std::to_string(bucket::kPlanKeysMax) + ": no more have a place";
  }
  if (!quotas().has_room(next)) {
    return limit + " has keys with " + std::to_string(bucket::kKeyStartsMax) +
           " different pairs of starts_on and time_zone: no more have a place";
  }
  quotas().prepare(change.id);
  const bucket::LimitSpec before = catalog_.policy_of(limit, change.id.key, next.key)->spec;
  if (!next.is_empty()) {
    next.version = Version(index);
    catalog_.put_key(next, *whole);
  } else if (known != nullptr) {
    catalog_.erase_key(change.id.key);
  }
  const bucket::LimitSpec& after = catalog_.policy_of(limit, change.id.key, next.key)->spec;
  if (has_counters(limit)) {
    quotas().follow(change.id);
    return {};
  }
  if (before.name != after.name || !TableId(after).is_of_key()) {
    tables_of(after.name).change_policy(change.id.key, before, after);
  } else if (!keeps_buckets(before, after)) {
    change_buckets(&before, &after);
  }
  return {};
}

// An operator's grant: at most one burst more (protocol 4.10).
std::string LimitTransitions::reset_bucket(const KeyChange& change) {
  // Also one that is refused now has had its effect.
  strict_.remember_reset(change.request, meta_);
  const ConfigRecord* policy = catalog_.policy_of(change.id.limit, change.id.key, change.key);
  if (policy == nullptr) {
    return "no limit is named " + change.id.limit;
  }
  const ConfigRecord* whole = catalog_.limit(change.id.limit);
  if (kept_for(policy->spec).ledger || (whole != nullptr && ledgers_.outstanding(whole->spec))) {
    return change.id.limit + " is spread: nodes have shares of it";
  }
  if (policy->spec.blocked()) {
    return "it is blocked: a full bucket changes nothing";
  }
  if (policy->spec.has_only_ceilings()) {
    return "it has no rate, so it has no bucket to reset";
  }
  if (policy->spec.has_only_slots()) {
    return "it has no bucket to reset, and its slots may be in use: they end when they are "
           "settled, or after `hold`; until then a higher `in_flight` admits more (for one key: "
           "`brigade override set --in-flight`)";
  }
  strict_.windows().reset(change.id.key);  // the limit may become a sliding window again
  if (has_counters(change.id.limit)) {
    quotas().reset(change.id);
    return {};
  }
  const LedgerId bucket = catalog_.bucket_of(change.id, change.key);
  tables_of(bucket.limit).reset(bucket);
  return {};
}

void LimitTransitions::follow_limit(const ConfigRecord& limit) {
  for (const KeyHash& key : catalog_.key_limits().of(limit.spec.name)) {
    const ConfigRecord before = *catalog_.key_limits().find(key);
    catalog_.refresh_key(key, limit);
    const bucket::LimitSpec& after = catalog_.key_limits().find(key)->spec;
    if (!keeps_buckets(before.spec, after) && !has_counters(after.name)) {
      COVERED("a key with terms of its own follows its limit to another kind");
      change_buckets(&before.spec, &after);
    }
  }
}

void LimitTransitions::end_keys(const std::string& limit) {
  for (const KeyHash& key : catalog_.key_limits().of(limit)) {
    const bucket::LimitSpec own = catalog_.key_limits().find(key)->spec;
    catalog_.erase_key(key);
    if (!has_counters(limit)) {
      tables_of(limit).change_policy(key, own, catalog_.limit(limit)->spec);
    }
  }
  // The buckets of keys with a plan stay in its table, which LimitTables marks as mixed.
  for (const KeyHash& key : catalog_.key_limits().all_of(limit)) {
    catalog_.erase_key(key);
  }
}

}  // namespace brigade::node
