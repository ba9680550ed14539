// Paces a leader's read rounds. A round that a quorum confirms extends the owners' authority and
// lets the renewals of sessions be answered (protocol 3.4, 3.9). One round runs at a time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/time.h"

namespace brigade::node {

class ReadRounds {
 public:
  // Who wants a round.
  struct Wanted {
    bool owners = false;
    bool sessions = false;
  };

  explicit ReadRounds(base::Instant now) : next_for_owners_(now.slow) {}

  // Those of `wanted` for whom a round may begin now.
  [[nodiscard]] Wanted due(const Wanted& wanted, base::Instant now) const {
    return {.owners = !round_ && wanted.owners && now.slow >= next_for_owners_,
            .sessions = !round_ && wanted.sessions && now.slow >= next_for_sessions_};
  }
  void begin(const Wanted& wanted, std::uint64_t ticket, base::Instant now) {
    if (wanted.owners) {
      next_for_owners_ = now.slow + kOwnersEvery;
    }
    next_for_sessions_ = now.slow + kSessionsEvery;
    round_ = Round{.ticket = ticket, .started = now};
  }
  void confirmed(std::uint64_t ticket) {
    if (round_ && round_->ticket == ticket) {
      round_->confirmed = true;
    }
  }
  void refused() { round_.reset(); }
  // Ends the round if it is confirmed, and returns when it started.
  std::optional<base::Instant> finish() {
    if (!round_ || !round_->confirmed) {
      return std::nullopt;
    }
    const base::Instant started = round_->started;
    round_.reset();
    return started;
  }
  [[nodiscard]] base::TimePoint next_deadline(const Wanted& wanted) const {
    return std::min(!round_ && wanted.owners ? next_for_owners_ : base::kNever,
                    !round_ && wanted.sessions ? next_for_sessions_ : base::kNever);
  }

 private:
  static constexpr base::Duration kOwnersEvery = base::milliseconds(100);
  // Renewals that come within this time share a round: hundreds of nodes need no more than a few.
  static constexpr base::Duration kSessionsEvery = base::milliseconds(20);

  struct Round {
    std::uint64_t ticket = 0;
    base::Instant started;
    bool confirmed = false;
  };

  std::optional<Round> round_;
  base::TimePoint next_for_owners_;
  base::TimePoint next_for_sessions_{};
};

}  // namespace brigade::node
