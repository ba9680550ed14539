// Takes what a leader has counted to the log, one entry at a time (protocol 6.15).
//
// A key whose request waits goes into the next entry. The others follow in passes, four a second.
//
// Threads: single-threaded (owner: QuotaOwner). Limits: kKeysMax keys in an entry.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/cached_map.h"
#include "node/features/quotas/owner/counter_windows.h"
#include "node/features/quotas/owner/unlogged_counters.h"
#include "node/features/quotas/owner/withheld_replies.h"

namespace brigade::node {

class CounterLog {
 public:
  static constexpr std::size_t kKeysMax = 1024;

  CounterLog(const CounterTables& tables, Bug bug)
      : tables_(tables), bug_(bug), windows_(tables, bug) {}

  [[nodiscard]] UnloggedCounters& of(std::string_view limit);
  // Null: this leader has decided nothing of the limit.
  [[nodiscard]] const UnloggedCounters* find(std::string_view limit) const {
    const auto found = limits_.find(limit);
    return found != limits_.end() ? &found->second : nullptr;
  }
  [[nodiscard]] CounterWindows& windows() { return windows_; }
  [[nodiscard]] const CounterWindows& windows() const { return windows_; }
  [[nodiscard]] WithheldReplies& replies() { return replies_; }
  [[nodiscard]] const WithheldReplies& replies() const { return replies_; }
  [[nodiscard]] std::size_t keys() const;

  // ---- what is to be logged ----

  // The key goes into the next entry. With a ticket, the reply to that request waits for it.
  void log_now(UnloggedCounters& limit, const KeyHash& key, Ticket ticket, Instant now);
  // The key goes into an entry within a few milliseconds, unless it is due to already.
  void log_soon(UnloggedCounters& limit, const KeyHash& key, Instant now);
  void open(UnloggedCounters& limit, Instant now);
  void close(UnloggedCounters& limit);
  void close_where(const std::function<bool(const std::string& limit)>& is_over);
  // Closes all allowances, and opens none for a while. Returns whether they are closed.
  bool close_all(Instant now);
  // The log has everything, and no allowance is open.
  [[nodiscard]] bool is_idle() const { return !in_flight_ && busy_.empty() && hurried_.empty(); }
  // A calendar is about to skip or to return, so nothing may be counted until that is applied.
  [[nodiscard]] bool awaits_skip() const { return awaits_skip_; }
  // The shard is emptied for a restore.
  void clear();

  // ---- entries ----

  // `works`: also make an entry that has no counters, and only continues a table's background pass.
  [[nodiscard]] base::TimePoint next_deadline(bool works) const;
  [[nodiscard]] std::optional<LogCounters> flush(ShardTime stamp, bool works, Instant now);
  void applied(Instant now);
  // The entry is in no log.
  void failed();

 private:
  struct Hurried {
    UnloggedCounters* limit = nullptr;
    KeyHash key;
    Ticket ticket = 0;
  };
  using Updates = std::map<std::string, CounterUpdate, std::less<>>;

  void begin_pass(UnloggedCounters& limit);
  void begin_passes(Instant now);
  void add_windows(Updates& updates, Instant now);
  void add_keys(Updates& updates);

  const CounterTables& tables_;
  Bug bug_;
  CounterWindows windows_;
  WithheldReplies replies_;
  base::CachedMap<std::map<std::string, UnloggedCounters, std::less<>>> limits_;
  std::set<std::string, std::less<>> busy_;  // limits that are not idle
  std::deque<Hurried> hurried_;
  std::deque<UnloggedCounters*> passing_;
  std::optional<LogCounters> in_flight_;
  std::vector<Hurried> awaited_;  // requests that wait for that entry
  base::TimePoint hurried_at_ = base::kNever;
  base::TimePoint next_passes_{};
  base::TimePoint next_work_{};
  base::TimePoint not_before_{};  // after a proposal that Raft refused
  base::TimePoint opens_from_{};
  bool awaits_skip_ = false;
};

}  // namespace brigade::node
