// Frozen: only for quotas before cluster version 10 (protocol 6.19).
//
// Keeps a shard's log in step with its leader's calendar (protocol 6.13).
//
// The leader asks is_logged() before every decision about a limit with windows, strict ones
// included. So it never decides by a window that has ended, however recently it was elected or the
// limit was declared. Windows of limits that nobody asks for are found by a scan and logged too.
//
// Threads: single-threaded (owner: PrepaidBuckets).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/store/token_store.h"
#include "node/types/injected_bugs.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

class CalendarWindows {
 public:
  CalendarWindows(const TokenStore& store, Bug bug, Instant now)
      : store_(store), bug_(bug), term_began_(now.slow) {}

  // Call in every turn. Scans the limits when a window may have begun, or a second after they
  // changed.
  void follow(const WallClock& clock, Instant now);
  // False: the request must wait for the log. Requires: spec.has_windows().
  [[nodiscard]] bool is_logged(const bucket::LimitSpec& spec, Instant now);
  // Until enough windows have begun to bring `missing` tokens. Requires: spec.has_windows().
  [[nodiscard]] base::Duration wait_for(const bucket::LimitSpec& spec, Tokens missing,
                                        Instant now) const;

  // No window is logged while a change of limits is on its way: it could be of another kind by
  // the time it is applied.
  void begin_change(Instant now) {
    changing_ = true;
    changed_at_ms_ = clock_.known() ? clock_.ms_at(now) : INT64_MAX;
  }
  void end_change() {
    changing_ = false;
    needs_scan_ = true;
  }

  // Call when a limit with windows was changed. A table that has lost its window's number must get
  // one before that window ends, or the next would count as its first and refill nothing.
  void scan_now(Instant now) {
    needs_scan_ = true;
    next_scan_ = {};
    follow(WallClock(clock_), now);
  }

  [[nodiscard]] bool has_due() const { return !changing_ && !due_.empty(); }
  // Adds the windows that have begun to an entry, until it has `most` spends.
  void add_due(std::vector<AheadSpend>& spends, std::size_t most, Instant now);
  void applied(const std::string& limit) {
    if (behind_.erase(limit) == 0) {
      due_.erase(limit);
    } else {
      due_.insert(limit);
    }
    logging_.erase(limit);
  }
  // The entry is in no log.
  void failed() {
    needs_scan_ = true;
    logging_.clear();
    behind_.clear();
  }

 private:
  [[nodiscard]] std::int64_t number_at(const bucket::LimitSpec& spec, std::int64_t wall_ms) const;
  // The window that the log has of this limit; 0: none yet. Nothing: the limit has no buckets.
  [[nodiscard]] std::optional<std::int64_t> logged(const bucket::LimitSpec& spec) const;
  // The window of `wall_ms`, if the log is behind it.
  [[nodiscard]] std::optional<std::int64_t> unlogged(const bucket::LimitSpec& spec,
                                                     std::int64_t wall_ms) const;
  void scan(std::int64_t wall_ms);

  const TokenStore& store_;
  Bug bug_;
  base::TimePoint term_began_;
  WallClock clock_;
  std::set<std::string, std::less<>> due_;      // limits whose present window is not logged
  std::set<std::string, std::less<>> logging_;  // their windows are on the way to the log
  std::set<std::string, std::less<>> behind_;   // limits in logging_ whose next window is due too
  std::int64_t changed_at_ms_ = INT64_MAX;      // when the latest change was proposed
  bool changing_ = false;
  bool needs_scan_ = true;
  bucket::WindowSpan scanned_;  // no window of the scanned limits begins inside it
  base::TimePoint next_scan_{};
};

}  // namespace brigade::node
