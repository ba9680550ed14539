// The counters of the limits with windows, and the texts of their keys (protocol 6.13).
//
// A table outlives its limit until the window ends, so that deleting a limit refills nothing.
// Nothing here reads a clock or a zone's rules, and nothing depends on a key's terms.
//
// Threads: single-threaded (owner: token store). Limits: leaders add no key beyond kMaxKeys.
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
#include "base/short_text.h"
#include "node/features/quotas/store/counter_pages.h"
#include "node/features/quotas/store/notice_feed.h"
#include "node/types/injected_bugs.h"
#include "node/types/records.h"

namespace brigade::node {

class CounterTables {
 public:
  static constexpr std::size_t kMaxKeys = 8'000'000;  // in all tables
  static constexpr std::size_t kLookedAt = 1024;      // by the passes of one entry
  using Head = CounterTableRecord;

  struct Entry {
    bucket::Counter counter;
    base::ShortText text;
  };
  struct Table {
    Head head;
    base::KeyMap<Entry> keys = {};
    std::map<std::uint32_t, std::size_t> places = {};        // the keys of this window, by group
    std::map<KeyHash, std::vector<PastTopUp>> top_ups = {};  // each of these keys has an entry
    std::vector<std::size_t> members = {};                   // the keys of each calendar
    // The counters that have changed since their calendar skipped a window, as they were before it.
    // The others need no copy, since a window rewrites none. Each of these keys has an entry.
    std::map<KeyHash, bucket::Counter> before_skip = {};

    [[nodiscard]] bool is_converting() const { return head.pass == Head::Pass::kConvert; }
    // Up to date. It lacks what has yet to be converted: see TokenStore::counter().
    [[nodiscard]] bucket::Counter stored(const KeyHash& key) const {
      const Entry* const entry = keys.find(key);
      return entry != nullptr ? head.up_to_date(entry->counter) : head.up_to_date({});
    }
    [[nodiscard]] std::uint16_t calendar_of(const KeyHash& key) const {
      const Entry* const entry = head.of_keys.empty() ? nullptr : keys.find(key);
      return entry != nullptr ? entry->counter.calendar : 0;
    }
    // Windows are logged only for such a calendar.
    [[nodiscard]] bool is_in_use(std::uint16_t calendar) const {
      return calendar == 0 || (calendar < members.size() && members[calendar] > 0);
    }
    // The place of the calendar for keys with this start: its present one, or else a free one.
    [[nodiscard]] std::uint16_t place_for(const bucket::KeyStart& start, bool reuses = true) const;
    // With its text and its top-ups. The counter is as it is stored.
    [[nodiscard]] KeyCounter record_of(const KeyHash& key, const Entry& entry) const;
    // The key's counter if its calendar undoes its skip. Requires: it has skipped.
    [[nodiscard]] bucket::Counter without_skip(const KeyHash& key, const Entry& entry) const;
    // Whether the key's text must go to the log with its next spend.
    [[nodiscard]] bool lacks_text(const KeyHash& key) const;
  };
  using Tables = std::map<std::string, Table, std::less<>>;
  // A key that wants a place among `max_keys`.
  struct Newcomer {
    const bucket::LimitSpec& policy;
    bool known = false;        // it has a counter, or terms by name
    std::size_t unlogged = 0;  // places of its group that only the leader knows of
  };

  explicit CounterTables(Bug bug) : bug_(bug), pages_(bug) {}

  // ---- views ----

  [[nodiscard]] const Tables& all() const { return tables_.map(); }
  [[nodiscard]] const Table* find(std::string_view limit) const {
    const auto found = tables_.size() == 0 ? tables_.end() : tables_.find(limit);
    return found == tables_.end() ? nullptr : &found->second;
  }
  // Null: the limit's requests are not decided by counters.
  [[nodiscard]] const Table* counting(std::string_view limit) const {
    const Table* const table = find(limit);
    return table != nullptr && table->head.counting ? table : nullptr;
  }
  // What a settlement is told if no reservation is known.
  [[nodiscard]] Settled unreserved(std::string_view limit) const {
    return {.excess = counting(limit) != nullptr ? Excess::kUnreserved : Excess::kUncounted};
  }
  // The group whose `max_keys` counts the keys of the policy with this name.
  [[nodiscard]] static std::uint32_t group_of(std::string_view policy);
  [[nodiscard]] bool has_room(const Table& table, const Newcomer& key) const;
  [[nodiscard]] const std::set<std::string, std::less<>>& passing() const { return passing_; }
  [[nodiscard]] const std::set<std::string, std::less<>>& converting() const { return converting_; }
  [[nodiscard]] const NoticeFeed& notices() const { return notices_; }
  [[nodiscard]] NoticeFeed& notices() { return notices_; }
  [[nodiscard]] Bug bug() const { return bug_; }
  [[nodiscard]] std::size_t keys() const { return keys_; }
  [[nodiscard]] std::size_t boxed_bytes() const { return boxed_bytes_; }
  [[nodiscard]] std::size_t text_bytes() const { return text_bytes_; }

  // ---- limits ----

  // The limit is declared with windows. The first window of a new calendar only says which it is.
  void declare(const bucket::LimitSpec& spec, ShardTime now);
  // The limit is deleted or has lost its windows. Its use is void, and what was spent stays.
  void end(std::string_view limit, ShardTime now);
  // Does nothing unless the window is a later one.
  void begin_window(std::string_view limit, const BegunWindow& window, ShardTime now);
  // Returns its place. Requires: the table exists, and a key is put into the calendar next.
  std::uint16_t open_calendar(std::string_view limit, const bucket::KeyStart& start, ShardTime now);
  // Changes the table's head. Requires: the table exists, and the period stays.
  void edit(std::string_view limit, const std::function<void(Head&)>& change);

  // ---- keys; each does nothing for a limit without a table ----

  // Replaces the key's counter. An empty text leaves the stored one.
  void put(std::string_view limit, const KeyHash& key, const bucket::Counter& counter,
           std::string_view text = {});
  // The same after a request. It adds a notice for each threshold that the key has reached since.
  void count(std::string_view limit, const KeyHash& key, const bucket::Counter& counter,
             std::string_view text, std::int64_t wall_ms);
  void reset(std::string_view limit, const KeyHash& key, ShardTime now);
  // Erases the texts of these keys, also in their notices.
  void forget_texts(const std::vector<LedgerId>& keys);
  // Replaces what is remembered of the key's top-ups, and its counter. Requires: the table exists.
  void put(std::string_view limit, const KeyCounter& whole);

  // ---- entries ----

  // All of an update but its keys.
  void apply(const CounterUpdate& update, ShardTime now);
  // Goes on with the table's tidying, and counts `most` down.
  void tidy(std::string_view limit, std::size_t& most);
  // What the last leader had not logged is lost: closes all allowances, and withholds them.
  void lose_leader();
  // The shard goes on from a copy that may lack use (protocol 3.12).
  void recover(int withhold_percent, std::int64_t wall_ms, ShardTime now);

  // ---- restores ----

  // Deletes up to `most` keys.
  void erase_some(std::size_t most);
  void load(const SavedCounters& saved, ShardTime now);

  // ---- records ----

  void take_writes(const Codec& codec, std::vector<RecordWrite>& writes);
  // Visits pages with `most` keys from there on. False: no others follow.
  bool visit_keys(RecordPosition::Bucket& from, std::size_t most,
                  const CounterPages::Visit& visit) const;
  // False: it contradicts what was restored before. A table comes before its pages.
  bool restore(const Head& head);
  bool restore(const CounterPage& page);
  void check_invariants() const;

 private:
  [[nodiscard]] Table* table_of(std::string_view limit);
  void changed(const Table& table) { changed_.insert(table.head.limit); }
  // Also notes that the head has changed.
  void start(Table& table, Head::Pass pass);
  void note_pass(const Head& head);
  void start_tidying(Table& table);
  void void_use(Table& table, ShardTime now);
  void undo_skip(Table& table, std::uint16_t calendar, ShardTime now);
  // Call before the key's counter is replaced by `next`.
  void keep_for_return(Table& table, const KeyHash& key, const bucket::Counter& next);
  // A blank counter keeps nothing.
  void set_before_skip(Table& table, const KeyHash& key, const bucket::Counter& counter);
  // Counts the key among those of its calendar and its group, or no longer.
  void count_place(Table& table, const bucket::Counter& counter, bool taken);
  void set_text(Entry& entry, std::string_view text);
  // Neither of these two writes to disk.
  Entry& set_counter(Table& table, const KeyHash& key, const bucket::Counter& counter);
  static void set_top_ups(Table& table, const KeyCounter& whole);
  bool forget(Table& table, const KeyHash& key);
  void erase(Table& table, const KeyHash& key);
  void drop(Table& table);

  Bug bug_;
  base::CachedMap<Tables> tables_;
  std::size_t keys_ = 0;
  std::size_t boxed_bytes_ = 0;  // of the counters' purses and pasts, and their copies
  std::size_t text_bytes_ = 0;
  std::set<std::string, std::less<>> passing_;     // tables with a pass under way
  std::set<std::string, std::less<>> converting_;  // those whose pass is a conversion
  std::set<std::string, std::less<>> changed_;     // tables whose head is to be written
  CounterPages pages_;
  NoticeFeed notices_;
};

}  // namespace brigade::node
