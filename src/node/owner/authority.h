// The time during which a shard's leader may decide by itself (protocol 3.9).
//
// Authority is dated from the start of a read round that a quorum confirmed. It is shorter than the
// shortest election, so no other leader of the shard can exist while it holds.
#pragma once

#include <algorithm>

#include "base/time.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {

class Authority {
 public:
  // Below the minimum election timeout of 600 ms, in which voters stay with a leader they heard.
  static constexpr base::Duration kLasts = base::milliseconds(300);

  explicit Authority(Bug bug) : bug_(bug) {}

  // Extends the authority: a round that began at `started` was confirmed at `now`.
  void confirmed(base::Instant started, base::Instant now) {
    const base::Instant dated = bug_ == Bug::kHomeFromReceipt ? now : started;
    if (!handed_over_ && started.fast >= resumed_at_) {
      until_ = std::max(until_, dated.fast + kLasts);
    }
  }
  void hand_over() { handed_over_ = true; }
  // The handover was cancelled: rounds that begin from now on count again.
  void resume(base::Instant now) {
    handed_over_ = false;
    resumed_at_ = now.fast;
  }
  [[nodiscard]] bool holds(base::Instant now) const {
    return !handed_over_ && now.fast < until_ && until_ != base::TimePoint{};
  }
  [[nodiscard]] base::TimePoint until() const { return until_; }

  // Read rounds cost heartbeats, so the leader runs them only while requests come.
  void want(base::Instant now) { wanted_until_ = now.slow + base::seconds(10); }
  [[nodiscard]] bool wanted(base::Instant now) const { return now.slow < wanted_until_; }

 private:
  Bug bug_;
  bool handed_over_ = false;
  base::TimePoint until_{};                              // fast clock
  base::TimePoint resumed_at_ = base::TimePoint::min();  // fast clock
  base::TimePoint wanted_until_{};                       // slow clock
};

}  // namespace brigade::node
