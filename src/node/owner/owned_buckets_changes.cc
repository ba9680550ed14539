// What an owner says of its buckets when limits change, or keys get terms of their own, and how it
// goes on from what the log made of that (protocol 4.5, 4.9, 4.11).
#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/owner/owned_buckets.h"
#include "node/types/key_layers.h"

namespace brigade::node {
namespace {

// The keys with a policy of their own that may follow a change of the limit's plans or patterns.
std::vector<KeyHash> inheriting_keys(const TokenStore& store, const bucket::LimitSpec& next) {
  const ConfigRecord* known = store.limit(next.name);
  if (known == nullptr || (known->spec.plans == next.plans && known->spec.match == next.match)) {
    return {};
  }
  std::vector<KeyHash> keys = store.key_limits().of(next.name);
  std::erase_if(
      keys, [&](const KeyHash& key) { return !inherits_rate(*store.key_limits().record(key)); });
  return keys;
}

}  // namespace

OwnedBuckets::Names OwnedBuckets::plan_limits(const Configure& entry) {
  Names altered(entry.counted.begin(), entry.counted.end());
  regrouped_ = altered;
  guarded_.clear();
  for (const std::string& name : store_.deleted_by(entry)) {
    altered.insert(name);
    if (store_.plan_change(name, nullptr).has_groups) {
      regrouped_.insert(name);
    }
  }
  for (std::size_t i = 0; i < entry.limits.size(); ++i) {
    const std::string& name = entry.limits[i].name;
    const ChangePlan plan = store_.plan_change(name, &entry.limits[i]);
    if (plan.alters_own) {
      altered.insert(name);
    }
    if (plan.has_groups) {
      guarded_.insert(name);
    }
    if (plan.has_groups && plan.alters_any && !is_outdated_copy(entry, i, store_.limit(name))) {
      regrouped_.insert(name);
    }
  }
  return altered;
}

bool OwnedBuckets::wind_down_for_change(const Configure& change, Instant now) {
  if (bug_ == Bug::kAllowanceBesideChange) {
    return in_memory_.stop_lending(now);
  }
  if (change.keys.size() != 1 || change.keys.front().act != KeyChange::Act::kReset) {
    return wind_down(now);
  }
  const LedgerId& id = change.keys.front().id;
  const bool closed = ahead_.allowances().close_of(id.limit, now);
  return in_memory_.stop_lending(id.key, now) && closed;
}

void OwnedBuckets::begin_change(Configure& entry, Instant now) {
  quotas_.begin_change(entry, now);
  changed_ = plan_limits(entry);
  ahead_.allowances().set_changing(true);
  for (const KeyChange& change : store_.key_changes(entry)) {
    changed_keys_.emplace(change.id.key, ChangedKey{change.id.limit, change.key,
                                                    store_.bucket_of(change.id, change.key).limit,
                                                    change.act == KeyChange::Act::kReset});
  }
  const auto hold_own = [&](const std::string& name, const std::vector<KeyHash>& keys) {
    for (const KeyHash& key : keys) {
      changed_keys_.emplace(
          key, ChangedKey{name, {}, TableId::name_of_key({.limit = name, .key = key})});
    }
  };
  for (const std::string& name : *changed_) {
    // Keys with terms of their own follow their limit when it ends or changes its kind.
    hold_own(name, store_.key_limits().of(name));
  }
  for (const bucket::LimitSpec& spec : entry.limits) {
    if (bug_ != Bug::kInheritingKeyNotHeld) {
      hold_own(spec.name, inheriting_keys(store_, spec));
    }
  }
  for (const std::string& limit : guarded_) {
    changed_->erase(limit);  // an outdated copy must not list some tables and not others
  }
  for (const std::string& limit : regrouped_) {
    changed_->insert(limit);
    for (const ConfigRecord& group : store_.key_groups().of(limit)) {
      changed_->insert(group.spec.name);
    }
  }
  std::set<KeyHash> keys;
  for (const auto& [key, changed] : changed_keys_) {
    if (bug_ != Bug::kChunkBesideKeyChange && bug_ != Bug::kKeySpentWhileChanging) {
      keys.insert(key);
    }
  }
  ahead_.moves().set_changing(regrouped_, std::move(keys));
  std::size_t room = kHandoverKeys;
  in_memory_.reconfigure(*changed_, entry, room, now);
  if (bug_ != Bug::kSpentWhileChanging) {
    entry.credits = ahead_.give_up(*changed_, room, now);
  }
  for (const auto& [key, changed] : changed_keys_) {
    say_key({.limit = changed.limit, .key = key}, changed.text, entry, now);
  }
  if (bug_ == Bug::kSpentWhileRegrouping) {
    std::erase_if(*changed_, [&](const std::string& name) { return regrouped_.contains(name); });
  }
}

bool OwnedBuckets::takes_no_keys(std::string_view table) const {
  const ConfigRecord* const policy = store_.limit(table);
  return policy != nullptr && !spends_tokens(policy->spec) && !TableId(table).is_of_key() &&
         store_.has_groups(TableId(table).limit());
}

void OwnedBuckets::say_key(const LedgerId& id, std::string_view text, Configure& entry,
                           Instant now) {
  const LedgerId bucket = store_.bucket_of(id, text);
  say_bucket(bucket, entry, now);
  if (takes_no_keys(bucket.limit)) {
    // The key last spent from some other table, perhaps after the log heard of that one.
    for (std::string& table : store_.buckets().tables_of(id.limit)) {
      if (table != bucket.limit) {
        say_bucket({.limit = std::move(table), .key = id.key}, entry, now);
      }
    }
  }
}

void OwnedBuckets::say_bucket(const LedgerId& bucket, Configure& entry, Instant now) {
  if (in_memory_.reconfigure_key(bucket, entry, now)) {
    return;
  }
  if (const Tokens credit = ahead_.give_up(bucket, now); credit > Tokens{}) {
    entry.credits.push_back(
        {.limit = bucket.limit, .keys = {{.key = bucket.key, .amount = credit}}});
  }
}

void OwnedBuckets::follow_keys(Instant now) {
  for (const auto& [key, changed] : changed_keys_) {
    const LedgerId id{.limit = changed.limit, .key = key};
    follow_key(id, changed, now);
    moved_keys_.insert(TableId::name_of_key(id));
  }
}

// Its bucket is where the log has it now, and has spent what the log says.
void OwnedBuckets::follow_key(const LedgerId& id, const ChangedKey& changed, Instant now) {
  if (store_.has_counters(id.limit)) {
    return;
  }
  const std::string& text = changed.text;
  const LedgerId next = store_.bucket_of(id, text);
  // A reset is refused without a rate: for a blocked key, and an exempt one of a blocked limit.
  if (!TableId(changed.former).is_of_key() && takes_no_keys(next.limit) &&
      (!changed.is_reset || mints_nothing(store_.limit(next.limit)->spec))) {
    return;  // its bucket stays where it is
  }
  if (changed.former != next.limit) {
    // Reservations from an earlier stay in the new table must not refund what the key brings.
    reservations_.cut(next.limit, next.key, Tokens{});
    reservations_.move({.limit = changed.former, .key = id.key}, next);
  }
  if (!text.empty() && store_.has_groups(id.limit)) {
    for (std::string& table : store_.buckets().tables_of(id.limit)) {
      if (const LedgerId other{.limit = std::move(table), .key = id.key}; other != next) {
        reservations_.cut(other.limit, other.key, Tokens{});
        (void)ahead_.give_up(other, now);
        in_memory_.forget_key(other);
      }
    }
  }
  // A chunk that was on its way when the key left this bucket: what it took is forgotten there.
  (void)ahead_.give_up(next, now);
  in_memory_.follow_key(next, now);
}

void OwnedBuckets::applied(const SpendAhead& command, const Outcome& outcome, Instant now) {
  ahead_.applied(command, outcome, now);
  for (const auto& [from, planned] : ahead_.moves().planned()) {
    if (store_.has_counters(from.limit)) {
      continue;
    }
    // Reservations from an earlier stay in the new table must not refund what the key brings.
    reservations_.cut(planned.move.to, from.key, Tokens{});
    reservations_.cut(from.limit, from.key, planned.spent);
    reservations_.move(from, {.limit = planned.move.to, .key = from.key});
    (void)ahead_.give_up(from, now);
    in_memory_.follow_move(planned.move, now);
  }
}

void OwnedBuckets::follow(Instant now) {
  moved_keys_.clear();
  ahead_.follow();
  follow_limits(true, now);
  reload_regrouped(now);
}

// The log has all their in-memory tables as this leader listed them, with default levels carried.
void OwnedBuckets::reload_regrouped(Instant now) {
  for (const std::string& limit : std::exchange(regrouped_, {})) {
    for (const std::string& table : store_.buckets().tables_of(limit)) {
      in_memory_.reload(table, now);
      // A key moves with what the log has of it, which no refund in memory would lower.
      if (in_memory_.tables().contains(table) && store_.buckets().mixed().contains(table)) {
        for (const KeyHash& key : reservations_.keys_of(table)) {
          reservations_.cut(table, key, Tokens{});
        }
      }
    }
  }
}

void OwnedBuckets::follow(const Configure& change, Instant now) {
  quotas_.follow(change);
  if (change.prune) {
    follow(now);  // it does not name what it deleted
    return;
  }
  Names names = std::exchange(moved_keys_, {});
  names.insert(change.dropped.begin(), change.dropped.end());
  for (const bucket::LimitSpec& spec : change.limits) {
    names.insert(spec.name);
    for (const KeyHash& key : store_.key_limits().of(spec.name)) {
      names.insert(TableId::name_of_key({.limit = spec.name, .key = key}));
    }
  }
  for (const Names* limits : {&guarded_, &regrouped_}) {
    for (const std::string& limit : *limits) {
      for (std::string& former : grouped_.groups_of(limit)) {
        names.insert(std::move(former));
      }
      for (const ConfigRecord& group : store_.key_groups().of(limit)) {
        names.insert(group.spec.name);
      }
    }
  }
  ahead_.follow();
  forget_ended_reservations();
  for (const std::string& name : names) {
    in_memory_.follow(name, now);
  }
  if (change.limits.empty() && change.dropped.empty() && !change.restore && guarded_.empty() &&
      regrouped_.empty()) {
    grouped_.follow_keys();
  } else {
    grouped_.follow();
  }
  reload_regrouped(now);
  follow_shares(now);
}

void OwnedBuckets::forget_ended_reservations() {
  reservations_.forget_limits([&](const std::string& name) {
    // Those in the table of a removed group move with their keys.
    const ConfigRecord* config =
        store_.limit(TableId(name).is_of_group() ? TableId(name).limit() : name);
    // A restore also replaces the buckets of CL.THROTTLE.
    return config == nullptr
               ? store_.meta().restore.unfinished() || !name.starts_with(bucket::kImplicitNames)
               : !bucket::is_owned(bucket::kind_of(config->spec));
  });
}

// `known`: what the log has of a limit that is new here was written for this.
void OwnedBuckets::follow_limits(bool known, Instant now) {
  forget_ended_reservations();
  in_memory_.follow_all(known, now);
  grouped_.follow();
  follow_shares(now);
}

void OwnedBuckets::follow_shares(Instant now) {
  const auto before = std::exchange(awaiting_shares_, {});
  for (const auto& [id, ledger] : store_.ledgers()) {
    if (store_.shares_outstanding(id.limit)) {
      awaiting_shares_.insert(id.limit);
    }
  }
  for (const std::string& limit : before) {
    if (!awaiting_shares_.contains(limit)) {
      COVERED("a limit that is not spread any more begins when nodes' shares are back");
      in_memory_.reload(limit, now);
    }
  }
}

}  // namespace brigade::node
