#include "node/features/sliding/store/sliding_windows.h"

#include <algorithm>
#include <optional>

#include "node/types/commands.h"

namespace brigade::node {
namespace {

// Twice what a StrictBatch can add, so the sweep keeps up.
constexpr std::size_t kEntriesSwept = 2048;
// A backup has so many entries of a key at most, so that a key fits into one page.
constexpr std::int64_t kSavedEntries = 128;

bucket::SlidingLog::Entry entry_of(const WindowEntry& record, ShardTime from = {}) {
  return {.at = from + record.ends - record.length, .length = record.length, .cost = record.cost};
}

}  // namespace

WindowEntry SlidingWindows::record_of(const Keys::value_type& key, std::size_t position) {
  const bucket::SlidingLog::Entry entry = key.second.log[position];
  return {.id = {.limit = key.second.limit, .key = key.first},
          .ends = entry.at + entry.length,
          .length = entry.length,
          .cost = entry.cost};
}

template <class Change>
void SlidingWindows::edit(Keys::iterator key, const Change& change) {
  bucket::SlidingLog& log = key->second.log;
  const auto end = [&] { return log.empty() ? std::nullopt : std::optional(log.oldest_ends()); };
  const std::size_t size_before = log.size();
  const std::optional<ShardTime> end_before = end();
  change(log);
  if (const std::optional<ShardTime> end_after = end(); end_after != end_before) {
    if (end_before) {
      by_end_.erase({*end_before, key->first});
    }
    if (end_after) {
      by_end_.emplace(*end_after, key->first);
    }
  }
  Count& count = by_limit_[key->second.limit];
  count.keys += size_before == 0 ? 1 : 0;
  count.entries += log.size() - size_before;
  entries_ += log.size() - size_before;
  if (log.empty()) {
    if (--count.keys == 0) {
      by_limit_.erase(key->second.limit);
    }
    keys_.erase(key);
  }
}

// ---- requests ----

const bucket::SlidingLog& SlidingWindows::log_of(const KeyHash& key) const {
  static const bucket::SlidingLog kNoEntries;
  const auto found = keys_.find(key);
  return found == keys_.end() ? kNoEntries : found->second.log;
}

bool SlidingWindows::has_room(const LedgerId& id, std::size_t max_keys) const {
  const auto count = by_limit_.find(id.limit);
  return count == by_limit_.end() || (count->second.entries < kEntriesMax &&
                                      (count->second.keys < max_keys || keys_.contains(id.key)));
}

WindowEntry SlidingWindows::insert(const LedgerId& id, const bucket::SlidingLog::Entry& entry) {
  const auto key = keys_.try_emplace(id.key, Key{.limit = id.limit, .log = {}}).first;
  WindowEntry record;
  edit(key, [&](bucket::SlidingLog& log) { record = record_of(*key, log.add(entry)); });
  return record;
}

void SlidingWindows::add(const LedgerId& id, const bucket::SlidingLog::Entry& entry) {
  if (entry.cost > Tokens{}) {
    writes_.touch(insert(id, entry));
  }
}

void SlidingWindows::withdraw(const KeyHash& key, ShardTime at, Tokens cost) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) {
    return;
  }
  edit(found, [&](bucket::SlidingLog& log) {
    if (const std::size_t position = log.find(at); position < log.size()) {
      WindowEntry record = record_of(*found, position);
      const Tokens back = std::min(cost, record.cost);
      log.lower(position, back);
      record.cost -= back;
      record.cost > Tokens{} ? writes_.touch(record) : writes_.drop(record);
    }
  });
}

void SlidingWindows::drop_oldest(Keys::iterator key) {
  writes_.drop(record_of(*key, 0));
  edit(key, [](bucket::SlidingLog& log) { log.pop_oldest(); });
}

void SlidingWindows::reset(const KeyHash& key) {
  for (auto found = keys_.find(key); found != keys_.end(); found = keys_.find(key)) {
    drop_oldest(found);
  }
}

void SlidingWindows::sweep(ShardTime now) {
  for (std::size_t left = kEntriesSwept; left > 0 && !empty() && by_end_.begin()->first <= now;
       --left) {
    drop_oldest(keys_.find(by_end_.begin()->second));
  }
}

// ---- backups ----

void SlidingWindows::save(
    const KeyHash& from, ShardTime now,
    const std::function<bool(const KeyHash&, std::vector<WindowEntry>)>& visit) const {
  for (auto key = keys_.lower_bound(from); key != keys_.end(); ++key) {
    const bucket::SlidingLog& log = key->second.log;
    const Duration length = log.newest_length();
    const Duration step = length / kSavedEntries + Duration(1);
    std::vector<WindowEntry> saved;
    for (std::size_t i = 0; i < log.size(); ++i) {
      const Duration left = log[i].at + length - now;
      if (left <= Duration::zero()) {
        continue;
      }
      const Duration ends = std::min(length, step * (left / step + 1));
      if (saved.empty() || saved.back().ends != ends) {
        saved.push_back({.id = {.limit = key->second.limit, .key = key->first},
                         .ends = ends,
                         .length = length,
                         .cost = {}});
      }
      saved.back().cost += log[i].cost;
    }
    if (!visit(key->first, std::move(saved))) {
      return;
    }
  }
}

void SlidingWindows::load(const std::vector<WindowEntry>& saved, ShardTime now) {
  for (const WindowEntry& one : saved) {
    reset(one.id.key);
  }
  for (const WindowEntry& one : saved) {
    add(one.id, entry_of(one, now));
  }
}

// ---- records ----

bool SlidingWindows::visit_records(RecordPosition& from, std::size_t& most,
                                   const RecordVisit& visit) const {
  std::uint64_t& position = from.bucket.key.low;
  for (auto key = keys_.lower_bound(from.key); key != keys_.end(); ++key) {
    position = std::exchange(from.key, key->first) == key->first ? position : 0;
    for (; position < key->second.log.size(); ++position, --most) {
      if (most == 0) {
        return true;
      }
      visit(record_of(*key, position));
    }
  }
  return false;
}

bool SlidingWindows::restore(const WindowEntry& record) {
  return record.cost > Tokens{} && insert(record.id, entry_of(record)) == record;
}

}  // namespace brigade::node
