#include "node/features/quotas/store/key_calendars.h"

#include <numeric>
#include <vector>

#include "base/coverage.h"
#include "node/features/quotas/store/counter_conversion.h"
#include "node/types/key_layers.h"

namespace brigade::node {

bool KeyCalendars::has_room(const KeyRecord& record) const {
  const CounterTables::Table* const table = shard_.counters.counting(record.id.limit);
  if (table == nullptr) {
    return true;
  }
  const std::uint16_t id = table->place_for(start_of(record));
  return id <= bucket::kKeyStartsMax || table->is_in_use(id);
}

void KeyCalendars::follow(const LedgerId& key) const {
  CounterTables& counters = shard_.counters;
  const CounterTables::Table* const table = counters.counting(key.limit);
  const KeyRecord* const record = shard_.catalog.key_limits().record(key.key);
  const bucket::KeyStart start = record != nullptr ? start_of(*record) : bucket::KeyStart();
  if (table == nullptr || table->head.logged(table->calendar_of(key.key)).of_keys == start) {
    return;
  }
  COVERED("a key changes its calendar");
  CounterConversion(strict_, shard_).move(key.limit, key.key);
  const std::uint16_t id = counters.open_calendar(key.limit, start, shard_.now);
  const bucket::Counter before = table->stored(key.key);
  const LoggedCalendar& from = table->head.logged(before.calendar);
  counters.edit(key.limit, [&](CounterTableRecord& head) {
    head.moved_at = shard_.now;
    head.logged(id).present.add_doubts(from.present);
    head.logged(id).previous.add_doubts(from.previous);
    head.logged(id).previous_open = head.logged(id).previous_open || from.previous_open;
  });
  bucket::Counter next = moved(before, from, table->head.logged(id), id);
  next.spent = counters.bug() == Bug::kCalendarChangeRefills ? Tokens{} : next.spent;
  counters.put(key.limit, key.key, next, record != nullptr ? record->key : std::string());
  strict_.follow_calendar(*table, key.key, shard_.buckets.version());
}

void KeyCalendars::follow_all(const std::string& limit) const {
  const CounterTables::Table* const table = shard_.counters.counting(limit);
  if (table == nullptr) {
    return;
  }
  std::size_t known = 0;
  for (const KeyHash& key : shard_.catalog.key_limits().all_of(limit)) {
    follow({.limit = limit, .key = key});
    known += table->calendar_of(key) != 0 ? 1U : 0U;
  }
  std::vector<KeyHash> keys;
  if (std::reduce(table->members.begin(), table->members.end()) > known) {
    table->keys.walk({}, [&](const KeyHash& key, const CounterTables::Entry& entry) {
      if (entry.counter.calendar != 0) {
        keys.push_back(key);
      }
      return true;
    });
  }
  for (const KeyHash& key : keys) {
    follow({.limit = limit, .key = key});
  }
}

std::set<std::string> whole_limits_of(const Configure& change) {
  std::set<std::string> limits(change.keys_of.begin(), change.keys_of.end());
  limits.insert(change.counted.begin(), change.counted.end());
  for (const bucket::LimitSpec& spec : change.limits) {
    limits.insert(spec.name);
  }
  return limits;
}

std::set<std::string> limits_of(const Configure& change) {
  std::set<std::string> limits = whole_limits_of(change);
  for (const KeyChange& one : change.keys) {
    limits.insert(one.id.limit);
  }
  return limits;
}

void KeyCalendars::note_change(const Configure& change) const {
  for (const std::string& limit : limits_of(change)) {
    const CounterTables::Table* const table = shard_.counters.counting(limit);
    for (std::uint16_t id = 0; table != nullptr && id < table->head.calendars(); ++id) {
      const LoggedCalendar& one = table->head.logged(id);
      if (one.present.number == 0 && one.changed_ms != change.wall_ms && table->is_in_use(id)) {
        shard_.counters.edit(
            limit, [&](CounterTableRecord& head) { head.logged(id).changed_ms = change.wall_ms; });
      }
    }
  }
}

}  // namespace brigade::node
