// What an owner says of its buckets when limits change, or keys get terms of their own, and how it
// goes on from what the log made of that (protocol 4.5, 4.9).
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "node/owner/owned_buckets.h"

namespace brigade::node {

OwnedBuckets::Names OwnedBuckets::changed_by(const Configure& entry) const {
  const std::vector<std::string> deleted = store_.deleted_by(entry);
  Names names(deleted.begin(), deleted.end());
  for (const bucket::LimitSpec& spec : entry.limits) {
    const ConfigRecord* known = store_.limit(spec.name);
    if (known == nullptr || !TokenStore::keeps_buckets(known->spec, spec)) {
      names.insert(spec.name);
    }
  }
  return names;
}

void OwnedBuckets::begin_change(Configure& entry, Instant now) {
  changed_ = changed_by(entry);
  ahead_.windows().begin_change();
  for (const KeyChange& change : store_.key_changes(entry)) {
    changed_keys_.emplace(change.id.key, change.id.limit);
  }
  for (const std::string& name : *changed_) {
    // Keys with terms of their own follow their limit when it ends or changes its kind.
    for (const KeyHash& key : store_.key_limits().of(name)) {
      changed_keys_.emplace(key, name);
    }
  }
  std::size_t room = kHandoverKeys;
  Names here;
  for (const std::string& name : *changed_) {
    const auto owned = owned_.find(name);
    if (owned != owned_.end() && !owned->second.implicit && !awaiting_shares_.contains(name)) {
      cut(owned->second, name, now);
      here.insert(name);
    }
  }
  say_all(here, entry.buckets, room, now);
  if (bug_ != Bug::kSpentWhileChanging) {
    entry.credits = ahead_.give_up(*changed_, room, now);
  }
  for (const auto& [key, limit] : changed_keys_) {
    say_key({.limit = limit, .key = key}, entry, now);
  }
}

void OwnedBuckets::say_key(const LedgerId& id, Configure& entry, Instant now) {
  const LedgerId bucket = store_.bucket_of(id);
  const auto owned = owned_.find(bucket.limit);
  if (owned == owned_.end()) {
    if (const Tokens credit = ahead_.give_up(bucket, now); credit > Tokens{}) {
      entry.credits.push_back({.limit = bucket.limit, .keys = {{.key = id.key, .amount = credit}}});
    }
  } else if (!awaiting_shares_.contains(id.limit)) {
    cut(owned->second, bucket.limit, id.key, now);
    const bucket::KeyListing::Key spent{.key = id.key,
                                        .spent = owned->second.keys.spent(id.key, now.slow)};
    entry.buckets.push_back({.limit = bucket.limit,
                             .per_key = !KeySpace::is_whole(id.key),
                             .terms = {},
                             .buckets = {.fresh = {}, .keys = {spent}},
                             .part = true});
  }
}

void OwnedBuckets::follow_keys(Instant now) {
  for (const auto& [key, limit] : changed_keys_) {
    const LedgerId id{.limit = limit, .key = key};
    follow_key(id, now);
    moved_keys_.insert(KeyLimits::name_of(id));
  }
}

// Its bucket is where the log has it now, and has spent what the log says.
void OwnedBuckets::follow_key(const LedgerId& id, Instant now) {
  const LedgerId next = store_.bucket_of(id);
  const LedgerId own{.limit = KeyLimits::name_of(id), .key = id.key};
  reservations_.move(next == own ? id : own, next);
  // A chunk that was on its way when the key left this bucket: what it took is forgotten there.
  (void)ahead_.give_up(next, now);
  const auto owned = owned_.find(next.limit);
  const LoggedBuckets::Limit* known = store_.buckets().find(next.limit, id.key);
  if (owned != owned_.end() && known != nullptr) {
    const base::TimePoint shards_now(ahead_.stamp(now));
    owned->second.keys.set(id.key, known->keys.spent(id.key, shards_now), now.slow);
  }
}

void OwnedBuckets::follow(Instant now) {
  moved_keys_.clear();
  ahead_.follow();
  follow_limits(true, now);
}

void OwnedBuckets::follow(const Configure& change, Instant now) {
  if (change.prune) {
    follow(now);  // it does not name what it deleted
    return;
  }
  Names names = std::exchange(moved_keys_, {});
  names.insert(change.dropped.begin(), change.dropped.end());
  for (const bucket::LimitSpec& spec : change.limits) {
    names.insert(spec.name);
    for (const KeyHash& key : store_.key_limits().of(spec.name)) {
      names.insert(KeyLimits::name_of({.limit = spec.name, .key = key}));
    }
  }
  ahead_.follow();
  forget_ended_reservations();
  for (const std::string& name : names) {
    const auto owned = owned_.find(name);
    if (owned != owned_.end() && has_ended(name, owned->second)) {
      owned_.erase(owned);
    } else if (const ConfigRecord* config = store_.limit(name)) {
      follow_limit(*config, true, now);
    }
  }
  follow_shares(now);
}

bool OwnedBuckets::has_ended(const std::string& name, const Owned& owned) const {
  const ConfigRecord* config = store_.limit(name);
  return config == nullptr ? !owned.implicit : !at_home(config->spec);
}

void OwnedBuckets::forget_ended_reservations() {
  reservations_.forget_limits([&](const std::string& name) {
    const ConfigRecord* config = store_.limit(name);
    return config == nullptr ? !name.starts_with(bucket::kImplicitNames) : !config->spec.is_owned();
  });
}

// `known`: what the log has of a limit that is new here was written for this.
void OwnedBuckets::follow_limits(bool known, Instant now) {
  for (auto it = owned_.begin(); it != owned_.end();) {
    it = has_ended(it->first, it->second) ? owned_.erase(it) : std::next(it);
  }
  forget_ended_reservations();
  for (const auto& [name, config] : store_.limits()) {
    follow_limit(config, known, now);
  }
  store_.key_limits().for_each(
      [&](const ConfigRecord& config) { follow_limit(config, known, now); });
  follow_shares(now);
}

void OwnedBuckets::follow_limit(const ConfigRecord& config, bool known, Instant now) {
  if (!at_home(config.spec)) {
    return;
  }
  const std::string& name = config.spec.name;
  const auto owned = owned_.find(name);
  if (owned == owned_.end()) {
    bucket::KeyBuckets keys = logged(config.spec, known, now);
    owned_.edit().emplace(name, Owned{.keys = std::move(keys)});
  } else if (!TokenStore::keeps_buckets(owned->second.spec, config.spec)) {
    cut(owned->second, name, now);
    owned->second.keys = logged(config.spec, known, now);
  }
  Owned& ours = owned_.find(name)->second;
  ours.config = &config;
  ours.spec = config.spec;
  ours.keys.allow(static_cast<std::size_t>(config.spec.max_keys));
}

}  // namespace brigade::node
