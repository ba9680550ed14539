#include "node/features/allowance/owner/allowance.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/owner/chunk_sizes.h"

namespace brigade::node {
namespace {

// An allowance covers this much of the rate. A spend that is minted again within that time is not
// worth a write.
constexpr base::Duration kCoversRate = base::seconds(10);

bucket::KeyBuckets::Base full_beside(const bucket::KeyBuckets::Base& logged) {
  return {.terms = logged.terms,
          .meter = logged.meter,
          .fresh = {.full_at = logged.meter.whole, .owed = 0},
          .most_spent = logged.terms.size.micro()};
}

}  // namespace

Tokens Allowance::amount_for(const BucketTerms& terms) {
  // A crash takes it from unused keys too, whose first request must find a token within a second.
  const Tokens beside_first = terms.size - Tokens::whole(1) + terms.rate.over(base::seconds(1));
  return std::min({std::max(terms.rate.over(kCoversRate), small_loss(terms.size)),
                   largest_loss(terms.size), std::max(Tokens{}, beside_first)});
}

Allowance::Allowance(AllowanceChange opening, const bucket::KeyBuckets::Base& logged, Bug bug)
    : opening_(std::move(opening)), bug_(bug), levels_(full_beside(logged)) {}

bool Allowance::in_use() const {
  return phase_ == Phase::kOpen || phase_ == Phase::kDraining ||
         (phase_ == Phase::kOpening && bug_ == Bug::kAllowanceUncommitted);
}

std::optional<Tokens> Allowance::level(const KeyHash& key, ShardTime now) const {
  if (!levels_.contains(key)) {
    return std::nullopt;
  }
  return levels_.level(key, base::TimePoint(now));
}

bool Allowance::covers(Tokens logged, Tokens after) const {
  const bool fits = logged - after <= amount() || bug_ == Bug::kAllowanceExceeded;
  // A successor's deduction stops at zero, so it would forgive a debt (A8).
  const bool in_debt = after < Tokens{} && bug_ != Bug::kDebtUnlogged;
  return after >= logged || (in_use() && fits && !in_debt);
}

bool Allowance::spend(const KeyHash& key, std::optional<Tokens> listed, Tokens logged, Tokens after,
                      ShardTime now) {
  if (!covers(logged, after)) {
    return false;
  }
  if (after < logged) {
    COVERED("a slow key spends from the allowance");
    ++uses_;
  }
  const base::TimePoint at(now);
  const Tokens cost = listed.value_or(levels_.terms().size) - after;
  // take() is the quicker of the two, but stops at zero.
  return levels_.take(key, cost, Tokens{}, at).verdict == bucket::KeyBuckets::Verdict::kTaken ||
         levels_.spend(key, cost, at);
}

bool Allowance::refund(const KeyHash& key, Tokens amount, ShardTime now) {
  levels_.put(key, amount, base::TimePoint(now));
  return levels_.contains(key);
}

bool Allowance::settle(const KeyHash& key, const bucket::KeyBuckets& log, ShardTime now) {
  const auto own = level(key, now);
  if (!own) {
    return false;
  }
  const Tokens beyond = *own - log.level(key, base::TimePoint(now));
  if (beyond >= Tokens{}) {
    if (bucket::Prepaid* const credit = log.prepaid(key)) {
      credit->set_left(beyond);
    }
    levels_.erase(key);
  }
  return true;
}

Tokens Allowance::take_unlogged(const KeyHash& key, const bucket::KeyBuckets& log, ShardTime now) {
  settle(key, log, now);
  const auto own = level(key, now);
  if (!own) {
    return Tokens{};
  }
  in_entry_.insert(key);
  return log.level(key, base::TimePoint(now)) - *own;
}

bool Allowance::pass(KeyHash& from, Budget& budget, const bucket::KeyBuckets& log, ShardTime now,
                     std::vector<KeyCredit>& out) {
  const base::TimePoint at(now);
  const BucketTerms& terms = levels_.terms();
  const Tokens soon_full = terms.size - terms.rate.over(kCoversRate);
  std::vector<KeyHash> settled;
  bool finished = true;
  levels_.walk(from, [&](const KeyHash& key) {
    if (budget.looks == 0 || budget.spends == 0) {
      from = key;
      finished = false;
      return false;
    }
    --budget.looks;
    const Tokens own = levels_.level(key, at);
    const Tokens unlogged = own == terms.size ? Tokens{} : log.level(key, at) - own;
    if (unlogged <= Tokens{}) {
      settled.push_back(key);
    } else if ((phase_ != Phase::kOpen || own < soon_full) && !in_entry_.contains(key)) {
      out.push_back({.key = key, .amount = unlogged});
      --budget.spends;
    }
    return true;
  });
  for (const KeyHash& key : settled) {
    settle(key, log, now);
  }
  return finished;
}

}  // namespace brigade::node
