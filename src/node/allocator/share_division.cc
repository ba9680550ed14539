#include "node/allocator/share_division.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/water_fill.h"
#include "bucket/sizing.h"
#include "node/allocator/planned_loads.h"
#include "node/allocator/share_measures.h"

namespace brigade::node {
namespace {

// A limit that is asked for less than this part of its rate is silent: silence moves no share.
constexpr std::int64_t kSilent = 20;  // of 1000
// While more is asked for than there is, so much stays with the rest.
constexpr std::int64_t kKept = 5;  // of 1000
// A limit whose burst lasts this long at its rate is deep.
constexpr base::Duration kDeep = base::seconds(10);
// A load that jumped so lately is followed closely.
constexpr base::Duration kJustJumped = base::milliseconds(100);
// A change of load below this part of the rate is noise.
constexpr std::int64_t kNoise = 2;  // of 1000

bucket::RateBounds bounds_of(const PlanInput& in, const Reported& reported) {
  const auto as_rate = [&](Tokens size) {
    return rate_of(std::min(size, in.ledger.burst()), in.ledger);
  };
  const bucket::SizingSpec& sizing = in.spec.sizing;
  bucket::RateBounds bounds{.min = as_rate(sizing.min),
                            .max = sizing.max > Tokens{} ? as_rate(sizing.max) : in.ledger.rate()};
  if (const OverrideRule* rule = reported.rule) {
    bounds.max = rule->max ? as_rate(*rule->max) : bounds.max;
    bounds.min = std::max(bounds.min, as_rate(rule->min.value_or(Tokens{})));
  }
  bounds.min = std::min(bounds.min, bounds.max);
  return bounds;
}

// Whom an operator gave an exact size: the first first, as far as there is any.
std::map<Account, Target> fixed_targets(const PlanInput& in) {
  std::map<Account, Target> fixed;
  Tokens left = in.ledger.burst();
  Rate left_rate = in.ledger.rate();
  for (const auto& [account, reported] : in.reports) {
    const OverrideRule* rule = reported.rule;
    const Share share = held_share(in.ledger, account);
    // A node that comes back gets a share as others do, and that is frozen.
    const bool freezes = rule != nullptr && rule->freeze && share.epoch && !reported.begins;
    if (!freezes && (rule == nullptr || !rule->pin)) {
      continue;
    }
    Target target{.exact = true};
    target.size = std::clamp(freezes ? share.size : *rule->pin, Tokens{}, left);
    target.rate =
        std::clamp(freezes ? share.rate : rate_of(target.size, in.ledger), Rate{}, left_rate);
    left -= target.size;
    left_rate -= target.rate;
    fixed.emplace(account, target);
  }
  return fixed;
}

// What the others divide: not what accounts hold that report nothing, until they lapse.
Rate divisible(const PlanInput& in, const std::map<Account, Target>& fixed) {
  Rate rate = in.ledger.rate();
  for (const auto& [account, share] : in.ledger.shares()) {
    rate -= in.reports.contains(account) ? Rate{} : share.rate;
  }
  for (const auto& [account, target] : fixed) {
    rate -= target.rate;
  }
  return std::max(Rate{}, rate);
}

// The loads of all accounts beside what there is for them.
struct Load {
  Rate total;
  Rate sum;
  std::int64_t nodes = 1;
  Rate foothold;  // no share shrinks below this
  [[nodiscard]] bool silent() const { return sum < total.scaled(kSilent, 1000); }
  [[nodiscard]] bool overloaded() const { return sum >= total.scaled(1000 - kKept, 1000); }
};

// One large request looks like overload, though a deep limit has the tokens for it. A small share
// at each other node saves that node a lease for its next request. Operators' minimums come first.
Rate foothold_of(const PlanInput& in, const Load& load) {
  const bool minimums = in.spec.sizing.min > Tokens{} ||
                        std::any_of(in.reports.begin(), in.reports.end(), [](const auto& one) {
                          return one.second.rule != nullptr && one.second.rule->min;
                        });
  const bool deep = in.ledger.burst() >= in.ledger.rate().over(kDeep);
  const Rate part = load.total.scaled(kKept, 1000 * load.nodes);
  return deep && !minimums && size_of(part, in.ledger) >= Tokens::whole(1) ? part : Rate{};
}

Load load_of(const PlanInput& in, const std::map<Account, Target>& fixed) {
  Load load{.total = divisible(in, fixed),
            .nodes = static_cast<std::int64_t>(std::max(in.nodes, in.reports.size()))};
  for (const auto& [account, reported] : in.reports) {
    if (!fixed.contains(account)) {
      load.sum =
          capped_sum(load.sum, std::clamp(reported.predicted, Rate{}, load.total.scaled(4, 1)));
    }
  }
  load.foothold = foothold_of(in, load);
  return load;
}

// What one account is to have before all are fitted into the limit, in nano-tokens per second.
struct AccountDemand {
  std::int64_t min = 0;    // an operator's or the limit's least
  std::int64_t asked = 0;  // what it is asked for, or has while nobody asks
  std::int64_t want = 0;
  std::int64_t weight = 1;
};
AccountDemand wish_of(const PlanInput& in, const Load& load, Account account,
                      const Reported& reported, bool all_pressed) {
  const Share share = held_share(in.ledger, account);
  bucket::RateBounds bounds = bounds_of(in, reported);
  if (reported.pressed && !all_pressed) {
    // It does not grow while others could take the load, but for what keeps it alive.
    const Rate alive = load.total.scaled(1, 2 * load.nodes);
    bounds.max = std::max(bounds.min, std::min(bounds.max, std::max(share.rate, alive)));
  }
  bounds.min = std::max(bounds.min, std::min({load.foothold, share.rate, bounds.max}));
  const auto within = [&](Rate rate) {
    return std::clamp(rate, bounds.min, bounds.max).nano_per_second();
  };
  const Rate asked = std::clamp(reported.predicted, Rate{}, load.total);
  const std::int64_t least = bounds.min.nano_per_second();
  if (load.silent()) {
    // A node that never had a share gets an even one: it is there before its first request. So does
    // one that others left too little.
    const bool suffices = share.epoch && share.rate >= asked;
    const std::int64_t rate = within(suffices ? share.rate : load.total.scaled(1, load.nodes));
    return {.min = least, .asked = rate, .want = rate};
  }
  if (load.overloaded()) {
    constexpr std::int64_t kWhole = std::int64_t{1} << 20U;
    const bool proportional = !in.spec.is_max_min();
    const Rate weighed = std::clamp(reported.predicted, Rate{}, load.total.scaled(4, 1));
    const auto weight =
        static_cast<std::int64_t>(static_cast<base::Wide>(kWhole) * weighed.nano_per_second() /
                                  std::max<std::int64_t>(1, load.total.nano_per_second()));
    return {.min = least,
            .asked = least,
            .want = within(proportional && weight > 0 ? load.total : asked),
            .weight = proportional ? std::max<std::int64_t>(1, weight) : 1};
  }
  const Rate want =
      bucket::want(in.spec.sizing, bounds, {.predicted = asked, .wanted = share.rate});
  return {.min = least, .asked = within(asked), .want = std::max(within(asked), within(want))};
}

// Whether it is worth a step: shares that follow every tremor of the load cost log entries.
void judge(Target& target, const PlanInput& in, const Load& load, Account account) {
  const Share share = held_share(in.ledger, account);
  const Rate as_size = rate_of(share.size, in.ledger);
  const Rate least = std::min(share.rate, as_size);
  const Rate most = std::max(share.rate, as_size);
  const Reported& reported = in.reports.at(account);
  const Rate grain = load.total.scaled(kDust, 1000 * load.nodes);
  const Rate much = load.total.scaled(20, 1000 * load.nodes);
  if (const OverrideRule* rule = reported.rule) {
    const bool above = rule->max && share.size > *rule->max;
    target.exact = target.exact || above || (rule->min && share.size < *rule->min);
  }
  if (in_pool(in.ledger) < Rate{} && !target.exact) {
    // The limit is being lowered: all that is above the target comes back.
    target.spares = share.rate > target.rate || share.size > target.size;
  } else if (target.exact) {
    target.lacks = target.rate > share.rate || target.size > share.size;
    target.spares = target.rate < share.rate || target.size < share.size;
  } else if (load.silent()) {
    // A new node's share, or room that came too late for a rate because it was on leases.
    target.lacks = target.rate > least.scaled(1050, 1000) + grain;
    target.spares = most > target.rate.scaled(1050, 1000) + grain;
  } else if (load.overloaded()) {
    const bool lately = in.now < reported.jumped + kJustJumped;
    target.lacks = target.rate > least + load.total.scaled(50, 1000) ||
                   target.rate > least.scaled(lately ? 1200 : 1400, 1000) + much;
    target.spares = most > target.rate.scaled(lately ? 1100 : 1250, 1000) + grain;
  } else {
    const bucket::SizingSpec& sizing = in.spec.sizing;
    target.lacks = target.rate > least.scaled(1100, 1000) + grain &&
                   reported.predicted > least.scaled(sizing.threshold_high, 1000) + much;
    target.spares = most > target.rate.scaled(1250, 1000) + grain;
  }
}

bool has_jumped(Rate load, Rate demand, Rate noise) {
  return demand > load.scaled(2, 1) + noise || demand + noise < load.scaled(1, 2);
}

// Smooths a demand. True: the load has changed noticeably.
bool follow(Rate& load, Rate demand, Rate noise) {
  const Rate before = load;
  load = has_jumped(load, demand, noise) ? demand : load + (demand - load).scaled(3, 10);
  load = demand == Rate{} && load < noise ? Rate{} : load;
  const Rate little = before.scaled(50, 1000) + noise;
  return load > before + little || load + little < before;
}

}  // namespace

bool note(Reported& reported, const bucket::BucketState& own, Rate rate, base::TimePoint now) {
  const bool first = reported.at == base::TimePoint{};
  const Rate noise = rate.scaled(kNoise, 1000);
  const Rate much = rate.scaled(50, 1000);
  const bool far = own.demand > reported.load + much || own.demand + much < reported.load;
  reported.jumped = far && has_jumped(reported.load, own.demand, noise) ? now : reported.jumped;
  reported.own = own;
  reported.at = now;
  return follow(reported.load, own.demand, noise) || first;
}

bool note_details(Reported& reported, const DemandReport& report, Rate rate) {
  bool moved = std::exchange(reported.forecast, report.forecast) != report.forecast;
  reported.classes.resize(report.classes.size());
  for (std::size_t i = 0; i < report.classes.size(); ++i) {
    moved = follow(reported.classes[i], report.classes[i], rate.scaled(kNoise, 1000)) || moved;
  }
  return moved;
}

namespace {

// Accounts that have less than three quarters of what they should lack a noticeable part of the
// limit.
bool lacks_badly(const SharePlan& plan, const Ledger& ledger) {
  Rate sum;
  for (const auto& [account, target] : plan.targets) {
    const Rate rate = held_share(ledger, account).rate;
    sum += target.lacks && rate < target.rate.scaled(750, 1000) ? target.rate - rate : Rate{};
  }
  return sum > ledger.rate().scaled(kDust, 1000);
}

// Parts that fit into the supply. While there is more than everybody asks for, each goes the same
// way from what it is asked for to what it should have.
std::vector<std::int64_t> fit(const std::vector<AccountDemand>& wishes, const Load& load) {
  const std::int64_t kept = load.overloaded() ? kKept : 0;
  const std::int64_t supply = load.total.scaled(1000 - kept, 1000).nano_per_second();
  base::Wide asked = 0;
  base::Wide more = 0;
  std::vector<base::FillPart> parts;
  for (const AccountDemand& one : wishes) {
    asked += one.asked;
    more += one.want - one.asked;
    parts.push_back({.floor = one.min, .want = std::max(one.min, one.want), .weight = one.weight});
  }
  if (load.overloaded() || asked > supply) {
    return base::water_fill(parts, supply);
  }
  const base::Wide spare = std::min<base::Wide>(supply - asked, more);
  std::vector<std::int64_t> rates;
  for (const AccountDemand& one : wishes) {
    const base::Wide part = more == 0 ? 0 : (one.want - one.asked) * spare / more;
    rates.push_back(one.asked + static_cast<std::int64_t>(part));
  }
  return rates;
}

// While the burst is being lowered, rooms without tokens come back first, whose share they ever
// are: tokens for which no bucket has room are gone.
void keep_tokens(SharePlan& plan, const PlanInput& in) {
  Tokens excess = -in.ledger.pool().size;
  for (const auto& [account, share] : in.ledger.shares()) {
    excess -= share.size - held_share(in.ledger, account).size;  // comes back already
  }
  Tokens all;
  Tokens empty;
  const auto room = [&](Account account) {
    const Tokens size = held_share(in.ledger, account).size;
    return size - std::clamp(in.reports.at(account).own.level, Tokens{}, size);
  };
  for (const auto& [account, target] : plan.targets) {
    all += target.exact ? Tokens{} : held_share(in.ledger, account).size;
    empty += target.exact ? Tokens{} : room(account);
  }
  excess = std::min(excess, all);
  if (excess <= Tokens{}) {
    return;
  }
  for (auto& [account, target] : plan.targets) {
    if (!target.exact) {
      const Tokens size = held_share(in.ledger, account).size;
      const Tokens cut =
          excess <= empty
              ? room(account).scaled(excess.micro(), empty.micro())
              : room(account) +
                    (size - room(account)).scaled((excess - empty).micro(), (all - empty).micro());
      target.size = std::max(Tokens{}, size - cut - Tokens::micro(1));  // never too little
    }
  }
}

SharePlan divide_rest(const PlanInput& in, SharePlan plan) {
  const Load load = load_of(in, plan.targets);
  plan.overloaded = load.overloaded();
  plan.silent = load.silent();
  const bool all_pressed = std::all_of(in.reports.begin(), in.reports.end(),
                                       [](const auto& one) { return one.second.pressed; });
  std::vector<AccountDemand> wishes;
  std::vector<Account> free;
  for (const auto& [account, reported] : in.reports) {
    if (!plan.targets.contains(account)) {
      free.push_back(account);
      wishes.push_back(wish_of(in, load, account, reported, all_pressed));
    }
  }
  const auto rates = fit(wishes, load);
  Rate rest = load.total;
  for (const std::int64_t rate : rates) {
    rest -= Rate::nano_per_second(rate);
  }
  // The leader's node, where everybody asks; another one if it may not have so much.
  for (std::size_t i = 0; in.leader && i < free.size(); ++i) {
    const Rate all = Rate::nano_per_second(rates[i]) + rest;
    const bool may = all <= bounds_of(in, in.reports.at(free[i])).max;
    if (may && (!plan.rest || free[i] == in.leader)) {
      plan.rest = free[i];
    }
  }
  for (std::size_t i = 0; i < free.size(); ++i) {
    Target target{.rate = Rate::nano_per_second(rates[i])};
    target.rate += free[i] == plan.rest ? rest : Rate{};
    target.size = size_of(target.rate, in.ledger);
    plan.targets.emplace(free[i], target);
  }
  if (in.ledger.pool().size < Tokens{}) {
    keep_tokens(plan, in);
  }
  for (auto& [account, target] : plan.targets) {
    judge(target, in, load, account);
  }
  const bool exact = plan.lacks_exactly();
  const bool badly = lacks_badly(plan, in.ledger);
  for (auto& [account, target] : plan.targets) {
    // An operator's word is met to the last token, however little others have above their targets.
    const Share share = held_share(in.ledger, account);
    const bool above = share.rate > target.rate || share.size > target.size;
    const bool well = share.rate > target.rate.scaled(1050, 1000);
    target.spares = target.spares || (!target.lacks && ((exact && above) || (badly && well)));
  }
  return plan;
}

}  // namespace

SharePlan plan_shares(const PlanInput& in) {
  if (in.reports.empty() || in.ledger.rate() <= Rate{}) {
    return {};
  }
  SharePlan plan{.targets = fixed_targets(in), .rest = {}};
  if (!in.spec.sizing.predict && !bucket::reserves(in.spec)) {
    return divide_rest(in, std::move(plan));
  }
  std::map<Account, Reported> reports = in.reports;
  std::vector<Reported*> free;
  for (auto& [account, reported] : reports) {
    if (!plan.targets.contains(account)) {
      free.push_back(&reported);
    }
  }
  const Rate supply = divisible(in, plan.targets);
  plan.by_class = cut_lower_classes(free, in.spec, supply);
  add_forecasts(free, supply);
  return divide_rest({.spec = in.spec,
                      .ledger = in.ledger,
                      .reports = reports,
                      .leader = in.leader,
                      .nodes = in.nodes,
                      .now = in.now},
                     std::move(plan));
}

SharePlan plan_return(const Ledger& ledger) {
  SharePlan plan;
  for (const auto& [account, share] : ledger.shares()) {
    plan.targets[account] = {.exact = true, .spares = share.rate > Rate{} || share.size > Tokens{}};
  }
  return plan;
}

}  // namespace brigade::node
