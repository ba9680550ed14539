// Sliding windows: with `rate: 100/m, window: sliding`, no minute has more than 100 admissions
// (protocol 6.33). This class is their replicated state: the time and cost of each admission that
// is still in its key's window.
//
// The problem: a token bucket admits its burst and then its rate, so `100/m` can pass 199 in one
// minute. A window must remember each admission, also through a crash. If its leader kept them only
// in memory, the next leader would have to refuse every key for a whole window. So a sliding limit
// is a strict one, and each admission becomes an *entry* when the log applies it.
//
// The limit keeps its strict bucket, and a request needs room in both. Traffic that keeps to the
// window never empties that bucket. It carries a debt, and when the terms change it keeps spent
// tokens spent, between bucket and window too, so entries never move or convert.
//
// For example, with `3/m`, a key is admitted at 0, 10 and 20 s. At 30 s it is told to wait 30 s,
// although its bucket has a token. At 60 s the first entry ends, and one more request is admitted.
//
// An entry is in one of these states:
//   open   It counts against its key.
//   ended  The window has passed, in shard time. A sweep deletes it.
//   gone   Its key was reset, or its request came to nothing, as when another limit refused it.
//
// Invariant: a take is admitted only if it fits beside the open entries of its key. A refund lowers
// only the entry of its own admission, and an excess is a new entry.
//
// Other files: bucket/sliding_log.h has one key's entries, and the rules for declaring a window.
//
// The core: StrictLimits (store/strict_limits.cc) calls log_of() and has_room() in judge(), add()
// in charge(), and withdraw() for a refund. TokenStore::advance calls sweep().
//
// Threads: single-threaded (owner: StrictLimits). Limits: `max_keys` and kEntriesMax for each
// limit.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/cached_map.h"
#include "base/key_map.h"
#include "bucket/sliding_log.h"
#include "node/store/pending_writes.h"

namespace brigade::node {

class SlidingWindows {
 public:
  // More than the default `max_keys`, so a flood of new keys leaves room for the known ones.
  static constexpr std::size_t kEntriesMax = 4'000'000;
  // An entry in a vector that has just grown, and a key in a table that has, with its end.
  static constexpr std::size_t kEntryBytes = 48;
  static constexpr std::size_t kKeyBytes = 128;

  // ---- requests ----

  // Empty for a key without entries.
  [[nodiscard]] const bucket::SlidingLog& log_of(const KeyHash& key) const;
  [[nodiscard]] bool has_room(const LedgerId& id, std::size_t max_keys) const;
  void add(const LedgerId& id, const bucket::SlidingLog::Entry& entry);
  // Takes back what was added at that time, unless it is gone already. Returns how much that was.
  Tokens withdraw(const KeyHash& key, ShardTime at, Tokens cost);
  struct Leaving {
    KeyHash key;
    ShardTime at;
  };
  // Of a few keys of the limit behind `from`, the one whose last entry ends first, if no window is
  // longer than `longest` says.
  [[nodiscard]] std::optional<Leaving> first_to_leave(
      const LedgerId& from, const std::function<Duration(const KeyHash&)>& longest) const;
  void reset(const KeyHash& key);
  // Deletes some of the entries that have ended.
  void sweep(ShardTime now);

  // ---- backups ----

  // Visits each key from this one on, until `visit` returns false. It gets the key's open entries,
  // which end counted from `now`. They are rounded up into a bounded number.
  void save(const KeyHash& from, ShardTime now,
            const std::function<bool(const KeyHash&, std::vector<WindowEntry>)>& visit) const;
  // Replaces the entries of these keys, so a repeated step of a restore adds nothing.
  void load(const std::vector<WindowEntry>& saved, ShardTime now);

  // ---- state and records ----

  [[nodiscard]] bool empty() const { return keys_.empty(); }
  [[nodiscard]] std::size_t entries() const { return entries_; }
  [[nodiscard]] std::size_t bytes() const {
    return (keys_.size() * kKeyBytes) + (entries_ * kEntryBytes);
  }
  // As TokenStore::visit_records. Counts `most` down.
  bool visit_records(RecordPosition& from, std::size_t& most, const RecordVisit& visit) const;
  bool restore(const WindowEntry& record);
  [[nodiscard]] PendingWritesOf<WindowEntry>& writes() { return writes_; }

 private:
  struct Key {
    std::shared_ptr<const std::string> limit;
    bucket::SlidingLog log;
  };
  struct OfLimit {
    std::shared_ptr<const std::string> name;  // for all its keys
    std::size_t keys = 0;
    std::size_t entries = 0;
  };
  using End = std::pair<ShardTime, KeyHash>;

  static WindowEntry record_of(const KeyHash& hash, const Key& key, std::size_t position);
  WindowEntry insert(const LedgerId& id, const bucket::SlidingLog::Entry& entry);
  // Runs `change` on the key's log, and keeps the counts and the order of ends in step with it.
  template <class Change>
  void edit(const KeyHash& hash, Key& key, const Change& change);
  void note_end(const End& end);
  void drop_oldest(const KeyHash& hash, Key& key);

  base::KeyMap<Key> keys_;
  // A heap of when each key's oldest entry ends. An end stays in it when that entry is taken back.
  std::deque<End> ends_;
  base::CachedMap<std::map<std::string, OfLimit, std::less<>>> by_limit_;
  std::size_t entries_ = 0;
  PendingWritesOf<WindowEntry> writes_;
};

}  // namespace brigade::node
