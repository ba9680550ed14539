// What an owner says of its buckets when limits change, or keys get terms of their own, and how it
// goes on from what the log made of that (protocol 4.5, 4.9).
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "bucket/limit_kind.h"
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
  ahead_.allowances().set_changing(true);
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
  in_memory_.reconfigure(*changed_, entry, room, now);
  if (bug_ != Bug::kSpentWhileChanging) {
    entry.credits = ahead_.give_up(*changed_, room, now);
  }
  for (const auto& [key, limit] : changed_keys_) {
    say_key({.limit = limit, .key = key}, entry, now);
  }
}

void OwnedBuckets::say_key(const LedgerId& id, Configure& entry, Instant now) {
  if (in_memory_.reconfigure_key(id, entry, now)) {
    return;
  }
  const LedgerId bucket = store_.bucket_of(id);
  if (const Tokens credit = ahead_.give_up(bucket, now); credit > Tokens{}) {
    entry.credits.push_back({.limit = bucket.limit, .keys = {{.key = id.key, .amount = credit}}});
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
  in_memory_.follow_key(next, now);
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
    in_memory_.follow(name, now);
  }
  follow_shares(now);
}

void OwnedBuckets::forget_ended_reservations() {
  reservations_.forget_limits([&](const std::string& name) {
    const ConfigRecord* config = store_.limit(name);
    return config == nullptr ? !name.starts_with(bucket::kImplicitNames)
                             : !bucket::is_owned(bucket::kind_of(config->spec));
  });
}

// `known`: what the log has of a limit that is new here was written for this.
void OwnedBuckets::follow_limits(bool known, Instant now) {
  forget_ended_reservations();
  in_memory_.follow_all(known, now);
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
      in_memory_.reload(limit, now);
    }
  }
}

}  // namespace brigade::node
