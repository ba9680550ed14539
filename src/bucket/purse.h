// What a key of a calendar quota may take beyond its quota: credit and overage (protocol 6.20).
#pragma once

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

struct Purse {
  base::Tokens window_credit = {};  // is left, and ends with the window
  base::Tokens credit = {};         // is left, and lasts
  Drawn drawn = {};                 // in this window
  Drawn previous = {};              // in the one before
  // Given to other regions in those windows, and not settled: spent, but not billed
  // (protocol 6.24).
  base::Tokens advanced = {};
  base::Tokens previous_advanced = {};
  friend bool operator==(const Purse&, const Purse&) = default;

  // What can be drawn, if the key's terms allow so much overage in a window.
  [[nodiscard]] base::Tokens room(base::Tokens overage) const;
  // Requires: the amount is within room().
  void draw(base::Tokens amount);
  // Takes back up to `most` of what a request drew so many windows ago, the dearest tokens first.
  // Returns how much that was.
  base::Tokens give_back(const Drawn& made, base::Tokens most, unsigned windows_ago);
  // A negative amount takes credit away, down to none.
  void top_up(base::Tokens amount, bool this_window);
};

}  // namespace brigade::bucket
