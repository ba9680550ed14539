#include "node/features/quotas/store/counter_tables.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
#include "node/features/quotas/store/new_notices.h"
#include "node/store/key_limits.h"

namespace brigade::node {
namespace {

using CounterPass = CounterTableRecord::Pass;

constexpr std::uint32_t kOwnTermsGroup = 1;
constexpr std::uint32_t kLimitsGroup = 2;

std::size_t boxed_bytes_of(const bucket::Counter& counter) {
  constexpr std::size_t kBoxBytes = 16;
  return (counter.purse ? sizeof(bucket::Purse) + kBoxBytes : 0) +
         (counter.past ? sizeof(bucket::CounterPast) + kBoxBytes : 0);
}

}  // namespace

// ---- views ----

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
  head.epoch_since = now;
  head.former_plans.clear();
  for (std::uint16_t id = 0; id < head.calendars(); ++id) {
    LoggedCalendar& one = head.logged(id);
    ++one.age.epoch;
    one.present = {.number = one.present.number};
    one.previous = {};
    one.previous_open = false;
    one.before_skip = {};
  }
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
  for (std::uint16_t id = 0; id < head.calendars(); ++id) {
    LoggedCalendar& one = head.logged(id);
    bucket::WindowStart start = one.of_keys.over(spec.window_start, spec.window);
    if (head.window == spec.window && one.start == start) {
      continue;
    }
    // What was spent stays spent until the new window ends, and so it stays counted.
    if (head.counting && (!table.keys.empty() || head.allowance_open || table.is_converting())) {
      one.present.estimated = one.previous.estimated = true;
    }
    one.start = std::move(start);
    if (std::exchange(one.before_skip, {})) {
      start_tidying(table);
    }
    one.present.number = bug_ == Bug::kZoneChangeRefills ? one.present.number : 0;
  }
  head.window = spec.window;
  head.counting = true;
  head.notify_at = spec.notify_at;
  head.per_key = spec.per_key;
  if (std::exchange(head.keeps_keys, spec.per_key && spec.keep_keys) && !head.keeps_keys) {
    notices_.forget_texts([&](const LedgerId& id) { return id.limit == spec.name; });
    start_tidying(table);
  }
  changed(table);
}

void CounterTables::end(std::string_view limit, ShardTime now) {
  if (Table* const table = table_of(limit); table != nullptr && table->head.counting) {
    table->head.counting = table->head.keeps_keys = false;
    notices_.forget_texts([&](const LedgerId& id) { return id.limit == limit; });
    void_use(*table, now);
  }
}

void CounterTables::begin_window(std::string_view limit, const BegunWindow& window, ShardTime now) {
  Table* const table = table_of(limit);
  if (table == nullptr || window.calendar >= table->head.calendars()) {
    return;
  }
  Head& head = table->head;
  LoggedCalendar& one = head.logged(window.calendar);
  if (window.step == BegunWindow::Step::kReturn && one.before_skip) {
    return undo_skip(*table, window.calendar, now);
  }
  if (window.step == BegunWindow::Step::kConfirm) {
    one.before_skip = {};
    return start_tidying(*table);
  }
  if (window.number == one.present.number ||
      (window.number < one.present.number && bug_ != Bug::kWindowAgain)) {
    return;
  }
  changed(*table);
  if (window.step == BegunWindow::Step::kSkip && !one.before_skip && head.counting) {
    one.before_skip.set(
        {.age = one.age, .present = one.present, .previous = one.previous, .skipped_at = now});
  }
  const ShardTime last_began = one.since;
  const int passed = one.begin(head.window, window.number, now);
  one.previous_open = passed == 0 ? one.previous_open : head.allowance_open && passed == 1;
  // What was taken two windows ago is in no bill that a refund could lower.
  head.epoch_since =
      passed == 0 ? head.epoch_since : std::max(head.epoch_since, passed > 1 ? now : last_began);
  if (passed > 0 && window.calendar == 0) {
    table->places.clear();
    start_tidying(*table);
  }
}

// The periods after the skip will come again, so no counter may go on naming one. That takes a walk
// over all keys in this entry.
void CounterTables::undo_skip(Table& table, std::uint16_t calendar, ShardTime now) {
  COVERED("a calendar returns from a skipped window");
  LoggedCalendar& one = table.head.logged(calendar);
  const std::uint32_t period = one.before_skip->age.period;
  if (calendar == 0) {
    table.places.clear();
  }
  std::vector<KeyCounter> later;
  table.keys.walk({}, [&](const KeyHash& key, const Entry& entry) {
    const bucket::Counter& counter = entry.counter;
    if (counter.calendar == calendar && counter.period > period) {
      later.push_back({.key = key, .counter = table.without_skip(key, entry)});
      later.back().counter.spent -= bug_ == Bug::kReturnForgetsUse ? counter.spent : Tokens{};
    } else if (calendar == 0 && counter.place() != 0 && counter.period == period) {
      ++table.places[counter.group];
    }
    return true;
  });
  one.undo_skip(now);
  table.head.epoch_since = now;  // the time of a take no longer tells its window
  for (const KeyCounter& whole : later) {
    set_before_skip(table, whole.key, {});
    put(table.head.limit, whole.key, whole.counter);
  }
  start_tidying(table);
}

// A reused calendar index keeps its age, which the counters and marks of its former keys may need.
// An index that this log entry may have emptied is not reused while a new one can be added, since
// the leader has still to move its unlogged keys away from it.
std::uint16_t CounterTables::open_calendar(std::string_view limit, const bucket::KeyStart& start,
                                           ShardTime now) {
  Table& table = *table_of(limit);
  Head& head = table.head;
  const std::uint16_t id =
      table.place_for(start, head.moved_at != now || head.calendars() > bucket::kKeyStartsMax);
  if (id == head.calendars()) {
    head.of_keys.push_back({.age = {.epoch = head.own.age.epoch}});
  }
  if (!table.is_in_use(id)) {
    head.logged(id) = {.of_keys = start,
                       .start = start.over(head.own.start, head.window),
                       .age = head.logged(id).age};
    changed(table);
  }
  return id;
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
  if (const std::size_t id = counter.calendar; id != 0) {
    table.members.resize(std::max(table.members.size(), id + 1));
    taken ? ++table.members[id] : --table.members[id];
  }
  if (counter.place() == 0 || counter.period != table.head.own.age.period) {
    return;
  }
  if (taken) {
    ++table.places[counter.group];
  } else if (--table.places.at(counter.group) == 0) {
    table.places.erase(counter.group);
  }
}

void CounterTables::set_text(Entry& entry, std::string_view text) {
  if (const std::string_view old = entry.text.view(); old != text) {
    text_bytes_ = text_bytes_ - heap_bytes_of(old) + heap_bytes_of(text);
    entry.text = base::ShortText(text);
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
  if (entry->counter.group != counter.group || entry->counter.period != counter.period ||
      entry->counter.calendar != counter.calendar) {
    count_place(table, entry->counter, false);
    count_place(table, counter, true);
  }
  boxed_bytes_ = boxed_bytes_ + boxed_bytes_of(counter) - boxed_bytes_of(entry->counter);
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

void CounterTables::set_before_skip(Table& table, const KeyHash& key,
                                    const bucket::Counter& counter) {
  constexpr std::size_t kCopyBytes = sizeof(KeyHash) + sizeof(bucket::Counter) + 32;
  if (const auto old = table.before_skip.extract(key)) {
    boxed_bytes_ -= kCopyBytes + boxed_bytes_of(old.mapped());
  }
  if (!counter.is_blank()) {
    table.before_skip.emplace(key, counter);
    boxed_bytes_ += kCopyBytes + boxed_bytes_of(counter);
  }
}

void CounterTables::keep_for_return(Table& table, const KeyHash& key, const bucket::Counter& next) {
  const bool has_skipped = static_cast<bool>(table.head.logged(next.calendar).before_skip);
  const Entry* const entry =
      has_skipped || !table.before_skip.empty() ? table.keys.find(key) : nullptr;
  if (entry == nullptr) {
    return;
  }
  if (!has_skipped || entry->counter.calendar != next.calendar) {
    set_before_skip(table, key, {});
  } else if (entry->counter.period != next.period) {
    set_before_skip(table, key, table.without_skip(key, *entry));
  }
}

bool CounterTables::forget(Table& table, const KeyHash& key) {
  Entry* const entry = table.keys.find(key);
  if (entry == nullptr) {
    return false;
  }
  set_text(*entry, {});
  boxed_bytes_ -= boxed_bytes_of(entry->counter);
  count_place(table, entry->counter, false);
  table.keys.erase(key);
  table.top_ups.erase(key);
  set_before_skip(table, key, {});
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
  const bucket::Counter next = table->head.up_to_date(counter);
  keep_for_return(*table, key, next);
  if (next.is_blank() && !table->top_ups.contains(key) && !table->before_skip.contains(key)) {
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

void CounterTables::count(std::string_view limit, const KeyHash& key,
                          const bucket::Counter& counter, std::string_view text,
                          std::int64_t wall_ms) {
  const Table* const table =
      counter.noticed != 0 || counter.purse->credit_notices != 0 ? find(limit) : nullptr;
  if (table == nullptr) {
    return put(limit, key, counter, text);
  }
  const bucket::Counter stored = table->stored(key);
  const NewNotices due(table->head, bug_ == Bug::kNoticeRepeated ? bucket::Counter() : stored,
                       counter);
  bucket::Counter next = counter;
  next.noticed = due.noticed();
  put(limit, key, next, text);
  if (const Entry* const entry = table->keys.find(key)) {
    for (Notice& notice : due.of(entry->counter)) {
      COVERED("a key reaches a threshold of its quota");
      notice.at_ms = wall_ms;
      notice.id.key = key;
      notice.key = table->head.keeps_keys ? entry->text.view() : "";
      notices_.add(std::move(notice));
    }
  }
}

void CounterTables::reset(std::string_view limit, const KeyHash& key, ShardTime now) {
  if (Table* const table = table_of(limit)) {
    bucket::Counter counter = table->stored(key);
    counter.reset(table->head.age_of(counter));
    put(limit, key, counter);
    table->head.reset_at = now;
    changed(*table);
  }
}

void CounterTables::forget_texts(const std::vector<LedgerId>& keys) {
  std::set<KeyHash> hashes;
  for (const auto& [limit, key] : keys) {
    hashes.insert(key);
    Table* const table = table_of(limit);
    Entry* const entry = table != nullptr ? table->keys.find(key) : nullptr;
    if (entry != nullptr && !entry->text.empty()) {
      set_text(*entry, {});
      pages_.changed(limit, table->record_of(key, *entry));
      pages_.want_checkpoint();
    }
  }
  notices_.forget_texts([&](const LedgerId& id) { return hashes.contains(id.key); });
}

// ---- entries ----

void CounterTables::apply(const CounterUpdate& update, ShardTime now) {
  using Act = CounterUpdate::Act;
  Table* const table = table_of(update.limit);
  if (table == nullptr ||
      (!update.ends_previous && update.act == Act::kNone && update.windows.empty())) {
    return;
  }
  Head& head = table->head;
  if (update.act == Act::kDrop && !head.counting && !table->is_converting() &&
      table->keys.empty()) {
    return drop(*table);
  }
  head.allowance_open =
      update.act == Act::kOpen || (head.allowance_open && update.act != Act::kClose);
  for (std::uint16_t id = 0; id < head.calendars(); ++id) {
    bool& open = head.logged(id).previous_open;
    open = open && head.allowance_open && !update.ends_previous;
  }
  changed(*table);
  for (const BegunWindow& window : update.windows) {
    begin_window(update.limit, window, now);
  }
}

void CounterTables::tidy(std::string_view limit, std::size_t& most) {
  Table& table = *table_of(limit);
  Head& head = table.head;
  std::vector<KeyHash> stale;
  const auto may_return = [&](const Entry& entry) {
    return static_cast<bool>(head.logged(entry.counter.calendar).before_skip);
  };
  // A window's number may be a day ahead of the time at which it begins.
  const auto is_idle = [&](const KeyHash& key, const Entry& entry) {
    const auto past = table.top_ups.find(key);
    bucket::Counter counter = head.up_to_date(entry.counter);
    counter.calendar = head.counting ? counter.calendar : 0;
    return counter.is_blank() && !may_return(entry) &&
           (past == table.top_ups.end() || past->second.back().at_ms < head.own.present.number -
                                                                           bucket::kMsPerDay -
                                                                           TopUp::kKeptMs);
  };
  bool finished = true;
  table.keys.walk(KeyHash(head.next), [&](const KeyHash& key, const Entry& entry) {
    finished = most > 0;
    if (!finished) {
      head.next = key;
      return false;
    }
    --most;
    if (is_idle(key, entry) || (!head.keeps_keys && !entry.text.empty()) ||
        (!may_return(entry) && table.before_skip.contains(key))) {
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
      if (!head.keeps_keys) {
        set_text(entry, {});
      }
      if (!may_return(entry)) {
        set_before_skip(table, key, {});
      }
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
    for (std::uint16_t id = 0; id < head.calendars(); ++id) {
      const bool skips =
          bug_ == Bug::kCounterNotWithheld || (id != 0 && bug_ == Bug::kKeyCalendarNotWithheld);
      head.logged(id).withhold(skips ? 0 : 1);
      head.logged(id).lose_spends(bug_ == Bug::kLossUnannounced ? 0 : 1);
    }
    changed(table);
  }
}

void CounterTables::recover(int withhold_percent, std::int64_t wall_ms, ShardTime now) {
  constexpr int kAll = 100;
  // Withholding 100 % takes twice the quota, so that no key can go into debt either.
  const int parts =
      withhold_percent * bucket::CounterAge::kParts / kAll * (withhold_percent == kAll ? 2 : 1);
  for (auto& [limit, table] : tables_) {
    for (std::uint16_t id = 0; id < table.head.calendars(); ++id) {
      LoggedCalendar& one = table.head.logged(id);
      const std::uint32_t period = one.age.period;
      // A new calendar's first window is that of its change.
      for (const std::int64_t ms : {std::min(one.changed_ms, wall_ms), wall_ms}) {
        if (ms != 0) {
          begin_window(limit, {.calendar = id, .number = table.head.calendar(one).at(ms).number},
                       now);
        }
      }
      one.present.recovered = true;
      one.previous.recovered = one.previous.recovered || period != one.age.period;
      one.withhold(parts);
    }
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
                                                             .own = {.start = page.own.start}}})
                     .first->second;
  Head& head = table.head;
  changed(table);
  for (const std::string& plan : page.former_plans) {
    if (!std::ranges::contains(head.former_plans, plan)) {
      head.former_plans.push_back(plan);
    }
  }
  // Gives the place and the period here of a calendar of the page.
  const auto merge = [&](LoggedCalendar theirs) {
    const std::uint16_t id = open_calendar(head.limit, theirs.of_keys, now);
    if (page.window != head.window || theirs.start != head.logged(id).start) {
      theirs.present.number = 0;
    }
    begin_window(head.limit, {.calendar = id, .number = theirs.present.number}, now);
    return std::pair(id, head.logged(id).age.period - head.logged(id).merge(head.window, theirs));
  };
  std::map<std::uint16_t, std::pair<std::uint16_t, std::uint32_t>> merged{{0, merge(page.own)}};
  for (KeyCounter one : saved.keys) {
    bucket::Counter& counter = one.counter;
    counter = page.up_to_date(counter);
    if (!merged.contains(counter.calendar)) {
      merged.emplace(counter.calendar, merge(page.logged(counter.calendar)));
    }
    std::tie(counter.calendar, counter.period) = merged.at(counter.calendar);
    counter.epoch = head.own.age.epoch;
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
      set_before_skip(*table, one.key, *one.before_skip);
    }
  }
  return true;
}

void CounterTables::check_invariants() const {
  std::size_t keys = 0;
  for (const auto& [limit, table] : tables_) {
    std::map<std::uint32_t, std::size_t> places;
    table.keys.for_each([&, &head = table.head](const KeyHash&, const Entry& entry) {
      if (const std::uint32_t group = head.up_to_date(entry.counter).place(); group != 0) {
        ++places[group];
      }
    });
    BRIGADE_CHECK(places == table.places);
    keys += table.keys.size();
  }
  BRIGADE_CHECK(keys == keys_);
}

}  // namespace brigade::node
