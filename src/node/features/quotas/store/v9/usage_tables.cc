#include "node/features/quotas/store/v9/usage_tables.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/features/quotas/store/counter_tables.h"
#include "node/store/logged_buckets.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

constexpr Tokens kMostUse = Tokens::micro(Tokens::kMaxMicro);

}  // namespace

void UsageTables::Table::add(Tally& tally, std::int64_t window, Tokens amount) const {
  if (!is_past(window)) {
    tally.used = std::clamp(tally.used + amount, Tokens{}, kMostUse);
  } else if (window == head.previous.number) {
    COVERED("a spend is counted in the window before");
    tally.before = std::clamp(tally.before + amount, Tokens{}, kMostUse);
  }
}

// ---- views ----

const UsageTables::Table* UsageTables::find(std::string_view name) const {
  if (empty()) {
    return nullptr;
  }
  const auto found = tables_.find(TableId(name).limit());
  return found == tables_.end() || found->second.head.ended ? nullptr : &found->second;
}

UsageTables::Table* UsageTables::counting(std::string_view name) {
  return const_cast<Table*>(find(name));
}

Tally UsageTables::adopted(const Table& usage, std::string_view table, const KeyHash& key,
                           const LoggedBuckets& buckets) {
  Tally tally{.period = usage.head.period};
  const LoggedBuckets::Limit* known =
      usage.head.pass == Pass::kAdopt ? buckets.find(table, key) : nullptr;
  if (known != nullptr) {
    // The fresh bucket has spent what crashes have deducted from all keys.
    const base::TimePoint at = known->keys.base().meter.at;
    const bucket::Spent spent = known->keys.spent(key, at);
    usage.add(tally, known->window, spent.spent + spent.owed - known->keys.fresh(at).spent);
  }
  return tally;
}

// ---- limits ----

void UsageTables::follow(const std::vector<std::string_view>& declared, const LimitCatalog& catalog,
                         const LoggedBuckets& buckets, const CounterTables& counters) {
  for (const std::string_view name : declared) {
    const ConfigRecord* config = catalog.declared(name);
    if (config != nullptr && config->spec.has_windows() && !tables_.contains(name) &&
        counters.counting(name) == nullptr) {
      tables_.edit().try_emplace(std::string(name),
                                 Table{.head = {.limit = std::string(name), .ended = true}});
    }
  }
  for (auto& [name, usage] : tables_) {
    if (const auto* table = counters.find(name);
        table != nullptr && (table->head.counting || table->is_converting())) {
      continue;  // the conversion ends it
    }
    const ConfigRecord* config = catalog.declared(name);
    follow(usage, config != nullptr && config->spec.has_windows() ? &config->spec : nullptr,
           buckets);
  }
}

void UsageTables::end(std::string_view limit, const LoggedBuckets& buckets) {
  if (Table* const usage = counting(limit)) {
    follow(*usage, nullptr, buckets);
  }
}

void UsageTables::forget(std::string_view limit, const KeyHash& key) {
  if (Table* const usage = counting(limit); usage != nullptr && usage->keys.contains(key)) {
    erase(*usage, key);
  }
}

// `spec` is null if the limit has no windows.
void UsageTables::follow(Table& usage, const bucket::LimitSpec* spec,
                         const LoggedBuckets& buckets) {
  UsageTableRecord& head = usage.head;
  if (!head.ended && (spec == nullptr || spec->per_key != head.per_key)) {
    head = {.limit = head.limit, .keeps_keys = false, .ended = true, .period = head.period + 2};
    start(usage, Pass::kTidy);
  }
  if (spec == nullptr) {
    return;
  }
  const bool keeps_keys = spec->per_key && spec->keep_keys;
  if (head.ended) {
    head.ended = false;
    head.per_key = spec->per_key;
    head.keeps_keys = keeps_keys;
    const LoggedBuckets::Limit* known = buckets.find(TableId(head.limit, head.per_key));
    head.present.number = known != nullptr ? known->window : 0;
    start_adopting(usage, buckets);
    write(usage);
  } else if (head.keeps_keys != keeps_keys) {
    head.keeps_keys = keeps_keys;
    write(usage);
    if (!keeps_keys && head.pass != Pass::kAdopt) {
      start(usage, Pass::kTidy);
    }
  }
}

void UsageTables::begin_window(std::string_view table, std::int64_t window) {
  Table* const usage = counting(table);
  if (usage == nullptr) {
    return;
  }
  UsageTableRecord& head = usage->head;
  if (window != 0) {
    begin_window(*usage, window);
  } else if (table == head.limit) {
    // What was spent stays spent until the new window ends, and so it stays counted.
    head.present.number = 0;
    if (!usage->keys.empty()) {
      head.present.estimated = head.previous.estimated = true;
    }
    write(*usage);
  }
}

void UsageTables::begin_window(Table& usage, std::int64_t window) {
  UsageTableRecord& head = usage.head;
  if (head.present.number == 0) {
    head.present.number = window;
    write(usage);
  } else if (window > head.present.number) {
    head.previous = std::exchange(head.present, {.number = window});
    head.previous.estimated = head.previous.estimated || head.pass == Pass::kAdopt;
    ++head.period;
    start(usage, usage.keys.empty() ? Pass::kNone : Pass::kTidy);
  }
}

// ---- counting ----

UsageTables::Entry* UsageTables::entry_of(Table& usage, const KeyHash& key) {
  Entry* const known = usage.keys.find(key);
  if (known != nullptr) {
    return known;
  }
  if (keys_ >= kMaxKeys) {
    usage.head.present.estimated = true;
    write(usage);
    return nullptr;
  }
  ++keys_;
  usage.keys.insert(key, {});
  return usage.keys.find(key);
}

void UsageTables::set_text(Entry& entry, std::string_view text) {
  text_bytes_ = text_bytes_ - heap_bytes_of(entry.text) + heap_bytes_of(text);
  std::string(text).swap(entry.text);  // an assignment would keep the old buffer
}

void UsageTables::erase(Table& usage, const KeyHash& key) {
  if (Entry* const entry = usage.keys.find(key)) {
    set_text(*entry, {});
  }
  keys_ -= usage.keys.erase(key) ? 1 : 0;
  write(usage, key);
}

void UsageTables::count(const Spend& spend, const LoggedBuckets& buckets) {
  Table* const usage = counting(spend.table);
  if (usage == nullptr || KeySpace::is_whole(spend.key) == usage->head.per_key) {
    return;
  }
  Entry* const entry = entry_of(*usage, spend.key);
  if (entry == nullptr) {
    return;
  }
  UsageTableRecord& head = usage->head;
  Tally tally = entry->tally().in(head.period);
  if (head.pass == Pass::kAdopt && entry->period != head.period) {
    tally = adopted(*usage, spend.table, spend.key, buckets);  // includes this spend
    if (tally.used + tally.before > spend.amount && !head.present.estimated) {
      head.present.estimated = true;
      write(*usage);
    }
  } else {
    usage->add(tally, spend.window, spend.amount);
  }
  entry->set(tally);
  if (tally.is_zero()) {
    erase(*usage, spend.key);
  } else if (spend.table.size() != head.limit.size()) {
    write(*usage, spend.key);  // else the bucket's record is written, and carries the tally
  }
}

void UsageTables::name(std::string_view limit, const KeyHash& key, std::string_view text) {
  Table* const usage = text.empty() ? nullptr : counting(limit);
  Entry* const entry = usage != nullptr && usage->head.keeps_keys ? usage->keys.find(key) : nullptr;
  if (entry != nullptr && entry->text.empty()) {
    set_text(*entry, text.substr(0, bucket::kKeyMax));
    write(*usage, key);
  }
}

void UsageTables::correct(const WindowCorrections& corrections, const LoggedBuckets& buckets) {
  Table* const usage = counting(corrections.table);
  const LoggedBuckets::Limit* known =
      usage != nullptr ? buckets.find(TableId(corrections.table, usage->head.per_key)) : nullptr;
  if (known == nullptr) {
    return;
  }
  UsageTableRecord& head = usage->head;
  for (const UseCorrection& one : corrections.keys) {
    Entry* const entry = entry_of(*usage, one.key);
    if (entry == nullptr) {
      continue;
    }
    COVERED("a key's use is corrected at the end of its window");
    Tally tally = entry->period == head.period || head.pass != Pass::kAdopt
                      ? entry->tally().in(head.period)
                      : adopted(*usage, corrections.table, one.key, buckets);
    usage->add(tally, known->window, one.amount);
    entry->set(tally);
    tally.is_zero() ? erase(*usage, one.key) : write(*usage, one.key);
  }
  if (corrections.incomplete) {
    CountedWindow& window = usage->is_past(known->window) ? head.previous : head.present;
    window.losses = std::max(window.losses, 1U);
    write(*usage);
  }
}

// ---- what makes counts inexact ----

void UsageTables::note_chunk(std::string_view table, ShardTime now) {
  Table* const usage = counting(table);
  if (usage != nullptr && usage->head.credit_until < now + kCreditLasts) {
    usage->head.credit_until = now + kCreditLasts + base::seconds(1);  // saves most writes
    write(*usage);
  }
}

void UsageTables::note_deduction(std::string_view table, Tokens amount) {
  Table* const usage = counting(table);
  if (usage != nullptr && table == usage->head.limit) {
    usage->head.present.deducted = std::min(usage->head.present.deducted + amount, kMostUse);
    write(*usage);
  }
}

void UsageTables::note_settled() {
  for (auto& [name, usage] : tables_) {
    if (std::exchange(usage.head.credit_until, ShardTime{0}) != ShardTime{0}) {
      write(usage);
    }
  }
}

void UsageTables::note_loss(const std::vector<AllowanceChange>& open, ShardTime now) {
  for (const AllowanceChange& allowance : open) {
    note_chunk(allowance.limit, now);
  }
  for (auto& [name, usage] : tables_) {
    if (usage.head.credit_until > now) {
      COVERED("a lost leader leaves use inexact");
      ++usage.head.present.losses;
    }
  }
  note_settled();
}

void UsageTables::note_recovery() {
  for (auto& [name, usage] : tables_) {
    usage.head.present.recovered = true;
    write(usage);
  }
}

// ---- passes ----

void UsageTables::start(Table& usage, Pass pass) {
  usage.head.pass = pass;
  usage.head.next = {};
  if (pass == Pass::kNone) {
    passing_.erase(usage.head.limit);
  } else {
    passing_.insert(usage.head.limit);
  }
  write(usage);
}

void UsageTables::start_adopting(Table& usage, const LoggedBuckets& buckets) {
  bool any = false;
  buckets.walk_tables(usage.head.limit, {}, usage.head.per_key,
                      [&](const std::string&, const LoggedBuckets::Limit& table) {
                        any = !table.keys.empty();
                        return !any;
                      });
  start(usage, any ? Pass::kAdopt : usage.keys.empty() ? Pass::kNone : Pass::kTidy);
}

void UsageTables::adopt_all(const LoggedBuckets& buckets) {
  for (auto& [name, usage] : tables_) {
    if (!usage.head.ended && usage.keys.empty()) {
      start_adopting(usage, buckets);
    }
  }
}

bool UsageTables::adopt(Table& usage, const LimitCatalog& catalog, const LoggedBuckets& buckets,
                        std::size_t& most) {
  UsageTableRecord& head = usage.head;
  const LedgerId from = head.next;
  bool finished = true;
  const auto adopt_table = [&](const std::string& name, const LoggedBuckets::Limit& table) {
    table.keys.walk(name == from.limit ? from.key : KeyHash{}, [&](const KeyHash& key) {
      finished = most > 0;
      if (!finished) {
        head.next = {.limit = name, .key = key};
        return false;
      }
      --most;
      const Entry* known = usage.keys.find(key);
      // A key that got terms of its own has left a stale record in its limit's table.
      const ConfigRecord* own = catalog.key_limits().find(key);
      const Tally tally = adopted(usage, own != nullptr ? own->spec.name : name, key, buckets);
      const bool is_new = (known == nullptr || known->period != head.period) && !tally.is_zero();
      if (Entry* const entry = is_new ? entry_of(usage, key) : nullptr) {
        COVERED("a bucket from before use was counted gets a tally");
        entry->set(tally);
        head.present.estimated = true;
        write(usage, key);
      }
      return true;
    });
    return finished;
  };
  buckets.walk_tables(head.limit, from.limit, head.per_key, adopt_table);
  return finished;
}

bool UsageTables::tidy(Table& usage, std::size_t& most) {
  UsageTableRecord& head = usage.head;
  std::vector<KeyHash> unused;
  std::vector<KeyHash> named;
  bool finished = true;
  usage.keys.walk(KeyHash(head.next.key), [&](const KeyHash& key, const Entry& entry) {
    finished = most > 0;
    if (!finished) {
      head.next.key = key;
      return false;
    }
    --most;
    if (entry.tally().in(head.period).is_zero()) {
      unused.push_back(key);
    } else if (!head.keeps_keys && !entry.text.empty()) {
      named.push_back(key);
    }
    return true;
  });
  for (const KeyHash& key : unused) {
    COVERED("a key without use in two windows is dropped");
    erase(usage, key);
  }
  for (const KeyHash& key : named) {
    set_text(*usage.keys.find(key), {});
    write(usage, key);
  }
  return finished;
}

void UsageTables::work(const LimitCatalog& catalog, const LoggedBuckets& buckets) {
  std::size_t most = kLookedAt;
  while (has_work() && most > 0) {
    const auto found = tables_.find(*passing_.begin());
    Table& usage = found->second;
    write(usage);
    const bool adopts = usage.head.pass == Pass::kAdopt;
    if (!(adopts ? adopt(usage, catalog, buckets, most) : tidy(usage, most))) {
      return;
    }
    most -= std::min<std::size_t>(most, 1);
    start(usage, adopts ? Pass::kTidy : Pass::kNone);
    if (usage.head.ended && usage.keys.empty()) {
      passing_.erase(found->first);
      tables_.erase(found);
    }
  }
}

// ---- restores ----

void UsageTables::erase_some(std::size_t most) {
  while (!empty() && most > 0) {
    Table& usage = tables_.begin()->second;
    std::vector<KeyHash> doomed;
    usage.keys.walk({}, [&](const KeyHash& key, const Entry&) {
      doomed.push_back(key);
      return doomed.size() < most;
    });
    for (const KeyHash& key : doomed) {
      erase(usage, key);
    }
    most -= std::min(most, doomed.size() + 1);
    if (usage.keys.empty()) {
      start(usage, Pass::kNone);
      tables_.erase(tables_.begin());
    }
  }
}

// The table may be in a later window than the page, or the pages in different ones.
void UsageTables::load(const SavedUsage& saved) {
  Table* const usage = counting(saved.limit);
  if (usage == nullptr || saved.limit != usage->head.limit) {
    return;
  }
  UsageTableRecord& head = usage->head;
  if (saved.present.number != 0) {
    begin_window(*usage, saved.present.number);
  }
  const bool past = usage->is_past(saved.present.number);
  const CountedWindow& last = past ? saved.present : saved.previous;
  if (last.number < head.previous.number && past) {
    return;
  }
  head.previous.number = std::max(head.previous.number, last.number);
  head.previous.add_doubts(last);
  if (!past) {
    head.present.add_doubts(saved.present);
  }
  write(*usage);
  for (const KeyUse& one : saved.keys) {
    const Tally tally{.period = head.period,
                      .used = past ? Tokens{} : one.used,
                      .before = past ? one.used : one.before};
    const bool fits = !tally.is_zero() && KeySpace::is_whole(one.key) != head.per_key;
    if (Entry* const entry = fits ? entry_of(*usage, one.key) : nullptr) {
      entry->set(tally);
      write(*usage, one.key);
      name(saved.limit, one.key, one.text);
    }
  }
}

}  // namespace brigade::node
