// How use, refunds and changes of terms show in a key's bill.
#include <algorithm>

#include "sim/model/balance.h"

namespace brigade::sim::model {

// A refusal changes no bill, so it names terms from before the key's last use.
Billing Balance::billing(bool in_flight) const {
  Billing now = billing_;
  if (in_flight || now.used.least == kEndless) {
    now.used = now.quotas;
  }
  const bool is_plain = purse_.present().follow_use && terms_.quota && terms_.has_bucket();
  now.covered = is_plain ? terms_.burst - owed_ : -kEndless;
  now.window_credit = is_plain ? purse_.window_credit().least : 0;
  now.overage = is_plain && takes_all_ ? terms_.overage : 0;
  return now;
}

void Balance::follow_bill() {
  if (const auto& limit = settings_.limit; limit && terms_.quota) {
    takes_all_ = takes_all_ && terms_.takes_excess && !limit->has("count_all") && parts_ == 0;
  }
}

// The charge of a blocked key is billed under the terms by which it last spent.
void Balance::note_quota() {
  billing_.quotas.widen(terms_.state == Terms::State::kBlocked ? Range{0, kEndless}
                                                               : Range::of(terms_.burst));
}

// A change does not matter to the totals if the key has stayed within both quotas.
void Balance::follow_totals(const Settings& before, const Terms& from, double in_flight) {
  const bool same_bill = before.limit && settings_.limit &&
                         before.limit->has("per") == settings_.limit->has("per") &&
                         same_calendar(calendar_of(before, key_), calendar_of(settings_, key_));
  previous_billing_.overage = 0;  // its late calls have the present terms
  if (!same_bill) {
    takes_all_ = takes_all_ && used_.most == 0;
    previous_billing_.window_credit = 0;
    billing_.used = previous_billing_.used = {0, kEndless};
    billing_.used = before.limit || spent_.most > 0 ? billing_.used : Range::none();
    previous_billing_.covered = -kEndless;
    purse_.previous().follow_use = false;
  }
  if (same_bill && from.state == terms_.state && from.burst == terms_.burst &&
      from.overage == terms_.overage && before.top_ups == settings_.top_ups) {
    return;
  }
  const double within = same_bill ? std::min(from.burst, terms_.burst) : 0;
  Draws& draws = purse_.present();
  draws.follow_use &= total(draws.sums).most == 0 && spent_.most + in_flight <= within;
}

void Balance::count(Range use, Era asked, Era last) {
  const bool same = asked.window == era_.window;
  const bool ended = last.window < era_.window;
  const bool is_previous = asked.window == last.window && last.window + 1 == era_.window;
  used_.add(same ? use.least : 0, ended ? 0 : use.most);
  previous_.add(is_previous ? use.least : 0, same ? 0 : use.most);
  if (use.most > 0) {
    billing_.used.widen(billing_.quotas);
    previous_billing_.used.widen(same ? Range::none() : previous_billing_.quotas);
  }
}

void Balance::may_refund(const Refund& refund) {
  const auto& [amount, first, last, own] = refund;
  const double to_pots = era_.window <= last.window ? purse_.present().may_give_back(amount) : 0;
  if (first.window < era_.window) {
    // Its debt and its lasting credit come back, and replace what this window has drawn.
    Pots& sums = purse_.present().sums;
    const double credit = std::min(amount, purse_.previous().sums[1].most);
    const double freed = std::min(amount, owed_ + credit);
    sums[1].most += std::min(freed, sums[2].most + debt_.most);
    sums[2].most += std::min(freed, debt_.most);
    purse_.present().may_give_back(freed);
    may_regain(std::min(freed, owed_ + debt_.most));
    purse_.previous().may_give_back(amount);
    purse_.may_regain(first.window + 1 < era_.window ? std::min(amount, own[1].most) : 0);
  }
  if (era_ <= last) {
    may_regain(std::min(amount, amount - to_pots + debt_.most));
    may_return(amount);
  }
  used_.add(era_.window <= last.window ? -amount : 0, 0);
  previous_.add(first.window < era_.window ? -amount : 0, 0);
}

void Balance::refunded(const Refund& refund, double unused, bool billed) {
  const auto& [whole, first, last, own] = refund;
  const bool is_present = first.window == era_.window;
  const bool is_previous = first.window == last.window && last.window + 1 == era_.window;
  Draws& draws = is_present ? purse_.present() : purse_.previous();
  const double amount = std::max(0.0, whole - total(draws.sums).most);
  if (is_present || is_previous) {
    draws.gave_back(whole - (is_present ? debt_.most : owed_));
    owed_ -= is_previous && previous_billing_.overage > 0 ? std::min(owed_, whole) : 0;
  }
  if (first == era_ && !bucket_.priced && bucket_.kind != Terms::Kind::kSpread) {
    // Protocol 4.4: refill that overflows can displace a refund before it pays what the key owes.
    const double owed = bucket_.kind == Terms::Kind::kSlow && !bucket_.quota ? hidden_ : 0;
    spent_.add(0, std::min({amount, owed, crash_cost(bucket_)}) - amount);
    // It may have filled the bucket before a later request, and then some refill overflowed.
    spent_.most = bucket_.quota ? spent_.most : std::max(spent_.most, lacks_);
    debt_.add(0, billed ? -amount : 0);
  }
  if (is_present) {
    used_.add(0, billed ? -unused : terms_.has_bucket() ? -amount : 0);
  } else if (is_previous && billed) {
    previous_.add(0, -unused);
  }
}

void Balance::may_trade(double amount) {
  if (total(purse_.present().sums).most == 0) {
    return;
  }
  for (Range& sum : purse_.present().sums) {
    sum.add(-amount, 0);
  }
  may_regain(amount);
  may_lose(amount);
}

}  // namespace brigade::sim::model
