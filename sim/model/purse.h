// The credit that one key may have left, and the overage that it may have been served.
#pragma once

#include <array>
#include <cstddef>

#include "sim/model/range.h"
#include "sim/model/terms.h"

namespace brigade::sim::model {

// The window's credit, lasting credit and overage. Requests draw from them in this order.
using Pots = std::array<Range, 3>;

[[nodiscard]] Range total(const Pots& pots);
// What each pot may give of the amount.
[[nodiscard]] Pots split(Range amount, const Pots& pots);

// What a key has drawn in one window.
struct Draws {
  Pots sums = {};
  // Its terms have not changed since it went beyond its quota, so the sums follow from its use.
  bool follow_use = true;

  // A refund may have been made. Returns how much of it the pots must have had.
  double may_give_back(double amount);
  // The pots surely had their turn for so much.
  void gave_back(double amount);
  void widen(const Draws& other);
};

class Purse {
 public:
  // `cap`: the overage that the key's terms allow.
  [[nodiscard]] Pots pots(double cap) const;
  [[nodiscard]] const Draws& present() const { return present_; }
  [[nodiscard]] Draws& present() { return present_; }
  // With what was drawn of it.
  [[nodiscard]] Range window_credit() const { return credits_[0]; }
  [[nodiscard]] Draws& previous() { return previous_; }

  void widen(const Purse& other);
  void begin_window();
  // Windows may have begun or not.
  void lose_calendar();
  // `in_flight`: the cost of requests that may have drawn already. Refunds of reservations
  // return none of what is removed (Q4).
  void top_up(const TopUp& top_up, double in_flight);
  // `same_window`: the request was surely decided in this one.
  void draw(const Pots& drawn, bool same_window);
  // Lasting credit that was drawn before the previous window.
  void may_regain(double amount) { credits_[1].most += amount; }
  // Nothing is under way. `held`: what open reservations may give back of removed credit.
  void settle_down(double held);
  // Refunds of so much may be lost, and draws of so much forgotten.
  void doubt(double refunds, double draws);

 private:
  [[nodiscard]] Range drawn_of(std::size_t credit) const;

  std::array<Range, 2> credits_ = {};  // with what both windows have drawn of them
  std::array<double, 2> caps_ = {};    // the most that can be left of them, whatever is refunded
  Draws present_;
  Draws previous_;
  bool had_credit_ = false;
};

}  // namespace brigade::sim::model
