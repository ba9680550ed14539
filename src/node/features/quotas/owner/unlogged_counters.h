// The counters of one limit that its owner has changed and the log has not heard of yet, and the
// state of the limit's allowance (protocol 6.15).
//
// Threads: single-threaded (owner: QuotaOwner). Invariant: a changed key is in the queue.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/key_map.h"
#include "base/time.h"
#include "node/features/quotas/store/counter_tables.h"

namespace brigade::node {

class UnloggedCounters {
 public:
  struct Key {
    bucket::Counter counter;
    bucket::Counter sent;         // what is on its way to the log; a period of 0: nothing
    std::string text;             // if the store lacks it
    std::uint32_t placed_in = 0;  // not 0: the group of a place that the log does not count yet
    bool changed = false;
    bool queued = false;
    bool hurried = false;  // its owner will log it soon
  };
  enum class Allowance : std::uint8_t { kClosed, kOpening, kOpen, kClosing };

  UnloggedCounters(std::string limit, Bug bug) : limit_(std::move(limit)), bug_(bug) {}

  [[nodiscard]] const std::string& limit() const { return limit_; }
  [[nodiscard]] const base::KeyMap<Key>& keys() const { return keys_; }
  [[nodiscard]] Key* find(const KeyHash& key) { return keys_.find(key); }
  [[nodiscard]] std::size_t places(std::uint32_t group) const;
  // The log has all that this has, and its allowance is closed.
  [[nodiscard]] bool is_idle() const { return keys_.empty() && allowance_ == Allowance::kClosed; }

  // ---- spending ----

  // `logged` is what the store has of the key.
  Key& set(const KeyHash& key, const bucket::Counter& counter, const bucket::Counter& logged);
  // It is logged with the key's counter, which must be set too.
  void set(const KeyHash& key, const WaitedCall& call) { calls_[{key, call.id}] = {.call = call}; }
  [[nodiscard]] const WaitedCall* find_call(const KeyHash& key, const KeyHash& id) const;
  [[nodiscard]] std::size_t calls() const { return calls_.size(); }

  // ---- the allowance ----

  [[nodiscard]] Allowance allowance() const { return allowance_; }
  [[nodiscard]] bool may_spend() const {
    return allowance_ == Allowance::kOpen ||
           (allowance_ == Allowance::kOpening && bug_ == Bug::kAllowanceUncommitted);
  }
  void count_use() { ++uses_; }
  // A request has waited that an allowance would have answered. Returns whether one is worth it.
  [[nodiscard]] bool count_wait(base::TimePoint now);
  // Returns whether the open allowance has saved too few waits lately.
  [[nodiscard]] bool is_quiet(base::TimePoint now);
  // These take effect with the end of a pass.
  void open(base::TimePoint now);
  void close();

  // ---- logging ----

  // All keys that are changed now will be logged by the end of the pass.
  void begin_pass() { due_ = queue_.size(); }
  [[nodiscard]] bool has_queue() const { return !queue_.empty(); }
  // Adds the key to the update, if it is changed.
  void add(const KeyHash& key, CounterUpdate& update);
  // Goes on with the pass, and counts `room` down. Returns whether the pass has ended.
  bool add_pass(CounterUpdate& update, std::size_t& room);
  // `table` is null if the limit has none any more.
  void applied(const CounterUpdate& update, const CounterTables::Table* table);
  // The entry is in no log.
  void failed(const CounterUpdate& update);

  // Its owner's notes.
  bool passing = false;
  std::size_t waiting = 0;  // requests whose replies wait for the log
  std::uint64_t checked_at_change = 0;
  std::vector<bucket::WindowSpan> windows;  // the logged one of each calendar, as of that change

 private:
  struct Call {
    WaitedCall call;
    bool is_sent = false;
  };

  [[nodiscard]] auto calls_of(const KeyHash& key);
  void enqueue(const KeyHash& key, Key& known);
  void leave_place(Key& known);

  std::string limit_;
  Bug bug_;
  base::KeyMap<Key> keys_;
  std::map<std::pair<KeyHash, KeyHash>, Call> calls_;  // by key and id
  std::deque<KeyHash> queue_;  // may list a key twice, or one that is logged
  std::size_t due_ = 0;        // of the queue
  std::map<std::uint32_t, std::size_t> places_;
  Allowance allowance_ = Allowance::kClosed;
  bool ends_previous_ = false;
  int uses_ = 0;  // of an open allowance; else the waits
  base::TimePoint uses_since_{};
};

}  // namespace brigade::node
