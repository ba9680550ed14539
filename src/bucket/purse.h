// What a key of a calendar quota may take beyond its quota: credit and overage (protocol 6.20).
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/tokens.h"

namespace brigade::bucket {

// Tokens that were taken beyond the quota, in the order in which they are taken.
struct Drawn {
  base::Tokens window_credit = {};
  base::Tokens credit = {};
  base::Tokens overage = {};
  friend bool operator==(const Drawn&, const Drawn&) = default;

  [[nodiscard]] base::Tokens total() const { return window_credit + credit + overage; }
};

// What reservations leave open in a key's bill (protocol 6.27).
struct OpenUse {
  // Billed at its estimate in this window and in the one before, and not settled.
  base::Tokens open = {};
  base::Tokens previous_open = {};
  // Used above an estimate, and only billed: the limit has `overdraft: free`.
  base::Tokens uncharged = {};
  base::Tokens previous_uncharged = {};
  base::Tokens unpaid = {};  // used when nothing could take it; refunds go to this first
  Drawn revoked = {};        // credit that was removed while reservations held it
  friend bool operator==(const OpenUse&, const OpenUse&) = default;
};

// How the window before ended, so that its late calls are billed as if it had not.
struct EndedWindow {
  base::Tokens window_credit = {};  // that was left
  base::Tokens debt = {};
  base::Tokens unpaid = {};
  base::Tokens untaken = {};  // its use less what it spent and drew; below zero after a debt
  friend bool operator==(const EndedWindow&, const EndedWindow&) = default;
};

struct Purse {
  base::Tokens window_credit = {};  // is left, and ends with the window
  base::Tokens credit = {};         // is left, and lasts
  Drawn drawn = {};                 // in this window
  Drawn previous = {};              // in the one before
  // Given to other regions in those windows, and not settled: spent, but not billed
  // (protocol 6.24).
  base::Tokens advanced = {};
  base::Tokens previous_advanced = {};
  OpenUse calls = {};
  EndedWindow ended = {};
  std::uint16_t credit_notices = 0;  // in this window
  bool credit_noticed = false;       // since the last top-up
  friend bool operator==(const Purse&, const Purse&) = default;

  // Whether it differs in more than `calls` and `ended`.
  [[nodiscard]] bool differs_in_tokens(Purse other) const {
    other.calls = calls;
    other.ended = ended;
    return other != *this;
  }

  // What can be drawn, if the key's terms allow so much overage in a window.
  [[nodiscard]] base::Tokens room(base::Tokens overage) const;
  // What the key may use in this window beyond its quota, including what it has used of that.
  [[nodiscard]] base::Tokens extra(base::Tokens overage) const {
    return std::min(room(overage) + drawn.total(), base::Tokens::micro(base::Tokens::kMaxMicro));
  }
  // Requires: the amount is within room().
  void draw(base::Tokens amount);
  // Takes back up to `most` of what a request drew so many windows ago, the dearest tokens first.
  // Returns how much that was.
  base::Tokens give_back(const Drawn& made, base::Tokens most, unsigned windows_ago);
  // The same from all that this window has drawn, in the reverse order of drawing. A kind that is
  // dearer than one with room left dates from before a top-up, so it returns `made` first.
  base::Tokens give_back_any(const Drawn& made, base::Tokens most);
  // A negative amount takes credit away, down to none, and then what open reservations return.
  void top_up(base::Tokens amount, bool this_window);
};

}  // namespace brigade::bucket
