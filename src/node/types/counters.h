// The counters of calendar quotas, as they are logged, stored and saved (protocol 6.13).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bucket/counter.h"
#include "node/types/calls.h"
#include "node/types/logged_calendar.h"
#include "node/types/rights.h"
#include "node/types/usage.h"

namespace brigade::node {

// Of a KeyRequest or a StrictTake.
template <class Take>
[[nodiscard]] bucket::Counting counting_of(const Take& take) {
  if (take.only_counts) {
    return bucket::Counting::kOnlyUse;
  }
  if constexpr (requires { take.advance; }) {
    if (take.advance) {
      return bucket::Counting::kAdvance;
    }
  }
  return take.charge ? bucket::Counting::kCharge : bucket::Counting::kTake;
}

// ---- records ----

// All of a limit's table of counters but its keys.
struct CounterTableRecord {
  // Work on all keys, which is spread over log entries.
  enum class Pass : std::uint8_t {
    kNone,
    kTidy,    // drops blank counters, and texts that must not be kept
    kConvert  // turns the limit's buckets into counters (protocol 6.18)
  };
  // What the buckets of a conversion mean.
  struct Source {
    bucket::CounterAge age = {};  // when it began; `lost` is what the buckets had lost
    std::int64_t window = 0;      // a table in an earlier one has ended; 0: none has
    bool is_use = false;          // what a key without a tally has spent is its use
    friend bool operator==(const Source&, const Source&) = default;
  };

  std::string limit;
  bool counting = false;  // false: the limit is deleted, or has no windows any more
  bool per_key = false;
  bool keeps_keys = false;
  bucket::Window window = bucket::Window::kNone;
  LoggedCalendar own = {};
  // Those of keys with a billing day or zone. One without keys stays until another takes its place.
  std::vector<LoggedCalendar> of_keys = {};
  bool allowance_open = false;  // any key may have spent one part of its quota unlogged
  // When the epoch or else the previous window began, when a key was last reset, and when one last
  // changed its calendar.
  ShardTime epoch_since{0};
  ShardTime reset_at{0};
  ShardTime moved_at{0};
  std::vector<std::string> former_plans = {};  // that counters may still name, the oldest first
  std::vector<std::uint16_t> notify_at = {};   // as its limit has it
  Pass pass = Pass::kNone;
  KeyHash next = {};  // where kTidy goes on
  Source source = {};
  friend bool operator==(const CounterTableRecord&, const CounterTableRecord&) = default;

  // Whether its counters were a quota's buckets in the present window.
  [[nodiscard]] bool was_converted_in_window() const {
    return source.window != 0 && source.age.period == own.age.period;
  }
  // Calendars have places from 0, which is the limit's own, to calendars() - 1.
  [[nodiscard]] std::uint16_t calendars() const {
    return static_cast<std::uint16_t>(of_keys.size() + 1);
  }
  [[nodiscard]] const LoggedCalendar& logged(std::uint16_t id) const {
    return id == 0 || id > of_keys.size() ? own : of_keys[id - 1];
  }
  [[nodiscard]] LoggedCalendar& logged(std::uint16_t id) {
    return id == 0 || id > of_keys.size() ? own : of_keys[id - 1];
  }
  [[nodiscard]] bucket::Calendar calendar(const LoggedCalendar& one) const {
    return bucket::Calendar::of(window, one.start);
  }
  [[nodiscard]] const bucket::CounterAge& age_of(const bucket::Counter& counter) const {
    return logged(counter.calendar).age;
  }
  [[nodiscard]] bucket::Counter up_to_date(const bucket::Counter& counter) const {
    return counter.at(age_of(counter));
  }
};
// A top-up that a key has had, so that its id adds nothing again (protocol 6.20).
struct PastTopUp {
  std::uint64_t id = 0;  // a hash
  std::int64_t at_ms = 0;
  Tokens amount = {};  // below zero: it takes credit away
  bool this_window = false;
  Tokens unapplied = {};  // the part of `amount` that had no effect, from kTopUpEffectVersion on
  friend bool operator==(const PastTopUp&, const PastTopUp&) = default;
};
struct KeyCounter {
  KeyHash key;
  bucket::Counter counter;
  std::string text = {};                // empty in the log: the store has it, or does not keep it
  std::vector<PastTopUp> top_ups = {};  // only in pages and backups
  base::Boxed<bucket::Counter> before_skip = {};  // only in pages: see CounterTables::Table
  friend bool operator==(const KeyCounter&, const KeyCounter&) = default;

  [[nodiscard]] bool is_blank() const {
    return counter.is_blank() && top_ups.empty() && !before_skip;
  }
};
// Some keys of one limit. They replace those of earlier pages, and a blank one erases its key.
struct CounterPage {
  std::uint64_t number = 0;  // its place among one replica's pages; 0: it is of a snapshot
  std::string limit = {};
  std::vector<KeyCounter> keys = {};
  std::uint64_t checkpoint = 0;     // not 0: it is a copy, for the checkpoint from that page on
  std::uint32_t keys_of_table = 0;  // if these are in order: how many are to be expected
  friend bool operator==(const CounterPage&, const CounterPage&) = default;
};

// ---- the log ----

// Adds credit to one key, once for each id.
struct TopUp {
  static constexpr std::int64_t kKeptMs = 90 * bucket::kMsPerDay;
  static constexpr std::size_t kKeptMax = 500;  // of one key

  LedgerId key;
  std::string text = {};  // of the key; empty if it must not be stored
  PastTopUp order = {};
};
// What the top-up with an id did, now or before.
struct ToppedUp {
  std::int64_t at_ms = 0;             // of the command that had the effect
  std::optional<Tokens> amount = {};  // below zero: removed. Nullopt: it was not stored
  Tokens credit = {};                 // that the key has now, of both kinds
  Tokens reserved = {};               // is removed too, if open reservations give it back
};

// The latest try that a quota has counted of a request that may wait, or of a proxy's check
// (protocol 15.8, 6.29).
struct WaitedCall {
  KeyHash id;
  std::uint64_t number = 0;               // of that try
  CallEnd::By end = CallEnd::By::kLapse;  // kLapse: its estimate is open
  Tokens cost = {};                       // 0: only its report has come
  bucket::Drawn drawn = {};
  bool only_use = false;
  ShardTime counted{0};  // just after the last entry that its owner had applied
};

struct BegunWindow {
  enum class Step : std::uint8_t {
    kBegin,
    kSkip,    // it begins, and what the skipped window would erase is kept
    kReturn,  // to the window before the skip, which has this number
    kConfirm  // the skip: what was kept goes
  };
  std::uint16_t calendar = 0;
  std::int64_t number = 0;
  Step step = Step::kBegin;
};
// Applied in the order of its fields.
struct CounterUpdate {
  enum class Act : std::uint8_t {
    kNone,
    kOpen,   // the allowance
    kClose,  // it
    kDrop    // the table, if it has ended and is empty
  };
  std::string limit;
  std::vector<KeyCounter> keys = {};  // they replace the logged counters
  bool ends_previous = false;         // nothing of the previous window is unlogged any more
  Act act = Act::kNone;
  std::vector<BegunWindow> windows = {};
  std::vector<WaitedCall> calls = {};  // that `keys` have counted
};
// What an owner has counted. Every such entry also goes on with the tables' passes.
struct LogCounters {
  ShardTime stamp{0};
  std::vector<CounterUpdate> updates = {};
  std::int64_t wall_ms = 0;  // the leader's, for notices
};

// ---- backups ----

// Some keys of one limit.
struct SavedCounters {
  CounterTableRecord table;
  std::vector<KeyCounter> keys = {};
};

}  // namespace brigade::node
