#include "bucket/bill.h"

#include <algorithm>
#include <iterator>

namespace brigade::bucket {
namespace {

using base::Tokens;

constexpr int kNearlyGone = 10;  // an amount of which one such part is left

void add_to_sum(Tokens& sum, Tokens more) {
  sum = std::clamp(sum + more, Tokens{}, Tokens::micro(Tokens::kMaxMicro));
}

template <class T, class Change>
void edit(base::Boxed<T>& boxed, const Change& change) {
  T next = *boxed;
  change(next);
  if (next != *boxed) {
    boxed.set(next);
  }
}

// Takes tokens for use that is billed already. Returns the part that nothing has taken.
Tokens take_billed(Counter& counter, const LimitSpec& policy, const CounterAge& age,
                   Tokens amount) {
  const Tokens used = counter.used;
  const Tokens untaken = amount > Tokens{} ? counter.take(policy, age, amount) : Tokens{};
  counter.used = used;
  return untaken;
}

// Lets `late` take tokens in the ended window, which comes first for lasting credit and may leave a
// debt. This window takes again what it loses by that. Returns the part that nothing has taken.
template <class Late>
Tokens yield_to_ended(Counter& counter, const LimitSpec& policy, const CounterAge& age, Tokens open,
                      const Late& late) {
  if (policy.blocked() || policy.exempt) {
    late();
    return {};
  }
  const auto draw_credit = [&](Tokens amount) {
    edit(counter.purse, [&](Purse& purse) {
      purse.credit -= amount;
      purse.drawn.credit += amount;
    });
  };
  const Tokens room = std::max(Tokens{}, policy.overage - counter.purse->drawn.overage);
  const Tokens lent = std::min(counter.purse->drawn.credit, open + room);
  const Tokens within = std::max(counter.spent, policy.burst);
  const Tokens own = counter.spent - (counter.resets == 0 ? counter.purse->ended.debt : Tokens{});
  draw_credit(-lent);
  late();
  const Tokens back = std::min(lent, counter.purse->credit);
  draw_credit(back);
  const Tokens pushed = std::max(Tokens{}, std::min(own, counter.spent - within));
  counter.spent -= pushed;
  return take_billed(counter, policy, age, lent - back + pushed);
}

// What the ended window gives back replaces the dearest tokens of this one, up to `most` of them.
// Returns the part that nothing has taken.
Tokens take_again(Counter& counter, const LimitSpec& policy, const CounterAge& age, Tokens most) {
  Purse purse = *counter.purse;
  const Tokens unpaid = std::min(most, purse.calls.unpaid);
  const Tokens debt = std::min(most - unpaid, counter.debt);
  const Tokens amount =
      unpaid + debt + purse.give_back(Drawn(purse.drawn), most - unpaid - debt, 0);
  if (amount == Tokens{}) {
    return {};
  }
  purse.calls.unpaid -= unpaid;
  counter.purse.set(purse);
  counter.spent -= debt;
  counter.debt -= debt;
  return take_billed(counter, policy, age, amount);
}

}  // namespace

// A reservation that has expired or is lost stays open, and its estimate is final.
Tokens Bill::open() const {
  return std::min(counter_.purse->calls.open, unsettled_.present);
}

// ---- terms and notices ----

void Bill::note_terms(bool is_final) {
  const BilledTerms before = counter_.terms();
  const Tokens noticed_quota = counter_.noticed_quota();
  counter_.note_terms(policy_);
  if (policy_.blocked() || (!counter_.past && counter_.terms() == before)) {
    return;
  }
  edit(counter_.past, [&](CounterPast& past) {
    past.refused_quota = {};
    if (is_final) {
      past.former.reset();
    } else if (!past.former && counter_.terms() != before && counter_.used > Tokens{}) {
      past.former = before;
    }
  });
  const std::uint16_t reached =
      threshold_reached(policy_.notify_at, counter_.used - open(), counter_.quota);
  if (counter_.quota > noticed_quota && noticed_quota > Tokens{} && reached < counter_.noticed &&
      counter_.rearmed < UINT8_MAX) {
    counter_.noticed = reached;
    ++counter_.rearmed;
  }
}

void Bill::notice() {
  if (policy_.notify_at.empty()) {
    return;
  }
  counter_.notice_use(policy_, open());
  const Purse& purse = *counter_.purse;
  if (purse.room({}) == Tokens{} &&
      open() <= purse.drawn.overage + counter_.debt + purse.calls.unpaid &&
      std::min(purse.calls.previous_open, unsettled_.previous) <= purse.previous.overage) {
    notice_credit();
  }
}

bool Bill::notice_credit() {
  const Drawn& drawn = counter_.purse->drawn;
  if (!notifies_of_credit(policy_) || counter_.purse->credit_noticed ||
      drawn.total() + counter_.purse->previous.credit == drawn.overage) {
    return false;
  }
  edit(counter_.purse, [](Purse& purse) {
    purse.credit_noticed = true;
    ++purse.credit_notices;
  });
  return true;
}

bool Bill::notice_refusal(Tokens cost) {
  if (policy_.notify_at.empty() || counter_.is_blank() || policy_.blocked()) {
    return false;
  }
  const Tokens left = counter_.left(policy_, age_) + open();
  if (const Tokens needed = policy_.needed(cost); needed == Tokens{} || left >= needed) {
    return false;
  }
  const Tokens credit = counter_.purse->room({}) + open();
  const Tokens of_credit = counter_.purse->drawn.total() - counter_.purse->drawn.overage;
  const bool ends_credit = credit <= (credit + of_credit).scaled(1, kNearlyGone) && notice_credit();
  const auto beyond = std::ranges::upper_bound(policy_.notify_at, kWholeQuota);
  if (beyond == policy_.notify_at.begin() || *std::prev(beyond) <= counter_.noticed ||
      left > policy_.burst.scaled(1, kNearlyGone)) {
    return ends_credit;
  }
  if (rules_ == Rules::kReleased || counter_.used == Tokens{}) {
    counter_.note_terms(policy_);
  }
  edit(counter_.past, [&](CounterPast& past) {
    const bool differs = rules_ != Rules::kReleased && policy_.burst != counter_.quota;
    past.refused_quota = differs ? policy_.burst : Tokens{};
  });
  counter_.noticed = *std::prev(beyond);
  return true;
}

// ---- counting ----

Tokens Bill::count(Tokens cost, Counting counting) {
  if (rules_ != Rules::kReleased) {
    note_terms(true);
  }
  const Tokens untaken = counter_.count(policy_, age_, cost, counting);
  if (counting != Counting::kCharge || policy_.takes_excess()) {
    note_unpaid(untaken);
  }
  notice();
  return untaken;
}

CounterMark Bill::reserve(Tokens cost, Counting counting) {
  const base::Boxed<Purse> before = counter_.purse;
  note_terms(false);
  counter_.count(policy_, age_, cost, counting);
  CounterMark made = counter_.mark_since(*before, counting);
  made.open = true;
  made.new_terms = counter_.past->former.has_value();
  add_error(cost, false);
  unsettled_.present += cost;
  notice();
  return made;
}

void Bill::add_error(Tokens amount, bool ended) {
  edit(counter_.purse, [&](Purse& purse) {
    add_to_sum(ended ? purse.calls.previous_open : purse.calls.open, amount);
  });
}

void Bill::note_unpaid(Tokens amount) {
  if (amount > Tokens{}) {
    edit(counter_.purse,
         [&](Purse& purse) { purse.calls.unpaid = std::min(purse.calls.unpaid + amount, open()); });
  }
}

template <class Step>
void Bill::in_ended_window(const Step& step) {
  if (counter_.quota == Tokens{}) {
    note_terms(true);
  }
  Counter last = counter_.ended();
  LimitSpec terms = policy_;
  terms.notify_at.clear();
  if (last.quota > Tokens{}) {
    terms.set_quota(last.quota);
  }
  const CounterAge age{.period = last.period, .epoch = last.epoch};
  Bill bill(last, terms, age, {.present = unsettled_.previous}, rules_);
  const Tokens spent = last.spent;
  const Tokens debt = last.debt;
  step(bill);
  // The bill may name a larger quota than the one under which the debt arose. That is no raise.
  if (last.spent >= spent && rules_ != Rules::kReleased && rules_ != Rules::kDebtsLapse) {
    last.debt = std::max(last.debt, debt);
  }
  unsettled_.previous = bill.unsettled_.present;
  const Tokens before = counter_.purse->credit - counter_.spent;
  counter_.set_ended(last);
  if (const Tokens freed = counter_.purse->credit - counter_.spent - before;
      freed > Tokens{} && !policy_.blocked() && !policy_.exempt) {
    note_unpaid(take_again(counter_, policy_, age_, freed));
  }
}

Tokens Bill::add_excess(Tokens excess, bool only_use) {
  const bool is_free = only_use || policy_.exempt;
  if (policy_.takes_excess() && !is_free) {
    const Tokens untaken = counter_.take(policy_, age_, excess);
    note_unpaid(untaken);
    return untaken;
  }
  add_to_sum(counter_.used, excess);
  edit(counter_.purse,
       [&](Purse& purse) { add_to_sum(purse.calls.uncharged, is_free ? Tokens{} : excess); });
  return excess;
}

void Bill::add_served(Tokens estimate, Tokens actual, bool only_use) {
  const Tokens cost = std::min(estimate, actual);
  count(cost, only_use ? Counting::kOnlyUse : Counting::kTake);
  add_excess(actual - cost, only_use);
}

void Bill::count_served(Tokens estimate, Tokens actual, bool ended, Counting counting) {
  const auto add = [&](Bill& bill) {
    bill.add_served(estimate, actual, counting == Counting::kOnlyUse);
  };
  if (ended) {
    note_unpaid(yield_to_ended(counter_, policy_, age_, open(), [&] { in_ended_window(add); }));
  } else {
    add(*this);
  }
  notice();
}

// ---- settling ----

// While the quota is full, what it gets back replaces what other calls drew. If it has room
// although something is drawn, it was raised or reset, and the call returns only its own draws.
Tokens Bill::refund(const CounterMark& made, Tokens amount) {
  const bool to_quota = counter_.refunds(made);
  const bool is_full = to_quota && counter_.spent >= counter_.quota;
  Tokens rest = amount;
  const auto lower = [&](Tokens& sum) {
    const Tokens part = std::min(sum, rest);
    sum -= part;
    rest -= part;
    return part;
  };
  edit(counter_.purse, [&](Purse& purse) {
    if (!is_full || rules_ == Rules::kOwnDraws) {
      const Drawn& sums = purse.drawn;
      rest -=
          purse.give_back({.window_credit = std::min(made.drawn.window_credit, sums.window_credit),
                           .credit = std::min(made.drawn.credit, sums.credit),
                           .overage = std::min(made.drawn.overage, sums.overage)},
                          rest, 0);
      return;
    }
    if (purse.room({}) == Tokens{}) {
      lower(purse.calls.unpaid);
      counter_.spent -= lower(counter_.debt);
    }
    rest -= purse.give_back_any(made.drawn, rest);
  });
  if (to_quota) {
    add_to_sum(counter_.debt, -lower(counter_.spent));
  }
  return amount - rest;
}

void Bill::close(const CounterMark& made, Tokens cost, bool is_billed) {
  edit(counter_.purse, [&](Purse& purse) {
    OpenUse& calls = purse.calls;
    add_to_sum(calls.open, -cost);
    calls.unpaid = std::min(calls.unpaid, calls.open);
    calls.revoked.window_credit = std::min(calls.revoked.window_credit, calls.open);
    calls.revoked.credit = std::min(calls.revoked.credit, calls.open + calls.previous_open);
  });
  unsettled_.present = std::max(Tokens{}, unsettled_.present - cost);
  const bool confirms = is_billed && made.new_terms;
  if (counter_.past->former && (confirms || open() == Tokens{})) {
    const BilledTerms terms = confirms ? counter_.terms() : *counter_.past->former;
    counter_.quota = terms.quota;
    counter_.plan = terms.plan;
    edit(counter_.past, [](CounterPast& past) { past.former.reset(); });
  }
}

// Requires: the call is of the counter's window.
Bill::Correction Bill::correct(const CounterMark& made, Tokens cost, Tokens actual) {
  Correction done{.overdraft = std::max(Tokens{}, actual - cost)};
  if (actual < cost && !made.only_use) {
    done.refunded = refund(made, cost - actual);
  }
  if (made.epoch != counter_.epoch) {
    return done;  // its bill is void
  }
  add_to_sum(counter_.used, std::min(Tokens{}, actual - cost));
  const BilledTerms terms = counter_.terms();
  if (made.open) {
    close(made, cost, actual > Tokens{});
  }
  if (actual > cost) {
    if (cost == Tokens{}) {
      note_terms(true);  // its admission counted nothing
    }
    done.overdraft = add_excess(actual - cost, made.only_use);
  }
  // Under former terms, the thresholds that a larger quota has armed would seem reached.
  if (actual > Tokens{} && (counter_.terms() == terms || cost == Tokens{})) {
    notice();
  }
  if (counter_.used + counter_.spent == Tokens{} && counter_.resets == 0) {
    counter_.group = 0;
  }
  return done;
}

Bill::Correction Bill::settle(const CounterMark& made, Tokens cost, Tokens actual) {
  Correction done{.overdraft = std::max(Tokens{}, actual - cost)};
  if (made.period == counter_.period) {
    done = correct(made, cost, actual);
  } else if (made.period + 1 == counter_.period && made.epoch == counter_.epoch) {
    CounterMark before_resets = made;
    before_resets.resets = 0;  // nothing is admitted in that window any more
    const Tokens drawn = counter_.purse->previous.total();
    const auto late = [&] {
      in_ended_window([&](Bill& bill) { done = bill.correct(before_resets, cost, actual); });
    };
    actual > cost ? note_unpaid(yield_to_ended(counter_, policy_, age_, open(), late)) : late();
    // The quota of that window is of no use to the key.
    done.refunded = std::clamp(drawn - counter_.purse->previous.total(), Tokens{}, done.refunded);
    notice();
  }
  return done;
}

}  // namespace brigade::bucket
