#include "sim/model/purse.h"

#include <algorithm>
#include <cstddef>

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

Pots Purse::pots(double cap) const {
  Pots all{credits_[0], credits_[1], Range{cap - overage_.most, cap - overage_.least}};
  for (Range& pot : all) {
    pot.add(0, 0);
  }
  return all;
}

void Purse::widen(const Purse& other) {
  credits_[0].widen(other.credits_[0]);
  credits_[1].widen(other.credits_[1]);
  overage_.widen(other.overage_);
  had_credit_ = had_credit_ || other.had_credit_;
}

void Purse::begin_window() {
  credits_[0] = overage_ = {};
}

void Purse::lose_calendar() {
  credits_[0].least = std::min(0.0, credits_[0].least);
  overage_.least = 0;
}

void Purse::top_up(double amount, bool this_window) {
  Range& credit = credits_[this_window ? 0 : 1];
  credit = {std::max(credit.least + amount, std::min(0.0, credit.least)),
            std::max(0.0, credit.most + amount)};
  had_credit_ = true;
}

void Purse::draw(const Pots& drawn, bool same_window) {
  for (std::size_t i = 0; i < credits_.size(); ++i) {
    credits_[i].least -= drawn[i].most;
    credits_[i].most =
        std::max(0.0, credits_[i].most - (same_window || i > 0 ? drawn[i].least : 0));
  }
  overage_.add(same_window ? drawn[2].least : 0, drawn[2].most);
}

void Purse::may_give_back(const Pots& drawn, double amount) {
  credits_[0].most += std::min(amount, drawn[0].most);
  credits_[1].most += std::min(amount, drawn[1].most);
  overage_.add(-std::min(amount, drawn[2].most), 0);
}

// The dearest tokens go back first.
void Purse::gave_back(const Pots& drawn, double amount, bool same_window) {
  const Pots back = split(Range::of(amount), {drawn[2], drawn[1], drawn[0]});
  credits_[1].least += back[1].least;
  if (same_window) {
    credits_[0].least += back[2].least;
    overage_.add(0, -back[0].least);
  }
}

void Purse::settle_down() {
  credits_[0].add(0, 0);
  credits_[1].add(0, 0);
}

void Purse::doubt(double refunds, double draws) {
  for (Range& credit : credits_) {
    credit.least -= refunds;
    credit.most += had_credit_ ? draws : 0;
  }
  overage_.add(-draws, refunds);
}

void Purse::may_keep(double amount) {
  for (Range& credit : credits_) {
    credit.most = std::max(credit.most, had_credit_ ? amount : 0);
  }
}

}  // namespace brigade::sim::model
