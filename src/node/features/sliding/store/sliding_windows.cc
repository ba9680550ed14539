#include "node/features/sliding/store/sliding_windows.h"

#include <algorithm>
#include <optional>
#include <ranges>

#include "node/types/commands.h"

namespace brigade::node {
namespace {

// Twice what a StrictBatch can add, so the sweep keeps up.
constexpr std::size_t kEntriesSwept = 2048;
// The heap of ends is made anew when it has twice as many as there are keys, and so many more.
constexpr std::size_t kOutdatedEnds = 1024;
// A new key of a full limit looks for room among so many of its keys, and so many of all limits.
constexpr std::size_t kKeysJudgedForRoom = 8;
constexpr std::size_t kKeysLookedAt = 1024;
// A backup has so many entries of a key at most, so that a key fits into one page.
constexpr std::int64_t kSavedEntries = 128;

bucket::SlidingLog::Entry entry_of(const WindowEntry& record, ShardTime from = {}) {
  return {.at = from + record.ends - record.length, .length = record.length, .cost = record.cost};
}

}  // namespace

WindowEntry SlidingWindows::record_of(const KeyHash& hash, const Key& key, std::size_t position) {
  const bucket::SlidingLog::Entry entry = key.log[position];
  return {.id = {.limit = *key.limit, .key = hash},
          .ends = entry.at + entry.length,
          .length = entry.length,
          .cost = entry.cost};
}

template <class Change>
void SlidingWindows::edit(const KeyHash& hash, Key& key, const Change& change) {
  bucket::SlidingLog& log = key.log;
  const std::size_t size_before = log.size();
  const auto end_before = log.empty() ? std::nullopt : std::optional(log.oldest_ends());
  change(log);
  const auto limit = by_limit_.find(*key.limit);
  limit->second.keys += size_before == 0 ? 1 : 0;
  limit->second.entries += log.size() - size_before;
  entries_ += log.size() - size_before;
  if (log.empty()) {
    if (--limit->second.keys == 0) {
      by_limit_.erase(limit);
    }
    keys_.erase(hash);
  } else if (log.oldest_ends() != end_before) {
    note_end({log.oldest_ends(), hash});
  }
}

void SlidingWindows::note_end(const End& end) {
  if (ends_.size() < 2 * keys_.size() + kOutdatedEnds) {
    ends_.push_back(end);
    std::ranges::push_heap(ends_, std::greater());
    return;
  }
  ends_.clear();
  keys_.for_each([&](const KeyHash& hash, const Key& key) {
    ends_.emplace_back(key.log.oldest_ends(), hash);
  });
  std::ranges::make_heap(ends_, std::greater());
}

// ---- requests ----

const bucket::SlidingLog& SlidingWindows::log_of(const KeyHash& key) const {
  static const bucket::SlidingLog kNoEntries;
  const Key* const found = keys_.find(key);
  return found == nullptr ? kNoEntries : found->log;
}

bool SlidingWindows::has_room(const LedgerId& id, std::size_t max_keys) const {
  const auto count = by_limit_.find(id.limit);
  return count == by_limit_.end() || (count->second.entries < kEntriesMax &&
                                      (count->second.keys < max_keys || keys_.contains(id.key)));
}

WindowEntry SlidingWindows::insert(const LedgerId& id, const bucket::SlidingLog::Entry& entry) {
  Key* key = keys_.find(id.key);
  if (key == nullptr) {
    if (!by_limit_.contains(id.limit)) {
      by_limit_.edit()[id.limit].name = std::make_shared<const std::string>(id.limit);
    }
    keys_.insert(id.key, {.limit = by_limit_.find(id.limit)->second.name, .log = {}});
    key = keys_.find(id.key);
  }
  WindowEntry record;
  edit(id.key, *key,
       [&](bucket::SlidingLog& log) { record = record_of(id.key, *key, log.add(entry)); });
  return record;
}

void SlidingWindows::add(const LedgerId& id, const bucket::SlidingLog::Entry& entry) {
  if (entry.cost > Tokens{}) {
    writes_.touch(insert(id, entry));
  }
}

Tokens SlidingWindows::withdraw(const KeyHash& key, ShardTime at, Tokens cost) {
  Key* const found = keys_.find(key);
  const std::size_t position = found != nullptr ? found->log.find(at) : 0;
  if (found == nullptr || position == found->log.size()) {
    return {};
  }
  WindowEntry record = record_of(key, *found, position);
  const Tokens back = std::min(cost, record.cost);
  edit(key, *found, [&](bucket::SlidingLog& log) { log.lower(position, back); });
  record.cost -= back;
  record.cost > Tokens{} ? writes_.touch(record) : writes_.drop(record);
  return back;
}

std::optional<SlidingWindows::Leaving> SlidingWindows::first_to_leave(
    const LedgerId& from, const std::function<Duration(const KeyHash&)>& longest) const {
  std::optional<Leaving> first;
  std::size_t looked_at = 0;
  std::size_t judged = 0;
  const auto has_enough = [&] {
    return judged >= kKeysJudgedForRoom || looked_at >= kKeysLookedAt;
  };
  const auto judge = [&](const KeyHash& hash, const Key& key) {
    ++looked_at;
    if (*key.limit == from.limit) {
      ++judged;
      const bucket::SlidingLog::Entry last = key.log[key.log.size() - 1];
      const ShardTime at = last.at + std::min(last.length, longest(hash));
      first = first && first->at <= at ? first : Leaving{.key = hash, .at = at};
    }
    return !has_enough();
  };
  keys_.walk(from.key, judge);
  if (!has_enough()) {
    keys_.walk({}, judge);
  }
  return first;
}

void SlidingWindows::drop_oldest(const KeyHash& hash, Key& key) {
  writes_.drop(record_of(hash, key, 0));
  edit(hash, key, [](bucket::SlidingLog& log) { log.pop_oldest(); });
}

void SlidingWindows::reset(const KeyHash& key) {
  while (Key* const found = keys_.find(key)) {
    drop_oldest(key, *found);
  }
}

void SlidingWindows::sweep(ShardTime now) {
  for (std::size_t left = kEntriesSwept;
       left > 0 && !ends_.empty() && ends_.front().first <= now;) {
    std::ranges::pop_heap(ends_, std::greater());
    const auto [end, hash] = ends_.back();
    ends_.pop_back();
    if (Key* const key = keys_.find(hash); key != nullptr && key->log.oldest_ends() == end) {
      drop_oldest(hash, *key);
      --left;
    }
  }
}

// ---- backups ----

void SlidingWindows::save(
    const KeyHash& from, ShardTime now,
    const std::function<bool(const KeyHash&, std::vector<WindowEntry>)>& visit) const {
  keys_.walk(from, [&](const KeyHash& hash, const Key& key) {
    const bucket::SlidingLog& log = key.log;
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
        saved.push_back(
            {.id = {.limit = *key.limit, .key = hash}, .ends = ends, .length = length, .cost = {}});
      }
      saved.back().cost += log[i].cost;
    }
    return visit(hash, std::move(saved));
  });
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
  bool more = false;
  keys_.walk(KeyHash(from.key), [&](const KeyHash& hash, const Key& key) {
    // The position is a time, because the key's oldest entries may have ended since the last call.
    const Duration next = hash == from.key && from.bucket.begun
                              ? Duration(static_cast<std::int64_t>(from.bucket.key.low))
                              : Duration::min();
    const auto positions = std::views::iota(std::size_t{0}, key.log.size());
    const auto is_visited = [&](std::size_t position) { return key.log[position].at < next; };
    for (auto at = std::ranges::partition_point(positions, is_visited); at != positions.end();
         ++at, --most) {
      if (most == 0) {
        from.key = hash;
        from.bucket = {.begun = true,
                       .key = {.low = static_cast<std::uint64_t>(key.log[*at].at.count())}};
        more = true;
        break;
      }
      visit(record_of(hash, key, *at));
    }
    return !more;
  });
  return more;
}

bool SlidingWindows::restore(const WindowEntry& record) {
  return record.cost > Tokens{} && insert(record.id, entry_of(record)) == record;
}

}  // namespace brigade::node
