// The entries of a random log that concern calendar quotas.
#include <string>

#include "tests/compat/random_limits.h"
#include "tests/compat/random_log.h"

namespace brigade::compat {

using base::Tokens;
using bucket::LimitSpec;
using node::Configure;

bool RandomLog::lacks_counters(const LimitSpec& limit) const {
  return limit.has_windows() && knows(node::kCountersVersion) && !store_.has_counters(limit.name);
}

void RandomLog::convert(const LimitSpec& limit) {
  Configure command{.stamp = later(), .counted = {limit.name}, .wall_ms = window_};
  add_leaders_memory(limit, command);
  add(command);
}

// A table may hear of a window late, or twice.
void RandomLog::begin_window(const LimitSpec& limit) {
  window_ += rng_.between(0, 2) * bucket::kMsPerDay;
  node::SpendAhead command{.stamp = later()};
  const Key key = key_of(limit);
  for (const std::string& table : tables_of(limit)) {
    if (rng_.chance(9, 10)) {
      command.spends.push_back({.ledger = {table, key.id.key}, .window = window_});
    }
  }
  if (knows(node::kCustomersVersion)) {
    command.corrections.push_back({.table = key.policy.name,
                                   .keys = {{key.id.key, Tokens::whole(one_of(rng_, {-2, 3}))}},
                                   .incomplete = rng_.chance(1, 8)});
  }
  add(command);
}

void RandomLog::sell(const LimitSpec& limit) {
  const Key key = key_of(limit);
  Configure command{.stamp = later()};
  command.top_up = {.key = key.id,
                    .text = key.text,
                    .order = {.id = some_request().low,
                              .at_ms = window_,
                              .amount = Tokens::whole(one_of(rng_, {-5, 40})),
                              .this_window = rng_.chance(1, 3)}};
  if (add(command) && rng_.chance(1, 4)) {
    add(command);  // the client repeats it
  }
}

// What the owner of a quota logs: a key's counter, and perhaps a window of that key's calendar.
void RandomLog::count(const LimitSpec& limit) {
  const Key key = key_of(limit);
  const node::CounterTables::Table& table = *store_.counters().counting(limit.name);
  bucket::Counter counter = store_.counter(table, key.id.key);
  counter.count(key.policy, table.head.age_of(counter), part_of(key.policy.burst),
                bucket::Counting::kCharge);
  node::CounterUpdate update{.limit = limit.name,
                             .keys = {{.key = key.id.key, .counter = counter, .text = key.text}},
                             .ends_previous = rng_.chance(1, 4),
                             .act = static_cast<node::CounterUpdate::Act>(rng_.below(4))};
  if (rng_.chance(1, 4)) {
    window_ += rng_.between(0, 40) * bucket::kMsPerDay;
    update.windows = {{.calendar = counter.calendar, .number = window_}};
  }
  add(node::LogCounters{.stamp = later(), .updates = {update}, .wall_ms = window_});
}

void RandomLog::save_use(const LimitSpec& limit, node::Restore& step) {
  if (const node::CounterTables::Table* const table = store_.counters().find(limit.name)) {
    step.counters.push_back({.table = table->head});
    table->keys.for_each([&](const node::KeyHash& key, const auto& entry) {
      step.counters.back().keys.push_back(table->record_of(key, entry));
    });
  } else if (limit.has_windows() && knows(node::kCustomersVersion)) {
    const Key key = key_of(limit);
    step.usage.push_back(
        {.limit = limit.name,
         .present = {.number = window_},
         .keys = {{.key = key.id.key, .text = key.text, .used = part_of(limit.burst)}}});
  }
  for (const auto& [number, notice] : store_.counters().notices().all()) {
    if (notice.id.limit == limit.name) {
      step.notices.push_back(notice);
    }
  }
}

}  // namespace brigade::compat
