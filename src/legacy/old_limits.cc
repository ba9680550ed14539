// How release b7c2029 declared, changed and deleted limits.
#include <algorithm>
#include <set>
#include <vector>

#include "base/int128.h"
#include "legacy/old_commands.h"
#include "wire/envelope.h"

namespace brigade::legacy {
namespace {

constexpr std::size_t kOldLimitsMax = 10'000;

// Whether a change keeps the limit's levels. Any other change deletes and creates it.
bool keeps_levels(const bucket::LimitSpec& from, const bucket::LimitSpec& to) {
  return from.mode == to.mode && from.per_key == to.per_key && was_spread(from) == was_spread(to) &&
         was_slow(from) == was_slow(to);
}

void bury(OldShard& shard, const bucket::LimitSpec& spec) {
  base::Duration refill =
      std::max(spec.rate.time_for(spec.burst), shard.starts_empty_for(spec.name));
  // That release stored a time that does not fit as "never".
  if (refill == base::Duration::max() - base::Duration(1)) {
    refill = base::Duration::max();
  }
  shard.tombstones[spec.name] = {.deleted = shard.now, .refill = refill};
}

// `of_keys`: the ledgers of the limit's hot keys, and not its own.
void configure_ledgers(OldShard& shard, const std::string& limit, bool of_keys,
                       const bucket::BucketTerms& terms) {
  std::vector<LedgerId> ids;
  for (auto one = shard.ledgers.lower_bound({.limit = limit, .key = {}});
       one != shard.ledgers.end() && one->first.limit == limit; ++one) {
    if ((one->first.key != KeyHash{}) == of_keys) {
      ids.push_back(one->first);
    }
  }
  for (const LedgerId& id : ids) {
    shard.ledgers.at(id).configure(terms.rate, terms.size, shard.now);
    erase_if_ended(shard, id);
  }
}

void drop_limit(OldShard& shard, const std::string& name) {
  const bucket::LimitSpec* spec = shard.spec_of(name);
  if (spec == nullptr) {
    return;
  }
  bury(shard, *spec);
  shard.limits.erase(name);
  shard.slow.erase(name);
  std::erase_if(shard.strict, [&](const auto& one) { return one.first.limit == name; });
  shard.reservations.forget_limits([&](const std::string& limit) { return limit == name; });
  std::erase_if(shard.overrides, [&](const auto& one) { return one.first.first == name; });
  configure_ledgers(shard, name, false, {});
  configure_ledgers(shard, name, true, {});
}

// Mints up to now at the rate that is about to change.
void settle_strict(OldShard& shard, const bucket::LimitSpec& spec) {
  for (auto& [id, one] : shard.strict) {
    if (id.limit == spec.name) {
      const bucket::BucketTerms terms{.rate = spec.rate,
                                      .size = std::max(one.level.level, spec.burst)};
      one = {.level = {.level = level_at(one.level, terms, shard.now), .refilled = shard.now}};
      shard.reservations.cut(id.limit, id.key, spec.burst - one.level.level);
    }
  }
}

void declare_slow(OldShard& shard, const bucket::LimitSpec& spec) {
  if (!was_slow(spec)) {
    shard.slow.erase(spec.name);
    return;
  }
  if (!spec.per_key && shard.ledgers.contains({.limit = spec.name, .key = {}})) {
    return;  // it begins when the shares of its earlier life are back
  }
  const bucket::BucketTerms terms{.rate = spec.rate, .size = spec.burst};
  const OldLevel fresh{.level = shard.starts_empty(spec.name) ? Tokens{} : spec.burst,
                       .refilled = shard.now};
  const auto [found, is_new] =
      shard.slow.try_emplace(spec.name, OldSlowLimit{.terms = terms, .fresh = fresh});
  if (is_new) {
    return;
  }
  OldSlowLimit& limit = found->second;
  const auto settle = [&](OldLevel& one) {
    one = {.level = std::min(level_at(one, limit.terms, shard.now), terms.size),
           .refilled = shard.now};
  };
  settle(limit.fresh);
  for (auto& [key, level] : limit.keys) {
    settle(level);
  }
  limit.terms = terms;
  limit.implicit = false;
}

void put_limit(OldShard& shard, node::Version index, const bucket::LimitSpec& spec) {
  node::Version created = index;
  if (const auto known = shard.limits.find(spec.name); known == shard.limits.end()) {
    // What was spent through CL.THROTTLE under this name stays spent.
    if (shard.slow.contains(spec.name) ? !was_slow(spec)
                                       : spec.name.starts_with(bucket::kImplicitNames)) {
      bury(shard, spec);
    }
  } else if (known->second.spec == spec) {
    return;
  } else if (keeps_levels(known->second.spec, spec)) {
    created = known->second.created;
    settle_strict(shard, known->second.spec);
  } else {
    drop_limit(shard, spec.name);
  }
  declare_slow(shard, spec);
  shard.limits[spec.name] = {.spec = spec, .version = index, .created = created};
  shard.config_version = index;
  if (was_spread(spec) || (spec.per_key && spec.mode == bucket::Mode::kShared)) {
    configure_ledgers(shard, spec.name, spec.per_key, {.rate = spec.rate, .size = spec.burst});
  }
  if (was_spread(spec) && shard.is_home(spec.name)) {
    const Tokens level = shard.starts_empty(spec.name) ? Tokens{} : spec.burst;
    shard.ledgers.try_emplace({.limit = spec.name, .key = {}},
                              OldLedger{.rate = spec.rate,
                                        .burst = spec.burst,
                                        .pool = {.level = level, .refilled = shard.now}});
  }
}

}  // namespace

const bucket::LimitSpec* OldShard::spec_of(const std::string& limit) const {
  const auto found = limits.find(limit);
  return found == limits.end() ? nullptr : &found->second.spec;
}

base::Duration OldShard::starts_empty_for(const std::string& limit) const {
  const auto found = tombstones.find(limit);
  if (found == tombstones.end()) {
    return base::Duration::zero();
  }
  const base::Duration age = std::max(base::Duration::zero(), now - found->second.deleted);
  return std::max(base::Duration::zero(), found->second.refill - age);
}

bool was_spread(const bucket::LimitSpec& spec) {
  return spec.mode == bucket::Mode::kShared && !spec.per_key &&
         (spec.burst >= Tokens::whole(16) || spec.sizing != bucket::SizingSpec() ||
          spec.lend != bucket::LendSpec() || spec.unused_keep);
}

// In 10 s a rate of n nano-tokens per second mints n / 100 micro-tokens.
bool was_slow(const bucket::LimitSpec& spec) {
  return spec.mode == bucket::Mode::kShared && !was_spread(spec) &&
         static_cast<base::Wide>(spec.burst.micro()) * 100 > spec.rate.nano_per_second();
}

void erase_if_ended(OldShard& shard, const LedgerId& id) {
  const auto found = shard.ledgers.find(id);
  if (found == shard.ledgers.end() || found->second.burst != Tokens{} ||
      !found->second.shares.empty()) {
    return;
  }
  shard.ledgers.erase(found);
  const bucket::LimitSpec* spec = shard.spec_of(id.limit);
  if (id.key == KeyHash{} && spec != nullptr && !spec->per_key && was_slow(*spec)) {
    shard.slow.try_emplace(id.limit,
                           OldSlowLimit{.terms = {.rate = spec->rate, .size = spec->burst},
                                        .fresh = {.level = {}, .refilled = shard.now}});
  }
  if (const auto tombstone = shard.tombstones.find(id.limit); tombstone != shard.tombstones.end()) {
    tombstone->second.deleted = shard.now;  // its shares were in use until now
  }
}

void configure(OldShard& shard, node::Version index, old::Configure::Reader command,
               Checks& checks) {
  std::vector<bucket::LimitSpec> specs;
  std::set<std::string> listed;
  for (const auto one : command.getLimits()) {
    listed.insert(specs.emplace_back(read_spec(one, checks)).name);
  }
  if (!checks.ok() || shard.limits.size() + specs.size() > kOldLimitsMax) {
    return;
  }
  std::vector<std::string> dropped;
  wire::get_texts(command.getDropped(), dropped, checks);
  for (const auto& [name, config] : shard.limits) {
    if (command.getPrune() && !listed.contains(name)) {
      dropped.push_back(name);
    }
  }
  for (const std::string& name : dropped) {
    if (shard.limits.contains(name)) {
      drop_limit(shard, name);
      shard.config_version = index;
    }
  }
  for (const bucket::LimitSpec& spec : specs) {
    put_limit(shard, index, spec);
  }
}

}  // namespace brigade::legacy
