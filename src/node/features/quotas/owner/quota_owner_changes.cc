// How the counters at a leader follow changes of limits, and wind down for a Handover.
#include <algorithm>
#include <map>
#include <set>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/features/quotas/owner/quota_owner.h"
#include "node/features/quotas/store/key_calendars.h"
#include "node/features/quotas/store/top_ups.h"

namespace brigade::node {
namespace {

// Longer than the pause between two calls of wind_down().
constexpr base::Duration kCountersPauseFor = base::milliseconds(100);

}  // namespace

bool QuotaOwner::lacks_counters(const bucket::LimitSpec& spec) const {
  // What a limit that was spread has spent is known only when its shares are back.
  return spec.has_windows() && store_.counters().counting(spec.name) == nullptr &&
         store_.ledger({.limit = spec.name, .key = {}}) == nullptr;
}

bool QuotaOwner::awaits_window(const Configure& change, Instant now) {
  const auto awaits = [&](const std::string& limit) {
    const Table* const table = store_.counters().find(limit);
    return table != nullptr && log_.windows().awaits_any(*table, now);
  };
  return !store_.meta().restore.unfinished() &&
         (std::ranges::any_of(limits_of(change), awaits) ||
          (change.top_up && awaits(change.top_up->key.limit)));
}

void QuotaOwner::begin_change(Configure& change, Instant now) {
  change.wall_ms = bug_ != Bug::kChangeTimeLost ? log_.windows().wall_ms(now) : 0;
  for (const KeyChange& one : change.keys) {
    if (one.act == KeyChange::Act::kForget && log_.find(one.id.limit) != nullptr) {
      if (UnloggedCounters::Key* const known = log_.of(one.id.limit).find(one.id.key)) {
        known->text.clear();
      }
    }
  }
  const auto add = [&](const bucket::LimitSpec& spec) {
    if (lacks_counters(spec)) {
      change.counted.push_back(spec.name);
    }
  };
  for (const std::string& limit : std::exchange(change.counted, {})) {
    if (const ConfigRecord* const config = store_.limit(limit);
        config != nullptr && !change.restore) {
      add(config->spec);
    }
  }
  // A restore loads buckets as they were saved, and converts them at its end.
  if (!change.restore) {
    std::ranges::for_each(change.limits, add);
  } else if (change.restore->step == Restore::Step::kFinish) {
    for (const auto& [name, config] : store_.limits()) {
      add(config.spec);
    }
  }
}

void QuotaOwner::follow_calendar(const Table& table, const KeyHash& key) {
  const std::uint16_t id = table.calendar_of(key);
  reservations_.follow_calendar(table.head, key, id, store_.meta().version);
  UnloggedCounters::Key* const known = log_.of(table.head.limit).find(key);
  if (known != nullptr && known->counter.calendar != id && bug_ != Bug::kCalendarChangeLost) {
    COVERED("a key changes its calendar while its counter is not logged");
    const LoggedCalendar& from = table.head.logged(known->counter.calendar);
    known->counter = moved(known->counter, from, table.head.logged(id), id);
  }
}

void QuotaOwner::follow_calendars(const Configure& change) {
  std::map<std::string, std::vector<KeyHash>> changed;
  for (const KeyChange& one : change.keys) {
    changed[one.id.limit].push_back(one.id.key);
  }
  const std::set<std::string> whole = whole_limits_of(change);
  for (const std::string& limit : limits_of(change)) {
    std::vector<KeyHash>& keys = changed[limit];
    const Table* const table = store_.counters().counting(limit);
    if (table == nullptr || table->head.of_keys.empty()) {
      continue;
    }
    if (whole.contains(limit)) {
      keys = reservations_.keys_of(limit);
      log_.of(limit).keys().for_each(
          [&all = keys](const KeyHash& key, const auto&) { all.push_back(key); });
    }
    for (const KeyHash& key : keys) {
      follow_calendar(*table, key);
    }
    log_.windows().look_at(limit);
  }
}

// A change may have cancelled a converted debt in the log (CounterConversion::cancel_debt).
void QuotaOwner::follow_old_debts(const std::string& limit) {
  const Table* const table = store_.counters().counting(limit);
  if (table == nullptr || !table->head.was_converted_in_window() || log_.find(limit) == nullptr) {
    return;
  }
  UnloggedCounters& unlogged = log_.of(limit);
  unlogged.keys().for_each([&](const KeyHash& key, const UnloggedCounters::Key& known) {
    if (known.counter.debt == Tokens{}) {
      return;
    }
    const bucket::Counter logged = store_.counter(*table, key);
    bucket::Counter& counter = unlogged.find(key)->counter;
    if (counter.period == logged.period) {
      counter.debt =
          std::min(counter.debt, logged.debt + std::max(Tokens{}, counter.spent - logged.spent));
    }
  });
}

void QuotaOwner::follow(const Configure& change) {
  ++changes_;
  log_.windows().changed();
  if (store_.meta().restore.unfinished()) {
    return log_.clear();
  }
  follow_calendars(change);
  for (const KeyChange& one : change.keys) {
    const Table* const table =
        one.act == KeyChange::Act::kReset ? store_.counters().find(one.id.limit) : nullptr;
    UnloggedCounters::Key* const known =
        table != nullptr ? log_.of(one.id.limit).find(one.id.key) : nullptr;
    if (known != nullptr && bug_ != Bug::kCounterResetLost &&
        table->head.up_to_date(known->counter).resets != table->stored(one.id.key).resets) {
      COVERED("a key is reset while its counter is not logged");
      known->counter = table->head.up_to_date(known->counter);
      known->counter.reset(table->head.age_of(known->counter));
    }
  }
  for (const std::string& limit : limits_of(change)) {
    follow_old_debts(limit);
  }
  for (const bucket::LimitSpec& spec : change.limits) {
    log_.windows().look_at(spec.name);
  }
  for (const std::string& limit : change.counted) {
    log_.windows().look_at(limit);
  }
  log_.close_where([&](const std::string& limit) {
    const ConfigRecord* const config = store_.limit(limit);
    return store_.counters().counting(limit) == nullptr ||
           bucket::kind_of(config->spec) == bucket::LimitKind::kStrict;
  });
  if (!change.counted.empty()) {
    reservations_.adopt([&](const LedgerId& id) -> std::optional<bucket::Counter> {
      const Table* const table = store_.counters().counting(id.limit);
      return table != nullptr ? std::optional(counter(*table, id.key)) : std::nullopt;
    });
  }
}

void QuotaOwner::follow(const TopUp& top_up, Outcome& outcome) {
  const auto& [limit, key] = top_up.key;
  UnloggedCounters::Key* const known = log_.of(limit).find(key);
  if (known != nullptr && bug_ != Bug::kTopUpOverwritten) {
    known->counter = store_.counters().find(limit)->head.up_to_date(known->counter);
    outcome.topped_up = top_up_counter(known->counter, top_up.order);
  }
}

bool QuotaOwner::wind_down(bool last, Instant now) {
  if (log_.close_all(now) && last) {
    paused_until_ = now.slow + kCountersPauseFor;
  }
  return log_.is_idle();
}

}  // namespace brigade::node
