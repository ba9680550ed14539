#include "node/store/counter_tables.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
#include "node/store/key_limits.h"
#include "node/store/usage_tables.h"

namespace brigade::node {
namespace {

using CounterPass = CounterTableRecord::Pass;

constexpr std::uint32_t kOwnTermsGroup = 1;
constexpr std::uint32_t kLimitsGroup = 2;

std::uint16_t raised(std::uint16_t count, int more) {
  return static_cast<std::uint16_t>(std::min(count + more, int{UINT16_MAX}));
}

// Numbers are dates, so they need no zone.
std::int64_t window_before(const CounterTableRecord& head, std::int64_t window) {
  return bucket::Calendar{head.window, head.window_start.day}.numbered(window - 1).number;
}

}  // namespace

// ---- views ----

bool CounterTables::Table::lacks_text(const KeyHash& key) const {
  // A blank counter may be dropped, with its text, before the spend is logged.
  const Entry* const entry = head.keeps_keys ? keys.find(key) : nullptr;
  return head.keeps_keys &&
         (entry == nullptr || entry->text.empty() || entry->counter.period != head.age.period ||
          entry->counter.epoch != head.age.epoch);
}

KeyCounter CounterTables::Table::record_of(const KeyHash& key, const Entry& entry) const {
  KeyCounter whole{.key = key, .counter = entry.counter, .text = entry.text};
  if (const auto found = top_ups.find(key); found != top_ups.end()) {
    whole.top_ups = found->second;
  }
  return whole;
}

std::uint32_t CounterTables::group_of(std::string_view policy) {
  const TableId table(policy);
  if (table.is_of_limit()) {
    return kLimitsGroup;
  }
  return table.is_of_key() ? kOwnTermsGroup
                           : std::max(static_cast<std::uint32_t>(table.group()), kLimitsGroup + 1);
}

bool CounterTables::has_room(const Table& table, const Newcomer& key) const {
  const std::uint32_t group = group_of(key.policy.name);
  if (!key.policy.per_key || group == kOwnTermsGroup) {
    return true;
  }
  const auto found = table.places.find(group);
  const std::size_t taken = key.unlogged + (found != table.places.end() ? found->second : 0);
  // A flood of new keys must not lock customers out.
  const auto most = static_cast<std::size_t>(key.policy.max_keys) * (key.known ? 2 : 1);
  return taken < most && (key.known || keys_ < kMaxKeys);
}

CounterTables::Table* CounterTables::table_of(std::string_view limit) {
  const auto found = tables_.find(limit);
  return found == tables_.end() ? nullptr : &found->second;
}

// ---- limits ----

void CounterTables::start(Table& table, CounterPass pass) {
  table.head.pass = pass;
  table.head.next = {};
  note_pass(table.head);
  changed(table);
  if (pass == CounterPass::kNone && !table.head.keeps_keys) {
    pages_.want_checkpoint();
  }
}

void CounterTables::note_pass(const Head& head) {
  passing_.erase(head.limit);
  converting_.erase(head.limit);
  if (head.pass != CounterPass::kNone) {
    passing_.insert(head.limit);
  }
  if (head.pass == CounterPass::kConvert) {
    converting_.insert(head.limit);
  }
}

// A conversion is followed by a tidying anyway.
void CounterTables::start_tidying(Table& table) {
  if (!table.is_converting()) {
    start(table, table.keys.empty() ? CounterPass::kNone : CounterPass::kTidy);
  }
  changed(table);
}

void CounterTables::void_use(Table& table, ShardTime now) {
  Head& head = table.head;
  ++head.age.epoch;
  head.epoch_since = now;
  head.present = {.number = head.present.number};
  head.previous = {};
  head.previous_open = false;
  start_tidying(table);
}

void CounterTables::declare(const bucket::LimitSpec& spec, ShardTime now) {
  Table& table =
      tables_.edit()
          .try_emplace(spec.name, Table{.head = {.limit = spec.name, .per_key = spec.per_key}})
          .first->second;
  Head& head = table.head;
  if (head.per_key != spec.per_key) {
    void_use(table, now);
  }
  if (head.window != spec.window || head.window_start != spec.window_start) {
    // What was spent stays spent until the new window ends, and so it stays counted.
    if (head.counting && (!table.keys.empty() || head.allowance_open || table.is_converting())) {
      head.present.estimated = head.previous.estimated = true;
    }
    head.window = spec.window;
    head.window_start = spec.window_start;
    head.present.number = bug_ == Bug::kZoneChangeRefills ? head.present.number : 0;
  }
  head.counting = true;
  head.per_key = spec.per_key;
  if (std::exchange(head.keeps_keys, spec.per_key && spec.keep_keys) && !head.keeps_keys) {
    start_tidying(table);
  }
  changed(table);
}

void CounterTables::end(std::string_view limit, ShardTime now) {
  if (Table* const table = table_of(limit); table != nullptr && table->head.counting) {
    table->head.counting = table->head.keeps_keys = false;
    void_use(*table, now);
  }
}

void CounterTables::begin_window(std::string_view limit, std::int64_t window, ShardTime now) {
  Table* const table = table_of(limit);
  if (table == nullptr || window == table->head.present.number ||
      (window < table->head.present.number && bug_ != Bug::kWindowAgain)) {
    return;
  }
  Head& head = table->head;
  changed(*table);
  if (head.present.number == 0) {
    head.present.number = window;  // it only says which one it is
    return;
  }
  const std::int64_t before = window_before(head, window);
  const bool skips = before > head.present.number;
  head.previous = skips ? CountedWindow{.number = before} : head.present;
  head.present = {.number = window};
  head.age.period += skips ? 2 : 1;
  head.age.lost = 0;
  head.previous_open = head.allowance_open && !skips;
  head.window_since = now;
  head.epoch_since = skips ? now : head.epoch_since;
  table->places.clear();
  start_tidying(*table);
}

void CounterTables::edit(std::string_view limit, const std::function<void(Head&)>& change) {
  Table& table = *table_of(limit);
  const CounterPass before = table.head.pass;
  change(table.head);
  changed(table);
  if (table.head.pass != before) {
    start(table, table.head.pass);
  }
}

// ---- keys ----

void CounterTables::count_place(Table& table, const bucket::Counter& counter, bool taken) {
  if (counter.group == 0 || counter.period != table.head.age.period) {
    return;
  }
  if (taken) {
    ++table.places[counter.group];
  } else if (--table.places.at(counter.group) == 0) {
    table.places.erase(counter.group);
  }
}

void CounterTables::set_text(Entry& entry, std::string_view text) {
  if (entry.text != text) {
    text_bytes_ = text_bytes_ - UsageTables::bytes_of(entry.text) + UsageTables::bytes_of(text);
    std::string(text).swap(entry.text);  // an assignment would keep the old buffer
  }
}

CounterTables::Entry& CounterTables::set_counter(Table& table, const KeyHash& key,
                                                 const bucket::Counter& counter) {
  Entry* entry = table.keys.find(key);
  if (entry == nullptr) {
    table.keys.insert(key, {});
    entry = table.keys.find(key);
    ++keys_;
  }
  if (entry->counter.group != counter.group || entry->counter.period != counter.period) {
    count_place(table, entry->counter, false);
    count_place(table, counter, true);
  }
  purses_ = purses_ + (counter.purse ? 1 : 0) - (entry->counter.purse ? 1 : 0);
  entry->counter = counter;
  return *entry;
}

void CounterTables::set_top_ups(Table& table, const KeyCounter& whole) {
  if (whole.top_ups.empty()) {
    table.top_ups.erase(whole.key);
  } else {
    table.top_ups.insert_or_assign(whole.key, whole.top_ups);
  }
}

bool CounterTables::forget(Table& table, const KeyHash& key) {
  Entry* const entry = table.keys.find(key);
  if (entry == nullptr) {
    return false;
  }
  set_text(*entry, {});
  purses_ -= entry->counter.purse ? 1U : 0U;
  count_place(table, entry->counter, false);
  table.keys.erase(key);
  table.top_ups.erase(key);
  --keys_;
  return true;
}

void CounterTables::erase(Table& table, const KeyHash& key) {
  if (forget(table, key)) {
    pages_.changed(table.head.limit, {.key = key, .counter = {}});
  }
}

void CounterTables::drop(Table& table) {
  start(table, CounterPass::kNone);
  tables_.erase(tables_.find(table.head.limit));
}

void CounterTables::put(std::string_view limit, const KeyHash& key, const bucket::Counter& counter,
                        std::string_view text) {
  Table* const table = table_of(limit);
  if (table == nullptr) {
    return;
  }
  const bucket::Counter next = counter.at(table->head.age);
  if (next.is_blank() && !table->top_ups.contains(key)) {
    return erase(*table, key);
  }
  Entry& entry = set_counter(*table, key, next);
  if (table->head.keeps_keys && !text.empty()) {
    set_text(entry, text.substr(0, bucket::kKeyMax));
  }
  pages_.changed(table->head.limit, table->record_of(key, entry));
}

void CounterTables::put(std::string_view limit, const KeyCounter& whole) {
  set_top_ups(*table_of(limit), whole);
  put(limit, whole.key, whole.counter, whole.text);
}

void CounterTables::reset(std::string_view limit, const KeyHash& key, ShardTime now) {
  if (Table* const table = table_of(limit)) {
    bucket::Counter counter = table->stored(key);
    counter.reset(table->head.age);
    put(limit, key, counter);
    table->head.reset_at = now;
    changed(*table);
  }
}

// ---- entries ----

void CounterTables::apply(const CounterUpdate& update, ShardTime now) {
  using Act = CounterUpdate::Act;
  Table* const table = table_of(update.limit);
  if (table == nullptr ||
      (!update.ends_previous && update.act == Act::kNone && update.window == 0)) {
    return;
  }
  Head& head = table->head;
  if (update.act == Act::kDrop && !head.counting && !table->is_converting() &&
      table->keys.empty()) {
    return drop(*table);
  }
  head.allowance_open =
      update.act == Act::kOpen || (head.allowance_open && update.act != Act::kClose);
  head.previous_open = head.previous_open && head.allowance_open && !update.ends_previous;
  changed(*table);
  if (update.window != 0) {
    begin_window(update.limit, update.window, now);
  }
}

void CounterTables::tidy(std::string_view limit, std::size_t& most) {
  Table& table = *table_of(limit);
  Head& head = table.head;
  std::vector<KeyHash> stale;
  // A window's number may be a day ahead of the time at which it begins.
  const auto is_idle = [&](const KeyHash& key, const Entry& entry) {
    const auto past = table.top_ups.find(key);
    return entry.counter.at(head.age).is_blank() &&
           (past == table.top_ups.end() ||
            past->second.back().at_ms < head.present.number - bucket::kMsPerDay - TopUp::kKeptMs);
  };
  bool finished = true;
  table.keys.walk(KeyHash(head.next), [&](const KeyHash& key, const Entry& entry) {
    finished = most > 0;
    if (!finished) {
      head.next = key;
      return false;
    }
    --most;
    if (is_idle(key, entry) || (!head.keeps_keys && !entry.text.empty())) {
      stale.push_back(key);
    }
    return true;
  });
  for (const KeyHash& key : stale) {
    if (is_idle(key, *table.keys.find(key))) {
      COVERED("a counter without use in two windows is dropped");
      erase(table, key);
    } else {
      Entry& entry = *table.keys.find(key);
      set_text(entry, {});
      pages_.changed(head.limit, table.record_of(key, entry));
    }
  }
  changed(table);
  if (finished) {
    start(table, CounterPass::kNone);
  }
}

void CounterTables::lose_leader() {
  for (auto& [limit, table] : tables_) {
    Head& head = table.head;
    if (!std::exchange(head.allowance_open, false)) {
      continue;
    }
    COVERED("a new leader withholds a part of every quota");
    head.age.lost = raised(head.age.lost, bug_ == Bug::kCounterNotWithheld ? 0 : 1);
    const int omitted = bug_ == Bug::kLossUnannounced ? 0 : 1;
    head.present.omitted = raised(head.present.omitted, omitted);
    if (std::exchange(head.previous_open, false)) {
      head.previous.omitted = raised(head.previous.omitted, omitted);
    }
    changed(table);
  }
}

void CounterTables::recover(int withhold_percent, std::int64_t wall_ms, ShardTime now) {
  constexpr int kAll = 100;
  // At 100, no key can go into debt either.
  const int parts =
      withhold_percent * bucket::CounterAge::kParts / kAll * (withhold_percent == kAll ? 2 : 1);
  for (auto& [limit, table] : tables_) {
    const std::uint32_t period = table.head.age.period;
    if (wall_ms != 0) {
      begin_window(limit, table.head.calendar().at(wall_ms).number, now);
    }
    table.head.present.recovered = true;
    table.head.previous.recovered =
        table.head.previous.recovered || period != table.head.age.period;
    table.head.age.lost = raised(table.head.age.lost, parts);
  }
}

// ---- restores ----

void CounterTables::erase_some(std::size_t most) {
  while (tables_.size() > 0 && most > 0) {
    Table& table = tables_.begin()->second;
    std::vector<KeyHash> doomed;
    table.keys.walk({}, [&](const KeyHash& key, const Entry&) {
      doomed.push_back(key);
      return doomed.size() < most;
    });
    for (const KeyHash& key : doomed) {
      erase(table, key);
    }
    most -= std::min(most, doomed.size() + 1);
    if (table.keys.empty()) {
      drop(table);
    }
  }
}

// Pages may be from different shards and windows. The table counts once the restore has finished.
void CounterTables::load(const SavedCounters& saved, ShardTime now) {
  const Head& page = saved.table;
  Table& table = tables_.edit()
                     .try_emplace(page.limit, Table{.head = {.limit = page.limit,
                                                             .per_key = page.per_key,
                                                             .keeps_keys = page.keeps_keys,
                                                             .window = page.window,
                                                             .window_start = page.window_start}})
                     .first->second;
  Head& head = table.head;
  changed(table);
  std::uint32_t behind = 0;
  if (page.present.number != 0 && page.window == head.window &&
      page.window_start == head.window_start) {
    begin_window(head.limit, page.present.number, now);
    behind = page.present.number == head.present.number                        ? 0
             : page.present.number == window_before(head, head.present.number) ? 1
                                                                               : 2;
  }
  if (behind == 0) {
    head.age.lost = std::max(head.age.lost, page.age.lost);
    head.present.add_doubts(page.present);
  }
  if (behind < 2) {
    const CountedWindow& last = behind == 0 ? page.previous : page.present;
    head.previous.number = std::max(head.previous.number, last.number);
    head.previous.add_doubts(last);
  }
  for (KeyCounter one : saved.keys) {
    one.counter = one.counter.at(page.age);
    one.counter.period = head.age.period - behind;
    one.counter.epoch = head.age.epoch;
    put(head.limit, one);
  }
}

// ---- records ----

void CounterTables::take_writes(const Codec& codec, std::vector<RecordWrite>& writes) {
  for (const std::string& limit : std::exchange(changed_, {})) {
    const Table* const table = find(limit);
    writes.push_back(table != nullptr ? write_of(table->head, codec)
                                      : RecordWrite{.key = record_key(Head{.limit = limit})});
  }
  pages_.take_writes(keys_, std::bind_front(&CounterTables::visit_keys, this), codec, writes);
}

bool CounterTables::visit_keys(RecordPosition::Bucket& from, std::size_t most,
                               const CounterPages::Visit& visit) const {
  bool full = false;
  for (auto named = all().lower_bound(from.limit); !full && named != all().end(); ++named) {
    const std::string& limit = named->first;
    std::vector<KeyCounter> keys;
    const auto end_page = [&, size = static_cast<std::uint32_t>(named->second.keys.size())] {
      visit({.limit = limit, .keys = std::exchange(keys, {}), .keys_of_table = size});
    };
    const KeyHash first = limit == from.limit ? from.key : KeyHash{};
    named->second.keys.walk(first, [&](const KeyHash& key, const Entry& entry) {
      full = most-- == 0;
      if (full) {
        from = {.limit = limit, .begun = true, .key = key};
        return false;
      }
      keys.push_back(named->second.record_of(key, entry));
      if (keys.size() == CounterPages::kKeysMax) {
        end_page();
      }
      return true;
    });
    if (!keys.empty()) {
      end_page();
    }
  }
  return full;
}

bool CounterTables::restore(const Head& head) {
  if (head.window == bucket::Window::kNone ||
      !tables_.edit().try_emplace(head.limit, Table{.head = head}).second) {
    return false;
  }
  note_pass(head);
  return true;
}

// An outdated page may be of a table that was dropped. A later page erases each of its keys.
bool CounterTables::restore(const CounterPage& page) {
  if (!pages_.restore(page)) {
    return false;
  }
  Table* const table = table_of(page.limit);
  if ((table == nullptr || !table->head.keeps_keys) &&
      std::ranges::any_of(page.keys, [](const KeyCounter& one) { return !one.text.empty(); })) {
    pages_.want_checkpoint();
  }
  if (table == nullptr) {
    return true;
  }
  // A snapshot is loaded while the node serves, and has no keys out of order.
  if (page.number != 0 && table->keys.size() < page.keys_of_table) {
    table->keys.reserve(std::min<std::size_t>(page.keys_of_table, kMaxKeys));
  }
  for (const KeyCounter& one : page.keys) {
    if (one.is_blank()) {
      forget(*table, one.key);
    } else {
      set_text(set_counter(*table, one.key, one.counter), one.text);
      set_top_ups(*table, one);
    }
  }
  return true;
}

void CounterTables::check_invariants() const {
  std::size_t keys = 0;
  for (const auto& [limit, table] : tables_) {
    std::map<std::uint32_t, std::size_t> places;
    table.keys.for_each([&, &age = table.head.age](const KeyHash&, const Entry& entry) {
      if (const std::uint32_t group = entry.counter.at(age).group; group != 0) {
        ++places[group];
      }
    });
    BRIGADE_CHECK(places == table.places);
    keys += table.keys.size();
  }
  BRIGADE_CHECK(keys == keys_);
}

}  // namespace brigade::node
