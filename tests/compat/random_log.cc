#include "tests/compat/random_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "bucket/limit_kind.h"
#include "node/types/key_space.h"
#include "tests/compat/random_limits.h"
#include "wire/store_codec.h"

namespace brigade::compat {
namespace {

using base::Tokens;
using bucket::LimitSpec;
using node::Configure;
using node::KeyChange;
using node::Restore;

constexpr std::uint64_t kKeySeed = 77;
// More than one entry sweeps.
constexpr std::uint64_t kManyKeys = 1200;

}  // namespace

RandomLog::RandomLog(std::uint64_t seed) : rng_(seed), usual_(usual_limits()) {}

void RandomLog::extend(node::ClusterVersion version, std::size_t entries) {
  add_entry(wire::StoreCodec().encode(node::Command(node::RaiseVersion{.version = version})));
  for (int quarter = 0; quarter < 4; ++quarter) {
    const std::size_t end = log_.size() + entries / 4;
    while (log_.size() < end) {
      step();
    }
    if (quarter == 1 && entries > kManyKeys) {
      throttle(kManyKeys);
    } else if (quarter < 3) {
      restore();
    }
  }
}

// Stays with one limit for a few entries, so that they meet before its buckets have refilled.
void RandomLog::step() {
  const LimitSpec usual = one_of(rng_, usual_);
  for (int i = 0; i < 8; ++i) {
    const node::ConfigRecord* const known = store_.limit(usual.name);
    const std::uint64_t roll = rng_.below(100);
    if (known == nullptr || roll < 13) {
      change_limit(usual);
      continue;
    }
    const LimitSpec limit = known->spec;
    if (roll < 15) {
      add(Configure{.stamp = later(), .dropped = {limit.name}});
    } else if (roll < 19) {
      change_leader(limit);
    } else if (roll < 22) {
      change_session();
    } else if (roll < 25) {
      throttle(rng_.below(4));
    } else if (roll < 28) {
      change_override(limit);
    } else if (roll < 34 && limit.has_bans()) {
      change_bans(limit);
    } else if (roll >= 34 && roll < 64 && store_.has_counters(limit.name)) {
      roll < 42 ? sell(key_of(limit)) : count(limit, key_of(limit));
    } else if (roll >= 34 && roll < 44 && limit.has_windows()) {
      begin_window(limit);
    } else if (roll >= 44 && roll < 54 && lacks_counters(limit)) {
      convert(limit);
    } else if (roll >= (limit.per_key ? 78 : 96)) {
      change_keys(limit);
    } else {
      use(limit);
    }
  }
}

// ---- entries and their parts ----

bool RandomLog::add(const node::Command& command) {
  const std::string bytes = wire::StoreCodec().encode(command);
  const bool fits =
      node::needed_version(command) <= store_.meta().version && wire::decode_command(bytes);
  if (fits) {
    add_entry(bytes);
  }
  return fits;
}

void RandomLog::add_entry(const std::string& command) {
  Entry entry = apply_entry(store_, log_.size() + 1, command, pages_).value();
  std::erase_if(entry.changes, [&](const auto& one) {
    return std::exchange(stored_[one.first], one.second) == one.second;
  });
  log_.push_back(std::move(entry));
}

node::ShardTime RandomLog::later() {
  const std::int64_t most_ms = rng_.chance(1, 150) ? 900'000 : one_of(rng_, {0, 3, 30, 300, 4000});
  return now_ += base::milliseconds(rng_.between(0, most_ms));
}

Tokens RandomLog::part_of(Tokens whole) {
  return whole.scaled(one_of(rng_, {1, 3, 5, 20, 33, 60, 100}), 100);
}

node::NodeId RandomLog::some_node() {
  return node::NodeId(1 + rng_.below(3));
}

// A new id, or a recent one again.
node::KeyHash RandomLog::some_request() {
  return {.high = 1, .low = rng_.chance(3, 4) ? ++requests_ : requests_ - rng_.below(4)};
}

RandomLog::Key RandomLog::key_of(const LimitSpec& limit) {
  const std::string text = limit.per_key ? some_key(rng_) : "";
  const node::KeyHash hash = node::KeySpace(limit.name, {.value = kKeySeed}).hash(text);
  return {.id = {.limit = limit.name, .key = hash},
          .text = text,
          .policy = store_.policy_of(limit.name, hash, text)->spec};
}

std::vector<std::string> RandomLog::tables_of(const LimitSpec& limit) const {
  std::vector<std::string> names;
  store_.buckets().walk_tables(limit.name, "", limit.per_key,
                               [&](const std::string& name, const auto& /*table*/) {
                                 names.push_back(name);
                                 return true;
                               });
  return names;
}

// ---- limits and keys ----

bool RandomLog::declare(const LimitSpec& spec, Configure command) {
  command.stamp = later();
  command.limits = {spec};
  command.wall_ms = window_;
  if (!command.restore && lacks_counters(spec)) {
    command.counted = {spec.name};
  }
  if (!store_.is_home(spec.name)) {
    command.versions = {node::Version(rng_.chance(1, 10) ? 1 : log_.size())};
  }
  return bucket::validate(spec) && bucket::meaningful(spec) && add(command);
}

void RandomLog::change_limit(const LimitSpec& usual) {
  for (int attempt = 0; attempt < 10; ++attempt) {
    const node::ConfigRecord* const known = store_.limit(usual.name);
    LimitSpec spec = usual;
    if (known != nullptr && rng_.chance(2, 3)) {
      spec = varied(known->spec, rng_);
    } else if (usual.per_key && rng_.chance(3, 4)) {
      spec = with_groups(usual, rng_);
    }
    if (rng_.chance(2, 3)) {
      spec = with_billing(spec, rng_);
    }
    if (rng_.chance(1, 2)) {
      spec = with_support(spec, rng_);
    }
    if (rng_.chance(1, 3)) {
      spec = with_ceilings_or_pauses(spec, rng_);
    }
    spec.client_reset = spec.per_key && rng_.chance(1, 2);
    spec.sliding = spec.mode == bucket::Mode::kStrict && rng_.chance(1, 2);
    if (spec.sliding) {
      spec.charges = false;
      spec.set_rate({.amount = spec.burst, .period = base::seconds(rng_.between(1, 100))});
    }
    if (rng_.chance(1, 20)) {
      spec = {.name = usual.name, .adapt = {.per_node = true}};
    }
    Configure command{.prune = rng_.chance(1, 100)};
    if (known != nullptr) {
      add_leaders_memory(known->spec, command);
    }
    if (declare(spec, command)) {
      return;
    }
  }
}

// The levels of in-memory buckets, with a default level as after a crash, and unspent credit.
void RandomLog::add_leaders_memory(const LimitSpec& limit, Configure& command) {
  const Key key = key_of(limit);
  const Tokens burst = key.policy.burst;
  if (bucket::kind_of(key.policy) == bucket::LimitKind::kInMemory) {
    const bucket::Spent fresh{.spent = rng_.chance(1, 2) ? part_of(burst) : Tokens{}, .owed = {}};
    command.buckets.push_back(
        {.limit = key.policy.name,
         .per_key = limit.per_key,
         .buckets = {.fresh = fresh, .keys = {{key.id.key, {.spent = part_of(burst), .owed = {}}}}},
         .part = rng_.chance(1, 4)});
  } else if (bucket::kind_of(key.policy) == bucket::LimitKind::kPrepaid) {
    command.credits.push_back(
        {.limit = key.policy.name, .keys = {{key.id.key, part_of(burst).scaled(1, 10)}}});
  }
}

void RandomLog::change_keys(const LimitSpec& limit) {
  using enum KeyChange::Act;
  Configure command{.stamp = later(), .wall_ms = window_};
  for (int count = one_of(rng_, {1, 1, 1, 3}); count > 0; --count) {
    const Key key = key_of(limit);
    KeyChange change{.act = one_of(rng_, {kDeclare, kOverride, kOverride, kReset}),
                     .id = key.id,
                     .key = key.text};
    if (change.act == kReset) {
      change.request = some_request();
      change.by_client = rng_.chance(1, 2);
    } else if (rng_.chance(3, 4)) {
      change.rule.terms = some_terms(rng_);
    }
    if (change.rule.terms && rng_.chance(1, 3)) {
      change.rule.terms = rng_.chance(1, 2) ? change.rule.terms : bucket::KeyTerms();
      change.rule.terms->start.set({.zone = one_of<std::string>(rng_, {"", "Asia/Tokyo"}),
                                    .day = one_of<std::uint8_t>(rng_, {2, 7}),
                                    .day_of = bucket::Window::kMonth});
    }
    change.rule.expires_ms = change.act == kOverride ? one_of(rng_, {0, 0, 1000, 2000}) : 0;
    if (change.act == kOverride && rng_.chance(1, 3)) {
      using Layer = node::KeyLayer;
      change.rule.layer = one_of(
          rng_, {Layer::kCalendar, Layer::kPlan, Layer::kOverride, Layer::kTimed, Layer::kBlock});
      if (rng_.chance(1, 4)) {
        change.rule.layer = Layer::kNext;
      }
    } else if (rng_.chance(1, 10)) {
      change = {.act = KeyChange::Act::kForget, .id = change.id, .key = change.key};
    }
    command.keys.push_back(change);
  }
  if (rng_.chance(1, 8)) {
    command.keys_of = {limit.name};
  }
  add_leaders_memory(limit, command);
  if (add(command) && rng_.chance(1, 8)) {
    use(limit);
    add(command);  // a late copy
  }
}

// ---- spending ----

void RandomLog::use(const LimitSpec& limit) {
  if (store_.ledger({.limit = limit.name, .key = {}}) != nullptr && rng_.chance(9, 10)) {
    change_shares(limit);
  } else if (limit.has_slots() && rng_.chance(1, 2)) {
    mark_slots(limit);
  } else if (keeps_calls(limit) && rng_.chance(3, 4)) {
    follow_call(limit);
  } else if ((limit.mode == bucket::Mode::kStrict) != rng_.chance(1, 30)) {
    take_strictly(limit);
  } else if (store_.has_counters(limit.name) && rng_.chance(9, 10)) {
    count(limit, key_of(limit));
  } else if (bucket::kind_of(limit) == bucket::LimitKind::kInMemory && rng_.chance(1, 2)) {
    Configure command{.stamp = later()};
    add_leaders_memory(limit, command);
    add(command);
  } else {
    spend_ahead(limit);
  }
}

void RandomLog::change_shares(const LimitSpec& limit) {
  const node::LedgerId id{.limit = limit.name, .key = {}};
  const node::Ledger& ledger = *store_.ledger(id);
  node::ChangeShares command{.stamp = later()};
  for (const auto& [account, session] : store_.sessions()) {
    const auto found = ledger.shares().find(account);
    const node::Share share = found == ledger.shares().end() ? node::Share() : found->second;
    if (share.shrinking) {
      command.changes.emplace_back(
          node::AckShrink{.ledger = id,
                          .account = account,
                          .epoch = rng_.chance(1, 5) ? node::Epoch(1) : share.epoch,
                          .size = share.shrinking->size,
                          .surplus = part_of(share.size - share.shrinking->size)});
    } else if (share.size > Tokens{} && rng_.chance(2, 3)) {
      const std::int64_t halves = rng_.between(0, 1);
      command.changes.emplace_back(node::ShrinkShare{.ledger = id,
                                                     .account = account,
                                                     .rate = share.rate.scaled(halves, 2),
                                                     .size = share.size.scaled(halves, 2)});
    } else {
      const Tokens more = part_of(std::max(ledger.pool().size, Tokens{}));
      command.changes.emplace_back(
          node::GrowShare{.ledger = id,
                          .account = account,
                          .more_rate = std::max(ledger.pool().rate, base::Rate{}).scaled(1, 3),
                          .more_size = more,
                          .tokens = part_of(std::min(more, ledger.level_at(now_)))});
    }
  }
  if (command.changes.empty() || !add(command)) {
    change_session();
  }
}

void RandomLog::take_strictly(const LimitSpec& limit) {
  node::StrictBatch batch{.stamp = later()};
  for (std::uint64_t count = 1 + rng_.below(3); count > 0; --count) {
    const Key key = key_of(limit);
    const std::uint64_t form = rng_.below(10);
    const bool has_text = limit.needs_key_text();
    batch.takes.push_back({.ledger = key.id,
                           .id = some_request(),
                           .cost = part_of(key.policy.burst),
                           .floor = form == 0 ? part_of(key.policy.burst) : Tokens{},
                           .peek = form == 1,
                           .reserve = form > 6,
                           .holder = 1 + rng_.below(2),
                           .charge = limit.charges && form > 1 && form < 5,
                           .key_text = has_text && rng_.chance(9, 10) ? key.text : ""});
    if (rng_.chance(1, 2)) {
      const Tokens amount = part_of(key.policy.burst);
      batch.settles.push_back({.ledger = key.id,
                               .id = {.high = 1, .low = requests_ - rng_.below(4)},
                               .actual = amount.scaled(rng_.between(0, 1), 2),
                               .holder = one_of<std::uint64_t>(rng_, {0, 0, 1}),
                               .cost = rng_.chance(1, 2) ? amount : Tokens{}});
      batch.settles.back().calls_off = rng_.chance(1, 2);
    }
  }
  batch.wall_ms = window_;
  batch.ids_kept = rng_.chance(1, 20) ? 3 : 0;
  batch.reservations_kept = rng_.chance(1, 20) ? 1 : 0;
  node::StrictTake& take = batch.takes.back();
  take.no_room = rng_.chance(1, 10);
  take.priority = !limit.priorities.empty() && rng_.chance(1, 2) ? "low" : "";
  take.only_counts = limit.count_all && rng_.chance(1, 4);
  add(batch);
}

void RandomLog::spend_ahead(const LimitSpec& limit) {
  node::SpendAhead command{.stamp = later()};
  for (std::uint64_t count = 1 + rng_.below(3); count > 0; --count) {
    const Key key = key_of(limit);
    const Tokens amount = part_of(key.policy.burst);
    if (rng_.chance(1, 4)) {
      command.allowances.push_back(
          {.limit = key.policy.name,
           .per_key = limit.per_key,
           .amount = rng_.chance(1, 4) ? Tokens{} : key.policy.burst.scaled(1, 20),
           .deduct = rng_.chance(2, 3)});
    }
    if (rng_.chance(1, 3)) {
      command.spent.push_back(
          {.limit = key.policy.name, .keys = {{key.id.key, amount.scaled(1, 20)}}});
    } else {
      command.spends.push_back(
          {.ledger = key.bucket(), .amount = rng_.chance(1, 6) ? -amount : amount});
    }
    if (limit.per_key) {
      if (limit.has_windows()) {
        command.texts.push_back({.id = key.id, .text = key.text});
      }
      for (const std::string& table :
           store_.buckets().left_behind(key.policy.name, key.id.key, now_)) {
        command.moves.push_back({.from = {table, key.id.key}, .to = key.policy.name});
      }
    }
  }
  add(command);
}

// Spends so many keys of CL.THROTTLE. Without any, the entry only moves shard time on.
void RandomLog::throttle(std::uint64_t keys) {
  const std::int64_t seconds = keys == kManyKeys ? 2000 : one_of(rng_, {20, 600});
  const std::string name = "cl.throttle/19/20/" + std::to_string(seconds);
  const Tokens size = Tokens::whole(20);
  const bucket::BucketTerms terms{.rate = base::Rate::of(size, base::seconds(seconds)),
                                  .size = size};
  node::SpendAhead command{.stamp = later()};
  for (std::uint64_t key = 1; key <= keys; ++key) {
    command.spends.push_back({.ledger = {name, {.high = key, .low = 1}},
                              .implicit = terms,
                              .amount = Tokens::whole(rng_.between(1, 2))});
  }
  if (keys < 2) {
    command.allowances.push_back({.limit = name,
                                  .per_key = true,
                                  .implicit = terms,
                                  .amount = Tokens::whole(rng_.between(0, 1)),
                                  .deduct = rng_.chance(1, 2)});
  }
  add(command);
}

void RandomLog::mark_slots(const LimitSpec& limit) {
  add(node::MarkSlots{
      .stamp = later(),
      .marks = {{.ledger = key_of(limit).id,
                 .holder = {.node = some_node(), .boot = 1},
                 .most = one_of<std::uint32_t>(rng_, {0, 0, 2, 9}),
                 .ends = rng_.chance(1, 3) ? now_ + limit.hold : node::ShardTime{0}}},
      .learned = {{.limit = limit.name,
                   .learned = {.limit = one_of(rng_, {4.0, 9.5}), .unloaded_latency = 0.25}}}});
}

// ---- bans, leaders and nodes ----

void RandomLog::change_bans(const LimitSpec& limit) {
  const Key key = key_of(limit);
  const std::int64_t wall_ms = 1 + later() / base::milliseconds(1);
  const node::BanRecord ban{.id = key.id,
                            .key = key.text,
                            .began_ms = wall_ms,
                            .ends_ms = wall_ms + 600'000,
                            .kept_ms = wall_ms + 600'000 * (wall_ms % 3)};
  if (rng_.chance(1, 4)) {
    add(node::Handover{.stamp = now_, .bans = {ban}});
  } else {
    add(node::ChangeBans{.ended_by_ms = wall_ms, .lifted = {key_of(limit).id.key}, .begun = {ban}});
  }
  if (rng_.chance(1, 3)) {
    add(Configure{.stamp = later(),
                  .keys = {{.act = KeyChange::Act::kReset,
                            .id = key.id,
                            .key = key.text,
                            .request = some_request(),
                            .by_client = limit.client_reset}}});
  }
}

void RandomLog::change_leader(const LimitSpec& limit) {
  if (rng_.chance(1, 2)) {
    Configure memory;
    add_leaders_memory(limit, memory);
    node::Handover last{.stamp = later(), .limits = memory.buckets, .credits = memory.credits};
    last.queues = {{.ledger = key_of(limit).id, .waiting = 2}};
    if (rng_.chance(1, 2)) {
      const Key key = key_of(limit);
      last.allowances = {{.limit = key.policy.name,
                          .per_key = limit.per_key,
                          .amount = key.policy.burst.scaled(1, 20)}};
    }
    add(last);
  }
  if (rng_.chance(1, 4)) {
    add(one_of<node::Command>(rng_, {node::CancelHandover(), node::CheckState(),
                                     node::RaiseVersion{.version = node::kOldestVersion}}));
  } else {
    add_entry("");
  }
}

void RandomLog::change_override(const LimitSpec& limit) {
  const node::NodeId node = limit.has_slots() ? node::NodeId() : some_node();
  const std::int64_t expires_ms = one_of(rng_, {0, 1000});
  if (rng_.chance(1, 3)) {
    add(node::ClearOverride{.limit = limit.name, .node = node, .expires_ms = expires_ms});
  } else {
    node::OverrideRule rule{.pin = Tokens::whole(5), .expires_ms = expires_ms};
    rule.no_borrow = rng_.chance(1, 2);
    add(node::SetOverride{.limit = limit.name, .node = node, .rule = rule});
  }
}

void RandomLog::change_session() {
  if (rng_.chance(1, 30)) {
    add(node::RemoveNode{.stamp = later(), .node = node::NodeId(3 + rng_.below(6))});
  } else if (store_.sessions().size() < 2 + rng_.below(3)) {
    const std::uint64_t start = 1 + log_.size() / 200;
    add(node::OpenSession{.node = some_node(),
                          .boot = {.high = 1, .low = start},
                          .start = start,
                          .attempt = log_.size() / 20,
                          .linger = base::seconds(one_of(rng_, {0, 15}))});
  } else if (const auto session = one_of(rng_, store_.sessions()).second; rng_.chance(1, 2)) {
    add(node::ReclaimSession{.stamp = later(), .account = session.account});
  } else {
    node::ReturnSession command{.stamp = later(), .account = session.account, .boot = session.boot};
    for (const auto& [id, ledger] : store_.ledgers()) {
      command.returned.push_back({.ledger = id, .tokens = Tokens::whole(2)});
    }
    add(command);
  }
}

// ---- restores ----

// Adds what a backup has of the limit.
void RandomLog::save(const LimitSpec& limit, Configure& step) {
  const Key key = key_of(limit);
  for (const std::string& name : tables_of(limit)) {
    const auto& table = *store_.buckets().find(name, key.id.key);
    step.restore->buckets.push_back({.limit = limit.name,
                                     .per_key = limit.per_key,
                                     .ahead = table.ahead,
                                     .own_terms = node::TableId(name).is_of_key(),
                                     .terms = table.keys.terms(),
                                     .window = limit.window,
                                     .window_start = limit.window_start,
                                     .window_began_ms = table.window,
                                     .buckets = table.keys.listing(SIZE_MAX, base::TimePoint(now_)),
                                     .group = node::TableId(name).group()});
    if (limit.per_key && rng_.chance(1, 4)) {
      step.restore->buckets.back().kept = {{.key = key.id.key, .minted = part_of(limit.burst)}};
    }
  }
  for (const node::StateRecord& record : store_.records()) {
    const auto* const own = std::get_if<node::KeyRecord>(&record);
    const auto* const ban = std::get_if<node::BanRecord>(&record);
    if (own != nullptr && own->id.limit == limit.name && rng_.chance(4, 5)) {
      step.keys.push_back({.id = own->id, .key = own->key, .rule = {.terms = own->declared}});
      for (const node::OverrideRule& layer : own->by_hand) {
        step.keys.push_back(
            {.act = KeyChange::Act::kOverride, .id = own->id, .key = own->key, .rule = layer});
      }
    } else if (ban != nullptr && ban->id.limit == limit.name) {
      step.restore->bans.push_back(*ban);
    }
  }
  if (bucket::has_shares(bucket::kind_of(limit))) {
    step.restore->buckets.push_back(
        {.limit = limit.name,
         .terms = {.rate = limit.rate, .size = limit.burst},
         .buckets = {.keys = {{key.id.key, {.spent = part_of(limit.burst), .owed = {}}}}}});
    step.restore->overrides.push_back(
        {.limit = limit.name, .node = some_node(), .rule = {.pin = Tokens::whole(9)}});
  }
  store_.strict().windows().save({}, now_, [&](const node::KeyHash& /*key*/, const auto& entries) {
    std::ranges::copy_if(entries, std::back_inserter(step.restore->windows),
                         [&](const node::WindowEntry& one) { return one.id.limit == limit.name; });
    return true;
  });
  save_use(limit, *step.restore);
  step.restore->ids.push_back({.id = some_request(), .remaining = Tokens::whole(1)});
}

void RandomLog::restore() {
  const std::uint64_t number = log_.size();
  const bool one_owner = !store_.meta().seed.one_owner;
  const auto step_of = [&](Restore::Step step) {
    Restore restore{.step = step, .number = number, .seed = kKeySeed};
    restore.one_owner = one_owner;
    return Configure{.stamp = later(), .restore = restore};
  };
  std::vector<std::pair<LimitSpec, Configure>> saved;
  Configure clear = step_of(Restore::Step::kClear);
  for (const auto& [name, config] : store_.limits()) {
    save(config.spec, saved.emplace_back(config.spec, step_of(Restore::Step::kLoad)).second);
    clear.dropped.push_back(name);
  }
  add(clear);
  while (!store_.sessions().empty()) {
    add(node::ReclaimSession{.stamp = later(), .account = store_.sessions().begin()->first});
  }
  add(step_of(Restore::Step::kFinish));  // too early
  add(step_of(Restore::Step::kClear));
  add(step_of(Restore::Step::kClear));
  for (const auto& [spec, step] : saved) {
    // A limit may have been changed or deleted during the backup.
    const bool changed = rng_.chance(1, 4) && declare(varied(spec, rng_), step);
    if (!changed && (rng_.chance(1, 10) || !declare(spec, step))) {
      add(step);
    }
  }
  throttle(2);  // from before the restore
  Configure finish = step_of(Restore::Step::kFinish);
  for (const auto& [name, config] : store_.limits()) {
    if (lacks_counters(config.spec)) {
      finish.counted.push_back(name);
    }
  }
  add(finish);
  for (int i = 0; i < 3; ++i) {
    step();
  }
  for (const auto& [spec, step] : saved) {
    if (rng_.chance(1, 3)) {
      add(step);  // too late
    }
  }
}

}  // namespace brigade::compat
