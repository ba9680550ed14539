// How many slots of one limit or key a holder has, and the logged mark that covers them
// (protocol 9.3).
//
// Threads: single-threaded (owner: SlotPool).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "node/types/slots.h"

namespace brigade::node {

struct HolderSlots {
  std::uint32_t granted = 0;
  std::vector<KeyHash> unmarked;  // counted, and not granted until a mark covers them; oldest first
  std::uint32_t unknown = 0;      // an earlier leader may have granted so many
  TimePoint unknown_ends = base::kNever;

  std::uint32_t logged = 0;  // the mark as it was last applied
  std::uint32_t usable = 0;  // less while a lower mark, or one with an end, is proposed or logged
  std::uint32_t peak = 0;    // of count() since the last review
  bool end_logged = false;   // the applied mark says when its slots end
  bool trims = false;        // the next mark has no room to spare
  bool inherits = false;     // the next mark has room for another holder's slot

  [[nodiscard]] std::uint32_t count() const {
    return granted + unknown + static_cast<std::uint32_t>(unmarked.size());
  }
  // How many more slots the mark covers.
  [[nodiscard]] std::uint32_t covers() const {
    return usable - std::min(usable, granted + unknown);
  }
  [[nodiscard]] bool only_unknown() const { return unknown > 0 && unknown == count() && !inherits; }
  // The holder listed its slots after an end of their mark was proposed. None may be renewed until
  // a mark without an end is logged, or the next leader would not count it (S12).
  [[nodiscard]] bool has_ending_mark() const { return granted > 0 && usable == 0; }

  [[nodiscard]] static std::uint32_t mark_for(std::uint32_t need, std::uint32_t ceiling) {
    return std::max(need, std::min(ceiling, need + need / 4));
  }
  [[nodiscard]] bool is_far_above(std::uint32_t mark) const { return mark < logged - logged / 4; }
  // False if no review would change anything until the holder's slots change.
  [[nodiscard]] bool needs_review(std::uint32_t ceiling) const {
    if (only_unknown()) {
      return !end_logged;
    }
    return peak > count() || count() == 0 || is_far_above(mark_for(count(), ceiling));
  }

  // The mark to log now, if any. A review also lowers it, and begins a new peak.
  std::optional<std::uint32_t> next_mark(std::uint32_t ceiling, bool review) {
    const std::uint32_t need = std::max(review ? peak : 0, count() + (inherits ? 1 : 0));
    const std::uint32_t roomy = mark_for(need, ceiling);
    peak = review ? count() : peak;
    if (std::exchange(trims, false)) {
      return count();
    }
    if (review && only_unknown()) {
      return end_logged ? std::nullopt : std::optional(unknown);
    }
    const bool too_low = unmarked.size() + (inherits ? 1 : 0) > covers() || has_ending_mark();
    const bool too_high = review && is_far_above(roomy);
    return too_low || too_high ? std::optional(roomy) : std::nullopt;
  }
};

}  // namespace brigade::node
