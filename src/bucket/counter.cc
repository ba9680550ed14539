#include "bucket/counter.h"

#include <algorithm>

namespace brigade::bucket {
namespace {

using base::Tokens;

Tokens countable(Tokens amount) {
  return std::clamp(amount, Tokens{}, Tokens::micro(Tokens::kMaxMicro));
}

// Below zero if the key has spent more than its present quota.
Tokens level_of(const Counter& counter, Tokens quota, const CounterAge& age) {
  const Tokens withheld =
      age.lost > counter.cleared ? parts_of(quota, age.lost - counter.cleared) : Tokens{};
  return quota - counter.spent - withheld;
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
            .period = age.period};
  }
  if (epoch != age.epoch) {
    next.used = next.previous = {};
  }
  next.epoch = age.epoch;
  return next;
}

Tokens Counter::left(const LimitSpec& policy, const CounterAge& age) const {
  const Tokens level = level_of(*this, quota_of(policy), age);
  return std::max(level, policy.charges ? -debt : Tokens{});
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
  const Tokens covered = std::clamp(level, Tokens{}, cost);
  const Tokens beyond = std::clamp(level - covered + policy.debt(), Tokens{}, cost - covered);
  spent = countable(spent + covered + beyond);
  // A raised quota has room for what was a debt.
  debt = std::min(std::min(debt, std::max(Tokens{}, -level)) + beyond, spent);
  return cost - covered - beyond;
}

Tokens Counter::charge(const LimitSpec& policy, const CounterAge& age, Tokens cost) {
  if (policy.charges) {
    return take(policy, age, cost);
  }
  used = countable(used + cost);
  return cost;
}

void Counter::settle(const CounterMark& made, Tokens more, Tokens refund) {
  if (made.epoch == epoch && made.period == period) {
    used = countable(used + more);
  } else if (made.epoch == epoch && made.period + 1 == period) {
    previous = countable(previous + more);
  }
  spent = countable(spent - refund);
  debt = countable(debt - refund);
  group = used + spent > Tokens{} || resets > 0 ? group : 0;
}

void Counter::reset(const CounterAge& age) {
  spent = debt = {};
  cleared = age.lost;
  resets = static_cast<std::uint8_t>(resets % UINT8_MAX + 1);
}

}  // namespace brigade::bucket
