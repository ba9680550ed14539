// Paces a leader's read rounds. A round that a quorum confirms extends the owners' authority and
// lets the renewals of sessions be answered (protocol 3.4, 3.9).
//
// Rounds overlap if voters are in other regions, because authority would otherwise end between two
// of them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "base/time.h"

namespace brigade::node {

class ReadRounds {
 public:
  // Who wants a round.
  struct Wanted {
    bool owners = false;
    bool sessions = false;
  };

  struct Round {
    std::uint64_t ticket = 0;
    base::Instant started;
  };

  explicit ReadRounds(base::Instant now) : next_for_owners_(now.slow) {}

  // Those of `wanted` for whom a round may begin now.
  [[nodiscard]] Wanted due(const Wanted& wanted, base::Instant now) const {
    return {.owners = wanted.owners && now.slow >= next(next_for_owners_),
            .sessions = wanted.sessions && now.slow >= next(next_for_sessions_)};
  }
  void begin(const Wanted& wanted, std::uint64_t ticket, bool is_far, base::Instant now) {
    open_max_ = is_far ? kOpenMax : 1;
    if (wanted.owners) {
      // On the grid of the heartbeats, a round needs no message and no turn of its own. Between
      // regions, rounds overlap instead.
      next_for_owners_ =
          (is_far ? now.slow : base::grid_before(now.slow, kOwnersEvery)) + kOwnersEvery;
    }
    next_for_sessions_ = now.slow + kSessionsEvery;
    open_.push_back({.ticket = ticket, .started = now});
  }
  // A confirmed round makes the earlier ones needless.
  void confirmed(std::uint64_t ticket) {
    const auto found = std::ranges::find(open_, ticket, &Round::ticket);
    if (found != open_.end()) {
      confirmed_ = *found;
      open_.erase(open_.begin(), found + 1);
    }
  }
  void refused() { open_.clear(); }
  // The latest round that was confirmed since the last call.
  std::optional<Round> finish() { return std::exchange(confirmed_, std::nullopt); }
  [[nodiscard]] base::TimePoint next_deadline(const Wanted& wanted) const {
    return std::min(wanted.owners ? next(next_for_owners_) : base::kNever,
                    wanted.sessions ? next(next_for_sessions_) : base::kNever);
  }

 private:
  static constexpr base::Duration kOwnersEvery = base::milliseconds(100);
  // Renewals that come within this time share a round: hundreds of nodes need no more than a few.
  static constexpr base::Duration kSessionsEvery = base::milliseconds(20);
  static constexpr base::Duration kOverlapAfter = base::milliseconds(50);
  // A round that takes longer than these gives no authority.
  static constexpr std::size_t kOpenMax = 6;

  [[nodiscard]] base::TimePoint next(base::TimePoint if_none_is_open) const {
    return open_.empty()              ? if_none_is_open
           : open_.size() < open_max_ ? open_.back().started.slow + kOverlapAfter
                                      : base::kNever;
  }

  std::deque<Round> open_;
  std::size_t open_max_ = 1;
  std::optional<Round> confirmed_;
  base::TimePoint next_for_owners_;
  base::TimePoint next_for_sessions_{};
};

}  // namespace brigade::node
