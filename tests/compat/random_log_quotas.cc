// The entries of a random log that concern calendar quotas.
#include <string>

#include "node/types/quota_calls.h"
#include "tests/compat/random_limits.h"
#include "tests/compat/random_log.h"

namespace brigade::compat {

using base::Tokens;
using bucket::LimitSpec;
using node::Configure;

bool RandomLog::lacks_counters(const LimitSpec& limit) const {
  return limit.has_windows() && !store_.has_counters(limit.name);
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
  command.corrections.push_back({.table = key.policy.name,
                                 .keys = {{key.id.key, Tokens::whole(one_of(rng_, {-2, 3}))}},
                                 .incomplete = rng_.chance(1, 8)});
  add(command);
}

void RandomLog::sell(const Key& key) {
  Configure command{.stamp = later()};
  command.top_up = {.key = key.id,
                    .text = key.text,
                    .order = {.id = some_request().low,
                              .at_ms = window_,
                              .amount = Tokens::whole(one_of(rng_, {-30, -5, 40, 40})),
                              .this_window = rng_.chance(1, 3)}};
  if (add(command) && rng_.chance(1, 4)) {
    add(command);  // the client repeats it
  }
}

// What the owner of a quota logs: a key's counter, and perhaps a window of that key's calendar.
void RandomLog::count(const LimitSpec& limit, const Key& key) {
  const node::CounterTables::Table& table = *store_.counters().counting(limit.name);
  bucket::Counter counter = store_.counter(table, key.id.key);
  const Tokens cost = part_of(key.policy.burst);
  if (!keeps_calls(limit) && rng_.chance(1, 3)) {  // it stays open
    bucket::CounterMark mark;
    node::QuotaKey{table.head, key.policy, key.id.key, counter, store_.meta().version}.count(
        store_.reservations(), cost, bucket::Counting::kCharge, /*keeps=*/true, mark);
  } else {
    counter.count(key.policy, table.head.age_of(counter), cost, bucket::Counting::kCharge);
  }
  node::CounterUpdate update{.limit = limit.name,
                             .keys = {{.key = key.id.key, .counter = counter, .text = key.text}},
                             .ends_previous = rng_.chance(1, 4),
                             .act = static_cast<node::CounterUpdate::Act>(rng_.below(4))};
  if (rng_.chance(1, 4)) {
    window_ += rng_.between(0, 40) * bucket::kMsPerDay;
    update.windows = {{.calendar = counter.calendar, .number = window_}};
  }
  if (!keeps_calls(limit) && rng_.chance(1, 3)) {
    using enum node::CallEnd::By;
    update.calls = {{.id = some_request(),
                     .number = 4 * log_.size() + 1,
                     .end = one_of(rng_, {kNobody, kNode, kReport}),
                     .cost = cost,
                     .counted = now_}};
  }
  add(node::LogCounters{.stamp = later(), .updates = {update}, .wall_ms = window_});
}

bool RandomLog::keeps_calls(const LimitSpec& limit) const {
  return limit.mode == bucket::Mode::kStrict && store_.has_counters(limit.name);
}

// What may happen to one call, in any order, while its key's credit, use and window change.
void RandomLog::follow_call(const LimitSpec& limit) {
  const Key key = key_of(limit);
  const bool reserves = rng_.chance(2, 3);
  const node::StrictTake first{
      .ledger = key.id,
      .id = some_request(),
      .cost = rng_.chance(1, 12) ? Tokens{} : part_of(key.policy.burst),
      .floor = {},
      .reserve = reserves,
      .holder = 1,
      .charge = !reserves && limit.charges && rng_.chance(1, 2),
      .key_text = limit.needs_key_text() ? key.text : "",
      .only_counts = limit.count_all && rng_.chance(1, 8),
      .call = {.number = (node::kTryBits + 1) * log_.size() + 1, .user = 1}};
  if (rng_.chance(5, 6)) {
    add(node::StrictBatch{.stamp = later(), .takes = {first}, .settles = {}, .wall_ms = window_});
  }
  for (std::uint64_t steps = rng_.below(4); steps > 0; --steps) {
    if (rng_.chance(1, 3)) {
      rng_.chance(2, 3) ? sell(key) : count(limit, key);
    }
    node::StrictBatch batch{.stamp = later(), .takes = {}, .settles = {}, .wall_ms = window_};
    do {
      add_to_call(first, batch);
    } while (rng_.chance(1, 2));
    add(batch);
  }
}

// Adds a copy or repeat of the call's request, a report, or a settlement by a client or a node.
void RandomLog::add_to_call(node::StrictTake take, node::StrictBatch& batch) {
  take.call.number += one_of<std::uint64_t>(rng_, {0, 0, 0, 2});
  const Tokens used = take.cost.scaled(one_of(rng_, {0, 0, 1, 1, 2, 3}), 2);
  const std::uint64_t form = rng_.below(8);
  if (form < 2) {
    take.cost = take.cost.scaled(one_of(rng_, {1, 1, 1, 2}), 1);
    batch.takes.push_back(take);
  } else if (form < 4) {
    take.report = {.used = used,
                   .age = base::seconds(one_of(rng_, {0, 2, 2, 700})),
                   .uncharged = rng_.chance(1, 3),
                   .window = window_ - one_of(rng_, {0, 0, 40}) * bucket::kMsPerDay};
    batch.takes.push_back(take);
  } else {
    if (rng_.chance(1, 6)) {
      take.call.number = node::every_try_of(take.call.number);
    }
    take.call.user += rng_.chance(1, 12) ? 1 : 0;
    batch.settles.push_back({.ledger = take.ledger,
                             .id = take.id,
                             .actual = used,
                             .cost = take.reserve ? Tokens{} : take.cost,
                             .call = take.call,
                             .settler = form < 6 ? 0 : 1 + rng_.below(3)});
  }
}

void RandomLog::save_use(const LimitSpec& limit, node::Restore& step) {
  if (const node::CounterTables::Table* const table = store_.counters().find(limit.name)) {
    step.counters.push_back({.table = table->head});
    table->keys.for_each([&](const node::KeyHash& key, const auto& entry) {
      step.counters.back().keys.push_back(table->record_of(key, entry));
    });
  } else if (limit.has_windows()) {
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
