#include "node/store/token_store.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace brigade::node {
namespace {

// What comes back with a share: its holder's level, and what was on its way between the two.
Tokens left_of(const Share& share, const ReturnedTokens& item) {
  Tokens tokens =
      std::max(Tokens{}, item.tokens) + std::max(Tokens{}, share.granted - item.granted);
  if (share.shrinking && share.epoch == item.epoch) {
    tokens += item.surplus;
  }
  return tokens;
}

}  // namespace

TokenStore::TokenStore(ShardId shard, std::uint32_t shards, Bug bug)
    : shard_(shard), shards_(shards), bug_(bug), reservations_(kMaxReservations, true, bug) {
  BRIGADE_CHECK(shards > 0 && shard.value() < shards);
}

const ConfigRecord* TokenStore::limit(std::string_view name) const {
  const auto found = limits_.find(name);
  return found == limits_.end() ? key_limits_.named(name) : &found->second;
}

base::Duration TokenStore::linger_of(Account account) const {
  const auto found = sessions_.find(account);
  return found == sessions_.end() ? base::Duration{0} : found->second.linger;
}

const Ledger* TokenStore::ledger(const LedgerId& id) const {
  const auto found = ledgers_.find(id);
  return found == ledgers_.end() ? nullptr : &found->second;
}

Outcome TokenStore::apply(std::uint64_t index, const Command& command) {
  Outcome outcome = std::visit([&](const auto& one) { return apply_one(index, one); }, command);
  keep_reservations();
  return outcome;
}

void TokenStore::advance(ShardTime stamp) {
  if (stamp > meta_.stamp) {
    meta_.stamp = stamp;
    touch(meta_);
  }
}

Outcome TokenStore::apply_one(std::uint64_t index, const OpenSession& command) {
  const auto same = [&](const auto& entry) {
    const SessionRecord& session = entry.second;
    return session.node == command.node && session.boot == command.boot &&
           (session.attempt >= command.attempt || bug_ == Bug::kAccountReused);
  };
  const auto found = std::find_if(sessions_.begin(), sessions_.end(), same);
  if (found != sessions_.end()) {
    const bool mine = found->second.attempt == command.attempt || bug_ == Bug::kAccountReused;
    return {.applied = mine ? Applied::kDuplicate : Applied::kRefused,
            .account = mine ? found->first : Account{}};
  }
  const auto stale = [&](const auto& entry) {
    return entry.second.node == command.node && entry.second.start > command.start;
  };
  if (std::any_of(sessions_.begin(), sessions_.end(), stale)) {
    return {.applied = Applied::kRefused};  // of a process that is certainly dead
  }
  if (sessions_.size() >= kMaxSessions || !command.node || removed(command.node) ||
      command.linger > kMaxLinger) {
    return {.applied = Applied::kRefused};
  }
  while (bug_ == Bug::kRestartFreesShare) {
    const auto last = std::find_if(sessions_.begin(), sessions_.end(), [&](const auto& entry) {
      return entry.second.node == command.node;
    });
    if (last == sessions_.end()) {
      break;
    }
    end_session(Account(last->first), {});
  }
  const Account account(index);
  const SessionRecord session{.account = account,
                              .node = command.node,
                              .boot = command.boot,
                              .start = command.start,
                              .attempt = command.attempt,
                              .linger = command.linger};
  sessions_.emplace(account, session);
  touch(session);
  return {.account = account};
}

void TokenStore::end_session(Account account, const std::vector<ReturnedTokens>& returned) {
  std::map<const Ledger*, Tokens> back;
  for (const ReturnedTokens& item : returned) {
    if (const Ledger* known = ledger(item.ledger);
        known != nullptr && known->shares().contains(account)) {
      Tokens& tokens = back[known];
      tokens = std::max(tokens, left_of(known->shares().at(account), item));
    }
  }
  std::vector<LedgerId> changed;
  for (auto& [id, ledger] : ledgers_) {
    if (ledger.release(account, back[&ledger], meta_.stamp)) {
      touch(LedgerRecord{.id = id, .ledger = ledger});
      changed.push_back(id);
    }
  }
  for (const LedgerId& id : changed) {
    settle_dropped(id);
  }
  const auto session = sessions_.find(account);
  drop(session->second);
  sessions_.erase(session);
}

Outcome TokenStore::apply_one(std::uint64_t, const ReturnSession& command) {
  advance(command.stamp);
  const auto found = sessions_.find(command.account);
  if (found == sessions_.end()) {
    return {.applied = Applied::kDuplicate};  // applied once by existence; void after a Reclaim
  }
  if (found->second.boot != command.boot) {
    return {.applied = Applied::kRefused};
  }
  end_session(command.account, command.returned);
  return {};
}

Outcome TokenStore::apply_one(std::uint64_t, const ReclaimSession& command) {
  advance(command.stamp);
  if (!sessions_.contains(command.account)) {
    return {.applied = Applied::kDuplicate};
  }
  std::vector<ReturnedTokens> returned;
  if (bug_ == Bug::kReclaimGivesTokens) {
    for (const auto& [id, ledger] : ledgers_) {
      const auto share = ledger.shares().find(command.account);
      if (share != ledger.shares().end()) {
        returned.push_back({.ledger = id, .tokens = share->second.size});
      }
    }
  }
  end_session(command.account, returned);
  return {};
}

Ledger::Filling TokenStore::filling_of(const bucket::LimitSpec& spec) const {
  const bool evenly = bucket::reserves(spec) && bug_ != Bug::kGrowFromTheTop;
  return evenly ? Ledger::Filling::kEvenly : Ledger::Filling::kAsSaid;
}

Applied TokenStore::change(std::uint64_t index, const ShareChange& change) {
  const auto& [id, account] = std::visit(
      [](const auto& one) { return std::pair<const LedgerId&, Account>(one.ledger, one.account); },
      change);
  const auto found = ledgers_.find(id);
  if (found == ledgers_.end() || !sessions_.contains(account)) {
    return Applied::kRefused;
  }
  Ledger& ledger = found->second;
  bool done = false;
  if (const auto* shrink = std::get_if<ShrinkShare>(&change)) {
    done = ledger.shrink(*shrink, Epoch(index));
    if (done && bug_ == Bug::kGrowBeforeAck) {
      done = ledger.acknowledge({.ledger = id, .account = account, .epoch = Epoch(index)},
                                meta_.stamp);
    }
  } else if (const auto* ack = std::get_if<AckShrink>(&change)) {
    AckShrink known = *ack;
    if (const auto share = ledger.shares().find(account);
        bug_ == Bug::kOldAckCounts && share != ledger.shares().end()) {
      known.epoch = share->second.epoch;
    }
    done = ledger.acknowledge(known, meta_.stamp);
  } else if (const auto* grow = std::get_if<GrowShare>(&change)) {
    // A dropped limit is on its way to (0, 0): nothing of it grows any more.
    const ConfigRecord* config = limit(id.limit);
    GrowShare more = *grow;
    if (bug_ == Bug::kGrowFromTheTop) {
      more.tokens = std::min(ledger.level_at(meta_.stamp), more.more_size);
    }
    done =
        config != nullptr && ledger.grow(more, Epoch(index), meta_.stamp, filling_of(config->spec));
  }
  if (!done) {
    return Applied::kRefused;
  }
  touch(LedgerRecord{.id = id, .ledger = ledger});
  settle_dropped(id);
  return Applied::kDone;
}

Outcome TokenStore::apply_one(std::uint64_t index, const ChangeShares& command) {
  advance(command.stamp);
  Outcome outcome;
  outcome.changes.reserve(command.changes.size());
  for (const ShareChange& one : command.changes) {
    outcome.changes.push_back(change(index, one));
  }
  return outcome;
}

std::optional<std::string> TokenStore::mistake_in(const Configure& command) const {
  if (!command.versions.empty() && command.versions.size() != command.limits.size()) {
    return "each limit of a copy needs its version";
  }
  for (const bucket::LimitSpec& spec : command.limits) {
    if (const auto status = bucket::validate(spec); !status) {
      return spec.name + ": " + status.error().message;
    }
  }
  const auto added =
      std::count_if(command.limits.begin(), command.limits.end(),
                    [&](const bucket::LimitSpec& spec) { return !limits_.contains(spec.name); });
  if (limits_.size() + static_cast<std::size_t>(added) > kMaxLimits) {
    return "more than 10000 limits";
  }
  return std::nullopt;
}

std::vector<std::string> TokenStore::deleted_by(const Configure& command) const {
  std::vector<std::string> names = command.dropped;
  if (command.prune) {
    for (const std::string& name : unlisted(limits(), command.limits)) {
      if (is_home(name)) {
        names.push_back(name);
      }
    }
  }
  return names;
}

Outcome TokenStore::apply_one(std::uint64_t index, const Configure& command) {
  advance(command.stamp);
  if (auto mistake = mistake_in(command)) {
    return {.applied = Applied::kRefused, .reason = *std::move(mistake)};
  }
  const bool copies = !command.versions.empty();
  load_buckets(command);
  std::set<std::string> gone;
  for (const std::string& name : deleted_by(command)) {
    if (drop_limit(index, name)) {
      gone.insert(name);
    }
  }
  forget_reservations(gone);
  for (std::size_t i = 0; i < command.limits.size(); ++i) {
    copies ? copy_limit({.spec = command.limits[i], .version = command.versions[i]})
           : put_limit(index, command.limits[i]);
  }
  Outcome outcome{.version = meta_.config_version};
  change_keys(index, command, outcome);
  sweep_buckets(meta_.version >= kManyLimitsVersion ? command.limits.size() + gone.size()
                                                    : buckets_.limits());
  return outcome;
}

void TokenStore::put_limit(std::uint64_t index, const bucket::LimitSpec& spec) {
  const auto known = limits_.find(spec.name);
  if (known != limits_.end() && known->second.spec == spec) {
    return;  // declaring the same again changes nothing, not even the version
  }
  set_limit({.spec = spec, .version = Version(index)});
  meta_.config_version = Version(index);
  touch(meta_);
}

void TokenStore::copy_limit(const ConfigRecord& decided) {
  const auto known = limits_.find(decided.spec.name);
  if (known == limits_.end() || known->second.version < decided.version) {
    set_limit(decided);
  }
}

void TokenStore::set_limit(const ConfigRecord& config) {
  const bucket::LimitSpec& spec = config.spec;
  const auto known = limits_.find(spec.name);
  if (known == limits_.end()) {
    change_buckets(nullptr, &spec);
  } else {
    const bucket::LimitSpec before = known->second.spec;
    if (!spec.per_key) {
      end_keys(spec.name);
    }
    change_buckets(&before, &spec);
    if (before.mode != spec.mode || before.per_key != spec.per_key) {
      forget_reservations({spec.name});
    }
    const bool returns = spec.blocked() && meta_.version >= kFreshWindowVersion;
    if (!spec.is_spread() && !returns) {
      drop_overrides(spec.name);
    }
  }
  limits_.edit().insert_or_assign(spec.name, config);
  touch(config);
  follow_limit(config);
}

bool TokenStore::drop_limit(std::uint64_t index, const std::string& name) {
  const auto found = limits_.find(name);
  if (found == limits_.end()) {
    return false;
  }
  const bucket::LimitSpec before = found->second.spec;
  end_keys(name);
  drop(found->second);
  limits_.erase(found);
  change_buckets(&before, nullptr);
  drop_overrides(name);
  if (is_home(name)) {
    meta_.config_version = meta_.last_deletion = Version(index);
    touch(meta_);
  }
  return true;
}

void TokenStore::drop_overrides(std::string_view limit, NodeId node) {
  std::erase_if(overrides_, [&](const auto& one) {
    const bool gone = one.first.first == limit || one.first.second == node;
    if (gone) {
      drop(one.second);
    }
    return gone;
  });
}

void TokenStore::configure_ledger(const std::string& limit, Rate rate, Tokens burst) {
  const auto found = ledgers_.find({.limit = limit, .key = {}});
  if (found != ledgers_.end()) {
    found->second.configure(rate, burst, meta_.stamp);
    touch(LedgerRecord{.id = found->first, .ledger = found->second});
    settle_dropped(LedgerId(found->first));
  }
}

void TokenStore::settle_dropped(const LedgerId& id) {
  const auto found = ledgers_.find(id);
  if (found != ledgers_.end() && found->second.burst() == Tokens{} &&
      found->second.shares().empty()) {
    const std::string name = id.limit;
    const Tokens spent = found->second.pool().owed;
    drop(LedgerRecord{.id = found->first, .ledger = found->second});
    ledgers_.erase(found);
    take_back(name, spent);
  }
}

Outcome TokenStore::apply_one(std::uint64_t, const SetOverride& command) {
  if (!limits_.contains(command.limit)) {
    return {.applied = Applied::kRefused, .reason = "no such limit"};
  }
  overrides_.insert_or_assign({command.limit, command.node}, command);
  touch(command);
  return {};
}

Outcome TokenStore::apply_one(std::uint64_t, const ClearOverride& command) {
  const auto found = overrides_.find({command.limit, command.node});
  if (found == overrides_.end() ||
      (command.expires_ms != 0 && found->second.rule.expires_ms != command.expires_ms)) {
    return {.applied = Applied::kDuplicate};
  }
  drop(found->second);
  overrides_.erase(found);
  return {};
}

Outcome TokenStore::apply_one(std::uint64_t, const RaiseVersion& command) {
  if (command.version > meta_.version) {
    meta_.version = command.version;
    touch(meta_);
  }
  return {};
}

// ---- what is never forgotten of nodes ----

void TokenStore::note_replica(NodeId node, std::uint16_t generation) {
  if (generation > last_generation(node)) {
    NodeRecord& record = nodes_.try_emplace(node, NodeRecord{.node = node}).first->second;
    record.generation = generation;
    touch(record);
  }
}

std::uint16_t TokenStore::last_generation(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? std::uint16_t{0} : found->second.generation;
}

bool TokenStore::removed(NodeId node) const {
  const auto found = nodes_.find(node);
  return found != nodes_.end() && found->second.removed;
}

Outcome TokenStore::apply_one(std::uint64_t, const RemoveNode& command) {
  advance(command.stamp);
  if (!command.node || (nodes_.size() >= kMaxNodes && !nodes_.contains(command.node))) {
    return {.applied = Applied::kRefused, .reason = "too many nodes were removed"};
  }
  NodeRecord& record =
      nodes_.try_emplace(command.node, NodeRecord{.node = command.node}).first->second;
  record.removed = true;
  touch(record);
  drop_overrides({}, command.node);  // no name is left to clear them by
  return {};
}

// ---- records ----

void TokenStore::touch(StateRecord record) {
  std::string key = record_key(record);
  writes_.insert_or_assign(std::move(key), std::move(record));
}

void TokenStore::drop(const StateRecord& record) {
  writes_.insert_or_assign(record_key(record), std::nullopt);
}

std::vector<RecordWrite> TokenStore::take_writes(const Codec& codec) {
  std::vector<RecordWrite> taken;
  taken.reserve(writes_.size());
  for (const auto& [key, record] : std::exchange(writes_, {})) {
    taken.push_back(
        {.key = key, .value = record ? std::optional(codec.encode(*record)) : std::nullopt});
  }
  buckets_.take_writes(codec, taken);
  return taken;
}

}  // namespace brigade::node
