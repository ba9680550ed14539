// The credit that one key may have left, and the overage that it may have been served.
#pragma once

#include <array>

#include "sim/model/range.h"

namespace brigade::sim::model {

// The window's credit, lasting credit and overage. Requests draw from them in this order.
using Pots = std::array<Range, 3>;

[[nodiscard]] Range total(const Pots& pots);
// What each pot may give of the amount.
[[nodiscard]] Pots split(Range amount, const Pots& pots);

class Purse {
 public:
  // `cap`: the overage that the key's terms allow.
  [[nodiscard]] Pots pots(double cap) const;
  [[nodiscard]] Range overage() const { return overage_; }

  void widen(const Purse& other);
  void begin_window();
  // Windows may have begun or not.
  void lose_calendar();
  void top_up(double amount, bool this_window);
  // `same_window`: the request was surely decided in this one.
  void draw(const Pots& drawn, bool same_window);
  // Up to so much of what was drawn may have been given back.
  void may_give_back(const Pots& drawn, double amount);
  void gave_back(const Pots& drawn, double amount, bool same_window);
  // Nothing is under way, so no refund can be counted after the draw that used it.
  void settle_down();
  // Refunds of so much may be lost, and draws of so much forgotten.
  void doubt(double refunds, double draws);
  // A removal of credit may have come before a refund of so much.
  void may_keep(double amount);

 private:
  // Below zero while a refund that was drawn again is not confirmed yet.
  std::array<Range, 2> credits_ = {};
  Range overage_;
  bool had_credit_ = false;
};

}  // namespace brigade::sim::model
