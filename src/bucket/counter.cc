#include "bucket/counter.h"

#include <algorithm>

#include "base/int128.h"

namespace brigade::bucket {
namespace {

using base::Tokens;

Tokens countable(Tokens amount) {
  return std::clamp(amount, Tokens{}, Tokens::micro(Tokens::kMaxMicro));
}

Tokens withheld_of(const Counter& counter, Tokens quota, const CounterAge& age) {
  return age.lost > counter.cleared ? parts_of(quota, age.lost - counter.cleared) : Tokens{};
}

// Below zero if the key has spent more than its present quota.
Tokens level_of(const Counter& counter, Tokens quota, const CounterAge& age) {
  return quota - counter.spent - withheld_of(counter, quota, age);
}

EndedWindow end_of(const Counter& last) {
  return {.window_credit = last.purse->window_credit,
          .debt = last.debt,
          .unpaid = last.purse->calls.unpaid,
          .untaken = last.used - countable(last.spent + last.purse->drawn.total())};
}

// The purse in a later window. `follows`: it is the next one.
Purse rolled(const Purse& last, bool follows) {
  Purse next{.credit = last.credit,
             .credit_noticed = last.credit_noticed &&
                               last.credit + (follows ? last.drawn.credit : Tokens{}) > Tokens{}};
  if (follows) {
    next.previous = last.drawn;
    next.previous_advanced = last.advanced;
    next.calls = {.previous_open = last.calls.open,
                  .previous_uncharged = last.calls.uncharged,
                  .revoked = {.credit = std::min(last.calls.revoked.credit, last.calls.open)}};
  }
  return next;
}

}  // namespace

Tokens parts_of(Tokens quota, std::int64_t parts) {
  // Two quotas are all that a key can take, with its debt.
  const std::int64_t most = std::int64_t{2} * CounterAge::kParts;
  return Tokens::micro(quota.floor() * std::min(parts, most) / CounterAge::kParts *
                       Tokens::whole(1).micro());
}

Counter Counter::at(const CounterAge& age) const {
  Counter next = *this;
  if (period != age.period) {
    const bool follows = period + 1 == age.period;
    next = {.previous = follows ? used : Tokens{},
            .spent = follows ? debt : Tokens{},
            .quota = quota,
            .plan = plan,
            .period = age.period,
            .calendar = calendar,
            .keeps_ended = keeps_ended};
    if (past && follows) {
      next.past.set({.previous_began = past->began});
    }
    if (purse || keeps_ended) {
      Purse later = rolled(*purse, follows);
      later.ended = follows && keeps_ended ? end_of(*this) : EndedWindow();
      next.purse.set(later);
    }
  }
  if (epoch != age.epoch) {
    next.used = next.previous = {};
    next.past = {};
    next.quota = {};
    next.plan = 0;
    // Overage stays counted, as `spent` does.
    next.purse.set({.window_credit = next.purse->window_credit,
                    .credit = next.purse->credit,
                    .drawn = {.overage = next.purse->drawn.overage},
                    .credit_notices = next.purse->credit_notices,
                    .credit_noticed = next.purse->credit_noticed});
  }
  next.epoch = age.epoch;
  return next;
}

// Its own window before stands for this one, whose reservations may hold revoked credit too.
Counter Counter::ended() const {
  const BilledTerms billed = previous_terms();
  const EndedWindow& end = purse->ended;
  Counter last{.used = previous,
               .spent = countable(previous - end.untaken - purse->previous.total()),
               .debt = end.debt,
               .quota = billed.quota,
               .plan = billed.plan,
               .period = period - 1,
               .epoch = epoch,
               .calendar = calendar};
  last.purse.set({.window_credit = end.window_credit,
                  .credit = purse->credit,
                  .drawn = purse->previous,
                  .calls = {.open = purse->calls.previous_open,
                            .previous_open = purse->calls.open,
                            .uncharged = purse->calls.previous_uncharged,
                            .unpaid = end.unpaid,
                            .revoked = {.credit = purse->calls.revoked.credit}}});
  return last;
}

void Counter::set_ended(const Counter& last) {
  Purse next = *purse;
  const Tokens more_debt = last.debt - next.ended.debt;
  spent = countable(spent + (resets == 0 ? more_debt : std::max(Tokens{}, more_debt)));
  debt = std::min(debt, spent);
  previous = last.used;
  next.credit = last.purse->credit;
  next.previous = last.purse->drawn;
  next.calls.previous_open = last.purse->calls.open;
  next.calls.previous_uncharged = last.purse->calls.uncharged;
  next.calls.revoked.credit = last.purse->calls.revoked.credit;
  next.ended = end_of(last);
  purse.set(next);
}

CounterMark Counter::mark_since(const Purse& before, Counting counting) const {
  CounterMark made = mark();
  made.only_use = counting == Counting::kOnlyUse;
  made.drawn = {.window_credit = before.window_credit - purse->window_credit,
                .credit = before.credit - purse->credit,
                .overage = purse->drawn.overage - before.drawn.overage};
  return made;
}

Tokens Counter::left(const LimitSpec& policy, const CounterAge& age) const {
  const Tokens whole = quota_of(policy);
  if ((purse || policy.overage > Tokens{}) && !policy.blocked()) {
    // What is withheld comes off the end, so that a crash makes no token cost money.
    const Tokens all = std::max(Tokens{}, whole - spent) + purse->room(policy.overage) -
                       withheld_of(*this, whole, age);
    if (all > Tokens{}) {
      return countable(all);
    }
  }
  return std::max(level_of(*this, whole, age), policy.may_owe() ? -debt : Tokens{});
}

bool Counter::fits(const LimitSpec& policy, const CounterAge& age, Tokens cost,
                   Tokens floor) const {
  const Tokens needed = policy.needed(cost);
  return !policy.blocked() && (needed == Tokens{} || left(policy, age) >= needed + floor);
}

Tokens Counter::take(const LimitSpec& policy, const CounterAge& age, Tokens cost) {
  used = countable(used + cost);
  if (policy.blocked()) {
    spent = countable(spent + cost);
    return {};
  }
  const Tokens level = level_of(*this, policy.burst, age);
  const Tokens covered = std::clamp(left(policy, age), Tokens{}, cost);
  const Tokens of_quota = std::clamp(policy.burst - spent, Tokens{}, covered);
  const Tokens beyond = std::clamp(level - of_quota + policy.debt(), Tokens{}, cost - covered);
  spent = countable(spent + of_quota + beyond);
  if (covered > of_quota) {
    Purse next = *purse;
    next.draw(covered - of_quota);
    purse.set(next);
  }
  // A raised quota has room for what was a debt.
  debt = std::min(std::min(debt, std::max(Tokens{}, -level)) + beyond, spent);
  return cost - covered - beyond;
}

Tokens Counter::charge(const LimitSpec& policy, const CounterAge& age, Tokens cost) {
  if (policy.takes_excess()) {
    return take(policy, age, cost);
  }
  used = countable(used + cost);
  return cost;
}

void Counter::note_terms(const LimitSpec& policy) {
  const BilledTerms present{.quota = policy.exempt ? Tokens{} : policy.burst, .plan = policy.plan};
  if ((policy.blocked() && !policy.exempt) || present == terms()) {
    return;
  }
  if (previous > Tokens{} && !past->terms) {
    CounterPast next = *past;
    next.terms = terms();
    past.set(next);
  }
  quota = present.quota;
  plan = present.plan;
}

Tokens Counter::count(const LimitSpec& policy, const CounterAge& age, Tokens cost,
                      Counting counting) {
  note_terms(policy);
  Tokens untaken;
  if (counting == Counting::kOnlyUse) {
    used = countable(used + cost);
  } else if (counting == Counting::kAdvance) {
    spent = countable(spent + cost);
    Purse next = *purse;
    next.advanced = countable(next.advanced + cost);
    purse.set(next);
  } else {
    untaken = counting == Counting::kCharge ? charge(policy, age, cost) : take(policy, age, cost);
  }
  return untaken;
}

std::uint16_t threshold_reached(std::span<const std::uint16_t> notify_at, Tokens used,
                                Tokens quota) {
  std::uint16_t highest = 0;
  for (const std::uint16_t percent : notify_at) {
    if (quota > Tokens{} && static_cast<base::Wide>(used.micro()) * kWholeQuota >=
                                static_cast<base::Wide>(quota.micro()) * percent) {
      highest = percent;
    }
  }
  return highest;
}

void Counter::notice_use(const LimitSpec& limit, Tokens unsettled) {
  noticed = std::max(noticed, threshold_reached(limit.notify_at, used - unsettled, quota));
}

void Counter::settle(const CounterMark& made, Tokens more, Tokens refund) {
  if (made.epoch == epoch && made.period == period) {
    used = countable(used + more);
  } else if (made.epoch == epoch && made.period + 1 == period) {
    previous = countable(previous + more);
  }
  if (made.drawn != Drawn()) {
    Purse next = *purse;
    refund -= next.give_back(made.drawn, refund, period - made.period);
    purse.set(next);
  }
  spent = countable(spent - refund);
  debt = countable(debt - refund);
  group = used + spent > Tokens{} || resets > 0 ? group : 0;
}

void Counter::bill_advance(const CounterMark& made, Tokens amount) {
  Purse next = *purse;
  if (made.epoch == epoch && made.period + 1 >= period) {
    Tokens& advanced = made.period == period ? next.advanced : next.previous_advanced;
    advanced = countable(advanced - amount);
  }
  purse.set(next);
  settle(made, amount, {});
}

void Counter::reset(const CounterAge& age) {
  spent = debt = {};
  cleared = static_cast<std::int16_t>(age.lost);
  resets = static_cast<std::uint8_t>(resets % UINT8_MAX + 1);
}

void Counter::top_up(Tokens amount, bool this_window) {
  Purse next = *purse;
  next.top_up(amount, this_window);
  purse.set(next);
}

}  // namespace brigade::bucket
