// Frozen: only for quotas before cluster version 10 (protocol 6.19).
//
// What each key of a limit with windows has used in the present window and the one before, and the
// key's text (protocol 6.16).
//
// Use is counted by declared limit, apart from the buckets. So it stays when a bucket is swept,
// reset or moved to another table, and it takes no room of `max_keys`. A window begins in constant
// time: a tally names its period, and is moved on when it is next touched.
//
// A key's tally is stored in the BucketRecord of its declared limit while there is one, so that a
// spend writes one record. Otherwise it is in the key's UsageRecord, which also has the text.
//
// Threads: single-threaded (owner: LoggedBuckets). Limits: kMaxKeys keys in all tables.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/cached_map.h"
#include "base/key_map.h"
#include "node/store/limit_catalog.h"
#include "node/types/records.h"
#include "node/types/usage.h"

namespace brigade::node {

class CounterTables;
class LoggedBuckets;

class UsageTables {
 public:
  static constexpr std::size_t kMaxKeys = 8'000'000;  // all the buckets of two windows
  static constexpr std::size_t kLookedAt = 1024;      // by the passes of one entry
  // A leader returns the credit of a key well within this time after its last chunk.
  static constexpr base::Duration kCreditLasts = base::seconds(10);

  struct Entry {
    Tokens used;
    Tokens before;
    std::uint32_t period = 0;
    bool apart = false;  // storage has the tally in the UsageRecord; no part of the state
    std::string text;

    [[nodiscard]] Tally tally() const { return {.period = period, .used = used, .before = before}; }
    void set(const Tally& to) {
      period = to.period;
      used = to.used;
      before = to.before;
    }
  };
  struct Table {
    UsageTableRecord head;
    base::KeyMap<Entry> keys = {};

    // Whether the window with this number has ended.
    [[nodiscard]] bool is_past(std::int64_t window) const {
      return window != 0 && window < head.present.number;
    }
    // Adds an amount that was spent, or below zero given back, in the window with this number.
    void add(Tally& tally, std::int64_t window, Tokens amount) const;
  };
  // A change of one key's bucket, in the table of this name and in that table's window.
  struct Spend {
    std::string_view table;
    std::int64_t window = 0;
    KeyHash key;
    Tokens amount;  // below zero: given back
  };

  // ---- limits ----

  // Starts, changes and ends tables to match the catalog. `declared` may have windows now.
  void follow(const std::vector<std::string_view>& declared, const LimitCatalog& catalog,
              const LoggedBuckets& buckets, const CounterTables& counters);
  // For a conversion to counters: drops one key's tally, and at last the table.
  void forget(std::string_view limit, const KeyHash& key);
  void end(std::string_view limit, const LoggedBuckets& buckets);
  // A table of buckets has begun this window. 0: the limit's calendar has changed.
  void begin_window(std::string_view table, std::int64_t window);

  // ---- counting; each does nothing for a limit without a table ----

  // Call after the bucket has changed.
  void count(const Spend& spend, const LoggedBuckets& buckets);
  // Keeps the text of a key that has a tally.
  void name(std::string_view limit, const KeyHash& key, std::string_view text);
  // Call before the window ends.
  void correct(const WindowCorrections& corrections, const LoggedBuckets& buckets);

  // ---- what makes counts inexact ----

  void note_chunk(std::string_view table, ShardTime now);
  void note_deduction(std::string_view table, Tokens amount);
  // The leader has returned all credit.
  void note_settled();
  // What the leader had in memory is gone: its credit, and the spends of the open allowances.
  void note_loss(const std::vector<AllowanceChange>& open, ShardTime now);
  // The shard goes on from a copy that may lack use of the present windows (protocol 3.12).
  void note_recovery();

  // ---- passes ----

  [[nodiscard]] bool has_work() const { return !passing_.empty(); }
  // Goes on with the passes for at most kLookedAt keys.
  void work(const LimitCatalog& catalog, const LoggedBuckets& buckets);

  // ---- restores ----

  // Deletes up to `most` keys. Requires: no limit is declared.
  void erase_some(std::size_t most);
  void load(const SavedUsage& saved);
  // A restore has ended. A table without keys adopts those of a backup from before it was counted.
  void adopt_all(const LoggedBuckets& buckets);

  // ---- views ----

  // By the name of the limit, or of any of its tables of buckets. Null: its use is not counted.
  [[nodiscard]] const Table* find(std::string_view name) const;
  // What a key without a tally has used by the evidence of its bucket; zero unless adopting.
  [[nodiscard]] static Tally adopted(const Table& usage, std::string_view table, const KeyHash& key,
                                     const LoggedBuckets& buckets);
  [[nodiscard]] bool empty() const { return tables_.size() == 0; }
  [[nodiscard]] std::size_t keys() const { return keys_; }
  // What all texts take on the heap.
  [[nodiscard]] std::size_t text_bytes() const { return text_bytes_; }

  // ---- records ----

  // The tally for the key's BucketRecord, or none. `table` names the table of buckets.
  [[nodiscard]] Tally carried(std::string_view table, const KeyHash& key) const;
  // The same for a record that is being written, or erased if it is not `there`.
  Tally take_carried(std::string_view table, const KeyHash& key, bool there);
  // The BucketRecords that must be written before take_writes(), for the tallies they carry.
  [[nodiscard]] std::vector<LedgerId> changed_carriers(const LoggedBuckets& buckets) const;
  void take_writes(const LoggedBuckets& buckets, const Codec& codec,
                   std::vector<RecordWrite>& writes);
  void visit_heads(const RecordVisit& visit) const;
  // Looks at `most` keys from there on. False: no others follow.
  bool visit_keys(const LoggedBuckets& buckets, RecordPosition::Bucket& from, std::size_t most,
                  const RecordVisit& visit) const;
  // False: it contradicts what was restored before. A table comes before its keys.
  bool restore(const UsageTableRecord& record);
  bool restore(const UsageRecord& record);
  bool restore_carried(const LedgerId& id, const Tally& tally);

  void check_invariants() const;

 private:
  using Pass = UsageTableRecord::Pass;
  using Tables = base::CachedMap<std::map<std::string, Table, std::less<>>>;

  [[nodiscard]] Table* counting(std::string_view name);
  void follow(Table& usage, const bucket::LimitSpec* spec, const LoggedBuckets& buckets);
  void begin_window(Table& usage, std::int64_t window);
  void start(Table& usage, Pass pass);
  void start_adopting(Table& usage, const LoggedBuckets& buckets);
  // These return false if `most` ran out first.
  bool adopt(Table& usage, const LimitCatalog& catalog, const LoggedBuckets& buckets,
             std::size_t& most);
  bool tidy(Table& usage, std::size_t& most);
  // Null: there is no room for another key.
  Entry* entry_of(Table& usage, const KeyHash& key);
  void set_text(Entry& entry, std::string_view text);
  void erase(Table& usage, const KeyHash& key);
  void write(const Table& usage) { changed_.try_emplace(usage.head.limit); }
  void write(const Table& usage, const KeyHash& key) { changed_[usage.head.limit].push_back(key); }

  Tables tables_;
  std::size_t keys_ = 0;
  std::size_t text_bytes_ = 0;
  std::set<std::string, std::less<>> passing_;  // tables with a pass under way
  std::map<std::string, std::vector<KeyHash>, std::less<>> changed_;  // tables, and their keys
};

}  // namespace brigade::node
