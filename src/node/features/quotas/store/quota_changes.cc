#include <cstddef>
#include <string>
#include <vector>

#include "node/features/quotas/store/counter_conversion.h"
#include "node/features/quotas/store/key_calendars.h"
#include "node/features/quotas/store/quota_log.h"
#include "node/features/quotas/store/top_ups.h"
#include "node/store/limit_tables.h"

namespace brigade::node {
namespace {

// A bill names the plan that a key had, also if the limit has it no more.
void keep_removed_plans(const bucket::Plans& before, const bucket::Plans& after,
                        std::vector<std::string>& former) {
  std::erase_if(former, [&](const std::string& name) { return after.find(name) != nullptr; });
  for (const bucket::Plan& plan : before.list()) {
    if (after.find(plan.name) == nullptr) {
      former.push_back(plan.name);
    }
  }
  if (former.size() > bucket::kPlansMax) {
    former.erase(former.begin(), former.end() - bucket::kPlansMax);
  }
}

}  // namespace

// ---- limits ----

void QuotaChanges::convert(const bucket::LimitSpec& spec) const {
  CounterConversion(strict_, shard_).begin(&spec, spec);
  KeyCalendars(strict_, shard_).follow_all(spec.name);
}

bool QuotaChanges::declare(const std::optional<bucket::LimitSpec>& before,
                           const bucket::LimitSpec& spec) const {
  const bool had_counters = before && shard_.counters.counting(spec.name) != nullptr;
  if (had_counters) {
    shard_.counters.declare(spec, shard_.now);
    shard_.counters.edit(spec.name, [&](CounterTableRecord& head) {
      keep_removed_plans(before->plans, spec.plans, head.former_plans);
    });
  } else {
    CounterConversion conversion(strict_, shard_);
    std::size_t all = SIZE_MAX;
    conversion.work(spec.name, all);  // of the limit as it was before it was deleted
    conversion.begin(before ? &*before : nullptr, spec);
    if (before && kept_for(*before).reservations && !kept_for(spec).reservations) {
      adopt_reservations();
    }
  }
  if (!had_counters || before->per_key != spec.per_key) {
    KeyCalendars(strict_, shard_).follow_all(spec.name);
  }
  return !had_counters;
}

void QuotaChanges::adopt_reservations() const {
  strict_.reservations().adopt([&](const LedgerId& id) -> std::optional<bucket::Counter> {
    const CounterTables::Table* const table = shard_.counters.counting(id.limit);
    if (table == nullptr) {
      return std::nullopt;
    }
    return CounterConversion(strict_, shard_).counter_to_change(*table, id.key);
  });
}

void QuotaChanges::cancel_debts(const std::string& limit) const {
  CounterConversion(strict_, shard_).cancel_debts(limit);
}

// The buckets of a conversion must not be taken for the limit's new ones.
void QuotaChanges::end(const std::string& limit) const {
  std::size_t all = SIZE_MAX;
  CounterConversion(strict_, shard_).work(limit, all);
  shard_.counters.end(limit, shard_.now);
}

void QuotaChanges::note(const Configure& command) const {
  KeyCalendars(strict_, shard_).note_change(command);
}

// ---- keys ----

bool QuotaChanges::has_room(const KeyRecord& record) const {
  return KeyCalendars(strict_, shard_).has_room(record);
}

// The key's terms still say what its bucket means.
void QuotaChanges::prepare(const LedgerId& key) const {
  CounterConversion(strict_, shard_).move(key.limit, key.key);
}

void QuotaChanges::follow(const LedgerId& key) const {
  KeyCalendars(strict_, shard_).follow(key);
  CounterConversion(strict_, shard_).cancel_debt(key.limit, key.key);
}

void QuotaChanges::reset(const LedgerId& key) const {
  prepare(key);
  shard_.counters.reset(key.limit, key.key, shard_.now);
}

void QuotaChanges::top_up(const TopUp& top_up, ClusterVersion version, Outcome& outcome) const {
  prepare(top_up.key);
  apply_top_up(top_up, version, shard_.counters, outcome);
}

void QuotaChanges::forget_texts(const std::vector<LedgerId>& keys) const {
  for (const LedgerId& key : keys) {
    prepare(key);
  }
  if (!keys.empty()) {
    shard_.counters.forget_texts(keys);
  }
}

void QuotaChanges::restore(const SavedCounters& saved) const {
  shard_.counters.load(saved, shard_.now);
  // An earlier page has the same keys as buckets if the limit was converted during the backup.
  const ConfigRecord* const config = shard_.catalog.declared(saved.table.limit);
  if (config != nullptr && config->spec.has_windows()) {
    CounterConversion conversion(strict_, shard_);
    for (const KeyCounter& one : saved.keys) {
      conversion.forget(saved.table.limit, one.key);
    }
  }
}

}  // namespace brigade::node
