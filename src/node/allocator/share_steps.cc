// The next safe steps from a ledger towards its plan (protocol 7.3).
#include <algorithm>
#include <tuple>
#include <utility>

#include "node/allocator/share_division.h"
#include "node/allocator/share_measures.h"

namespace brigade::node {
namespace {

// At most this part of a limit is on its way between nodes.
constexpr std::int64_t kMoves = 300;  // of 1000
// With a stated factor, a share takes one step in this time.
constexpr base::Duration kStepEvery = base::milliseconds(250);
// It may always grow to this part of an equal share, since no factor lifts it from 0.
constexpr std::int64_t kFirstStep = 100;  // of 1000

struct Step {
  Account account;
  Target target;
  Share share;
  [[nodiscard]] Rate surplus(const Ledger& ledger) const {
    return std::max(share.rate - target.rate, rate_of(share.size - target.size, ledger));
  }
  [[nodiscard]] Rate more_rate() const { return std::max(Rate{}, target.rate - share.rate); }
  [[nodiscard]] Tokens more_size() const { return std::max(Tokens{}, target.size - share.size); }
  [[nodiscard]] Rate lacking(const Ledger& ledger) const {
    return std::max(more_rate(), rate_of(more_size(), ledger));
  }
};

void add_shrinks(const LedgerId& id, const Ledger& ledger, const SharePlan& plan,
                 std::vector<Step> rich, Rate lacking, std::vector<ShareChange>& steps) {
  std::sort(rich.begin(), rich.end(), [&](const Step& a, const Step& b) {
    const Rate more = a.surplus(ledger);
    const Rate less = b.surplus(ledger);
    return more != less ? more > less : a.account < b.account;
  });
  // A limit that is being lowered wants all of it back.
  const bool lowered = in_pool(ledger) < Rate{};
  const Rate dust = plan.is_bounded ? Rate{} : ledger.rate().scaled(kDust, 1000);
  const Rate enough = lowered || plan.silent || plan.lacks_exactly() ? Rate{} : dust;
  // Nobody mints or spends what moves, so that only a part of the limit does at a time.
  Rate most = ledger.rate().scaled(kMoves, 1000);
  for (const auto& [account, share] : ledger.shares()) {
    most -= share.shrinking ? share.rate - share.shrinking->rate : Rate{};
  }
  for (const Step& one : rich) {
    const bool needed = lacking > enough || one.target.exact || one.target.sheds;
    const bool at_once = lowered || plan.silent || one.target.exact;
    if (!needed || (!at_once && most <= dust)) {
      continue;
    }
    ShrinkShare shrink{.ledger = id,
                       .account = one.account,
                       .rate = std::min(one.share.rate, one.target.rate),
                       .size = std::min(one.share.size, one.target.size)};
    Rate part = one.surplus(ledger);
    // What bounded shares cannot take would lie in the pool, where nobody lends it.
    most = plan.is_bounded && !one.target.sheds ? std::min(most, lacking) : most;
    if (!at_once && part > most) {
      part = most;
      shrink.rate = std::max(shrink.rate, one.share.rate - part);
      shrink.size = std::max(shrink.size, one.share.size - size_of(part, ledger));
    }
    lacking -= part;
    most -= part;
    steps.emplace_back(std::move(shrink));
  }
}

// The pool, as far as it was not handed out in this plan.
struct Capacity {
  Rate rate;
  Tokens size;
  Tokens level;
};

// Tokens go along in proportion to the room.
void add_grow(const LedgerId& id, Account account, Rate rate, Tokens size, Capacity& left,
              std::vector<ShareChange>& steps) {
  GrowShare grow{.ledger = id,
                 .account = account,
                 .more_rate = std::clamp(rate, Rate{}, std::max(Rate{}, left.rate)),
                 .more_size = std::clamp(size, Tokens{}, std::max(Tokens{}, left.size))};
  if (grow.more_rate == Rate{} && grow.more_size == Tokens{}) {
    return;
  }
  if (grow.more_size > Tokens{}) {
    grow.tokens =
        std::min(grow.more_size, left.level.scaled(grow.more_size.micro(), left.size.micro()));
  }
  left.rate -= grow.more_rate;
  left.size -= grow.more_size;
  left.level -= grow.tokens;
  steps.emplace_back(std::move(grow));
}

// Who lacks most of what it should have comes first, and gets it whole: a little for everybody
// would cost a message and an answer each.
void add_grows(const LedgerId& id, const Ledger& ledger, std::vector<Step> poor, bool is_bounded,
               Capacity& left, std::vector<ShareChange>& steps) {
  const auto rank = [](const Step& one) {
    const base::Wide has = one.share.rate.nano_per_second();
    const std::int64_t target = std::max<std::int64_t>(1, one.target.rate.nano_per_second());
    return std::tuple(!one.target.exact, has * 1000 / target, one.account);
  };
  std::sort(poor.begin(), poor.end(),
            [&](const Step& a, const Step& b) { return rank(a) < rank(b); });
  const Rate little = is_bounded ? Rate{} : ledger.rate().scaled(10, 1000);
  for (std::size_t i = 0; i < poor.size(); ++i) {
    const Step& one = poor[i];
    Rate rate = std::min(one.more_rate(), left.rate);
    Tokens size = std::min(one.more_size(), left.size);
    const Rate gets = std::max(rate, rate_of(size, ledger));
    if (!one.target.exact && gets < little && gets < one.lacking(ledger).scaled(1, 2)) {
      continue;
    }
    if (i + 1 == poor.size() && !one.target.exact && left.rate - rate < little &&
        rate_of(left.size - size, ledger) < little) {
      // What would be left is worth no step of its own.
      rate = left.rate;
      size = left.size;
    }
    add_grow(id, one.account, rate, size, left, steps);
  }
}

// A share that shrank while its tokens were on leases gave up its rate but kept room (L11). Nobody
// would ever fill that room, so it follows the rate.
void match_rooms(const LedgerId& id, const Ledger& ledger, const std::vector<Step>& others,
                 Capacity& left, std::vector<ShareChange>& steps) {
  for (const Step& one : others) {
    const Tokens due = size_of(one.share.rate, ledger);
    if (one.share.size > due.scaled(1100, 1000) + ledger.burst().scaled(1, 100'000)) {
      steps.emplace_back(
          ShrinkShare{.ledger = id, .account = one.account, .rate = one.share.rate, .size = due});
    } else if (left.rate == Rate{} && one.share.size < due) {
      add_grow(id, one.account, Rate{}, due - one.share.size, left, steps);
    }
  }
}

}  // namespace

void bound_steps(SharePlan& plan, const PlanInput& in) {
  const bucket::LimitSpec& spec = in.spec;
  plan.is_bounded = (spec.states_growth() || spec.states_shrink()) && !in.settles &&
                    !plan.targets.empty() && !plan.lacks_exactly() && in_pool(in.ledger) >= Rate{};
  if (!plan.is_bounded) {
    return;
  }
  const Rate first = in.ledger.rate().scaled(kFirstStep, 1000 * std::ssize(plan.targets));
  for (auto& [account, target] : plan.targets) {
    const Reported& reported = in.reports.at(account);
    const Rate held = held_share(in.ledger, account).rate;
    const bool pauses = in.now < reported.stepped + kStepEvery;
    const Rate most = !spec.states_growth() ? in.ledger.rate()
                      : pauses ? held
                               : std::max(first, held.scaled(spec.sizing.growth, 1000));
    const Rate least = !spec.states_shrink() || (reported.ceiling && target.sheds) ? Rate{}
                       : pauses ? held
                                : held.scaled(spec.sizing.shrink, 1000);
    if (account == plan.rest) {
      plan.rest_max = std::min(plan.rest_max.value_or(most), most);
    }
    if (!target.exact && (target.rate > most || target.rate < least)) {
      const bool grows = target.rate > most;
      target.rate = grows ? most : least;
      target.size = size_of(target.rate, in.ledger);
      target.wanted = {.rule = grows ? bucket::SizingRule::kGrowth : bucket::SizingRule::kShrink,
                       .rate = target.rate};
      target.spares = target.spares && !pauses;
    }
  }
}

std::vector<ShareChange> plan_steps(const LedgerId& id, const Ledger& ledger, ShardTime now,
                                    const SharePlan& plan, const std::vector<Account>& busy) {
  std::vector<ShareChange> steps;
  std::vector<Step> rich;
  std::vector<Step> poor;
  std::vector<Step> settled;
  // What is on its way back already is not asked for again.
  Rate lacking = -in_pool(ledger);
  for (const auto& [account, share] : ledger.shares()) {
    if (share.shrinking) {
      lacking -= share.rate - share.shrinking->rate;
    }
  }
  for (const auto& [account, target] : plan.targets) {
    const bool moves = !std::ranges::contains(busy, account);
    const Step one{.account = account, .target = target, .share = held_share(ledger, account)};
    if (target.lacks) {
      lacking += one.lacking(ledger);
    }
    if (moves && target.spares) {
      rich.push_back(one);
    } else if (moves && target.lacks) {
      poor.push_back(one);
    }
    if (moves && !target.exact) {
      settled.push_back(one);
    }
  }
  add_shrinks(id, ledger, plan, rich, lacking, steps);
  Capacity left{
      .rate = ledger.pool().rate, .size = ledger.pool().size, .level = ledger.level_at(now)};
  add_grows(id, ledger, poor, plan.is_bounded, left, steps);
  if (steps.empty() && busy.empty() && in_pool(ledger) >= Rate{}) {
    match_rooms(id, ledger, settled, left, steps);
  }
  const bool free = !std::ranges::contains(busy, plan.rest);
  if (steps.empty() && plan.rest && free) {
    // Nobody needs it: it is lent from where everybody asks.
    const Share share = held_share(ledger, plan.rest);
    add_grow(id, plan.rest, plan.rest_max ? *plan.rest_max - share.rate : left.rate,
             plan.rest_max ? size_of(*plan.rest_max, ledger) - share.size : left.size, left, steps);
  }
  return steps;
}

}  // namespace brigade::node
