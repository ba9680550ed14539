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
    follow_key({.limit = limit, .key = key}, now);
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

}  // namespace brigade::node
