#include "sim/model/purse.h"

#include <algorithm>
#include <cstddef>
#include <ranges>
#include <utility>

namespace brigade::sim::model {

Range total(const Pots& pots) {
  Range sum;
  for (const Range& pot : pots) {
    sum.add(pot.least, pot.most);
  }
  return sum;
}

Pots split(Range amount, const Pots& pots) {
  Pots parts;
  for (std::size_t i = 0; i < pots.size(); ++i) {
    parts[i] = {std::min(amount.least, pots[i].least), std::min(amount.most, pots[i].most)};
    amount.add(-pots[i].most, -pots[i].least);
  }
  return parts;
}

// The dearest tokens go back first, whichever call drew them.
double Draws::may_give_back(double amount) {
  double rest = amount;
  for (Range& sum : std::views::reverse(sums)) {
    const double part = std::min(rest, sum.least);
    sum.least -= part;
    rest -= follow_use ? part : 0;
  }
  return amount - rest;
}

void Draws::gave_back(double amount) {
  for (Range& sum : std::views::reverse(sums)) {
    const double part = follow_use ? std::clamp(amount, 0.0, sum.most) : 0;
    sum.most -= part;
    amount -= part;
  }
}

void Draws::widen(const Draws& other) {
  for (std::size_t i = 0; i < sums.size(); ++i) {
    sums[i].widen(other.sums[i]);
  }
  follow_use = follow_use && other.follow_use;
}

Range Purse::drawn_of(std::size_t credit) const {
  return total({present_.sums[credit], credit == 1 ? previous_.sums[1] : Range()});
}

Pots Purse::pots(double cap) const {
  Pots all{credits_[0], credits_[1], Range::of(cap)};
  for (std::size_t i = 0; i < all.size(); ++i) {
    all[i].add(-drawn_of(i).most, -drawn_of(i).least);
  }
  for (std::size_t i = 0; i < caps_.size(); ++i) {
    all[i].most = std::min(all[i].most, caps_[i]);
  }
  return all;
}

void Purse::widen(const Purse& other) {
  credits_[0].widen(other.credits_[0]);
  credits_[1].widen(other.credits_[1]);
  caps_ = {std::max(caps_[0], other.caps_[0]), std::max(caps_[1], other.caps_[1])};
  present_.widen(other.present_);
  previous_.widen(other.previous_);
  had_credit_ = had_credit_ || other.had_credit_;
}

void Purse::begin_window() {
  credits_[0] = {};
  caps_[0] = 0;
  credits_[1].add(-previous_.sums[1].most, -previous_.sums[1].least);
  previous_ = std::exchange(present_, {});
}

void Purse::lose_calendar() {
  credits_[0].least = present_.sums[2].least = 0;
}

// What was drawn is not removed.
void Purse::top_up(const TopUp& top_up, double in_flight) {
  const double amount = top_up.amount;
  const std::size_t i = top_up.this_window ? 0 : 1;
  caps_[i] = std::max(caps_[i] + amount, std::min(caps_[i], in_flight));
  Range& credit = credits_[i];
  const double kept = std::min(credit.most, drawn_of(i).most + in_flight);
  credit = {std::max(0.0, credit.least + amount), std::max(kept, credit.most + amount)};
  had_credit_ = true;
}

void Purse::draw(const Pots& drawn, bool same_window) {
  for (std::size_t i = 0; i < drawn.size(); ++i) {
    present_.sums[i].add(same_window ? drawn[i].least : 0, drawn[i].most);
    previous_.sums[i].add(0, same_window ? 0 : drawn[i].most);
  }
}

void Purse::settle_down(double held) {
  for (std::size_t i = 0; i < credits_.size(); ++i) {
    credits_[i].least = std::max(credits_[i].least, drawn_of(i).least - held);
    present_.sums[i].most = std::min(present_.sums[i].most, credits_[i].most);
  }
  previous_.sums[1].most = std::min(previous_.sums[1].most, credits_[1].most);
}

void Purse::doubt(double refunds, double draws) {
  for (Draws* const window : {&present_, &previous_}) {
    for (Range& sum : window->sums) {
      sum.add(-draws, refunds);
    }
  }
  if (draws == kEndless && had_credit_) {
    credits_.fill({0, kEndless});
    caps_.fill(kEndless);
  }
}

}  // namespace brigade::sim::model
