// How commands change a shard's bans (protocol 12.2).
#include <limits>

#include "node/store/token_store.h"

namespace brigade::node {

Outcome TokenStore::apply_one(std::uint64_t /*index*/, const ChangeBans& command) {
  bans_.sweep(command.ended_by_ms);
  Outcome outcome;
  for (const KeyHash& key : command.lifted) {
    outcome.applied = bans_.lift(key) ? outcome.applied : Applied::kDuplicate;
  }
  begin_bans(command.begun);
  return outcome;
}

void TokenStore::begin_bans(const std::vector<BanRecord>& begun) {
  for (const BanRecord& ban : begun) {
    if (!meta_.restore.unfinished()) {
      bans_.begin(ban, catalog_);
    }
  }
}

bool TokenStore::resets_blocked_key(const KeyChange& change) const {
  const ConfigRecord* policy = change.act == KeyChange::Act::kReset
                                   ? catalog_.policy_of(change.id.limit, change.id.key, change.key)
                                   : nullptr;
  return policy != nullptr && policy->spec.blocked();
}

bool TokenStore::lift_bans_reset_by(const Configure& command) {
  bool lifted = false;
  for (const KeyChange& change : command.keys) {
    if (meta_.version >= kKeptRecordsVersion && resets_blocked_key(change)) {
      continue;
    }
    // A late copy of a reset must not lift a ban that has begun since.
    if (change.act == KeyChange::Act::kReset && !strict_.ids().find(change.request)) {
      lifted = bans_.lift(change.id.key) || lifted;
    }
  }
  return lifted;
}

void TokenStore::forget_texts_of_bans(const Configure& command) {
  for (const KeyChange& change : command.keys) {
    const BanRecord* const known =
        change.act == KeyChange::Act::kForget ? bans_.latest(change.id.key) : nullptr;
    if (known != nullptr) {
      BanRecord ban = *known;
      ban.key.clear();
      bans_.load(ban, catalog_);
    }
  }
}

void TokenStore::restore_bans(const Restore& step) {
  const RestoreState::Phase phase = meta_.restore.phase;
  if (step.step == Restore::Step::kLoad && phase == RestoreState::Phase::kLoading) {
    for (const BanRecord& ban : step.bans) {
      bans_.load(ban, catalog_);
    }
  }
  const bool clears =
      step.step == Restore::Step::kClear &&
      (step.number > meta_.restore.number || phase == RestoreState::Phase::kClearing);
  while (clears && !bans_.all().empty()) {
    bans_.sweep(std::numeric_limits<std::int64_t>::max());
  }
}

}  // namespace brigade::node
