#include "node/allocator/share_division.h"

#include <algorithm>
#include <tuple>
#include <utility>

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
// In overload, a load that is to be served in full gets so much, since it is noisy. Where nothing
// is lent, nobody else can use what it leaves.
constexpr std::int64_t kHeadroom = 1250;              // of 1000
constexpr std::int64_t kHeadroomWithoutLoans = 1100;  // of 1000
// Its bucket also holds so many of its requests.
constexpr std::int64_t kRequestsHeld = 8;
// From this load on, nodes that claim an equal part get it. Waiting clients ask for no more than
// they get.
constexpr std::int64_t kContended = 700;  // of 1000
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
  bounds.max = std::clamp(reported.ceiling.value_or(bounds.max), bounds.min, bounds.max);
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

// Half of an equal part keeps a pressed node alive.
Rate assured_part(Rate supply, std::int64_t nodes) {
  return supply.scaled(1, 2 * nodes);
}

// The loads of all accounts beside what there is for them.
struct Load {
  Rate total;
  Rate sum;
  std::int64_t nodes = 1;
  Rate foothold;    // no share shrinks below this
  Rate equal_part;  // nor that of a node that claims it
  bool some_have_room = false;
  // Whatever the policy, shares in overload follow the loads themselves, not their proportions.
  bool follows_loads = false;
  bool by_class = false;
  [[nodiscard]] bool holds_back(const Reported& one) const { return one.pressed && some_have_room; }
  [[nodiscard]] Rate claimed_by(const Reported& one) const {
    return one.claims_part ? equal_part.scaled(1, holds_back(one) ? 2 : 1) : Rate{};
  }
  [[nodiscard]] Rate pressed_part() const { return assured_part(total, nodes); }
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

// Operators' minimums come first, and so do higher classes.
Rate equal_part_of(const PlanInput& in, const Load& load) {
  if (load.by_class || load.sum < load.total.scaled(kContended, 1000)) {
    return {};
  }
  Rate supply = load.total.scaled(1000 - kKept, 1000);
  const Rate equal = supply.scaled(1, load.nodes);
  for (const auto& [account, reported] : in.reports) {
    const Rate least = bounds_of(in, reported).min;
    supply -= least > equal ? std::min(supply, least) : Rate{};
  }
  return supply.scaled(1, load.nodes);
}

std::int64_t nodes_of(const PlanInput& in) {
  return static_cast<std::int64_t>(std::max(in.nodes, in.reports.size()));
}

bool some_have_room(const PlanInput& in) {
  return std::ranges::any_of(
      in.reports, [](const auto& one) { return !one.second.pressed && !one.second.for_proxies; });
}

// `plan` has only the fixed targets yet.
Load load_of(const PlanInput& in, const SharePlan& plan) {
  Load load{.total = divisible(in, plan.targets),
            .nodes = nodes_of(in),
            .some_have_room = some_have_room(in),
            .follows_loads = in.is_max_min(),
            .by_class = plan.by_class};
  for (const auto& [account, reported] : in.reports) {
    if (!plan.targets.contains(account)) {
      load.follows_loads =
          load.follows_loads || (load.holds_back(reported) && reported.predicted > Rate{});
      load.sum =
          capped_sum(load.sum, std::clamp(reported.predicted, Rate{}, load.total.scaled(4, 1)));
    }
  }
  load.foothold = foothold_of(in, load);
  load.equal_part = in.is_max_min() ? equal_part_of(in, load) : Rate{};
  return load;
}

// What one account is to have before all are fitted into the limit, in nano-tokens per second.
struct AccountDemand {
  std::int64_t min = 0;    // an operator's or the limit's least
  std::int64_t asked = 0;  // what it is asked for, or has while nobody asks
  std::int64_t want = 0;
  std::int64_t weight = 1;
  std::optional<std::int64_t> assured = {};  // as in LoadPart
  bucket::WantedSize by_rule = {};
};

// The share that serves a load in full while others take all that it leaves.
Rate with_headroom(const PlanInput& in, const Reported& reported, Rate asked) {
  if (!in.spec.lend.enabled || reported.for_proxies) {
    return asked.scaled(kHeadroomWithoutLoans, 1000);
  }
  const Tokens unit = asked > Rate{} ? std::min(reported.unit, in.ledger.burst()) : Tokens{};
  return std::max(asked.scaled(kHeadroom, 1000), rate_of(unit, in.ledger).scaled(kRequestsHeld, 1));
}

AccountDemand wish_of(const PlanInput& in, const Load& load, Account account,
                      const Reported& reported) {
  const Share share = held_share(in.ledger, account);
  bucket::RateBounds bounds = bounds_of(in, reported);
  if (load.holds_back(reported)) {
    // It does not grow while others could take the load, but for what keeps it alive.
    bounds.max = std::clamp(std::max(share.rate, load.pressed_part()), bounds.min, bounds.max);
  }
  bounds.min = std::max(bounds.min, std::min({load.foothold, share.rate, bounds.max}));
  bounds.min = std::max(bounds.min, std::min(load.claimed_by(reported), bounds.max));
  const auto within = [&](Rate rate) {
    return std::clamp(rate, bounds.min, bounds.max).nano_per_second();
  };
  const Rate asked = std::clamp(reported.predicted, Rate{}, load.total);
  const std::int64_t least = bounds.min.nano_per_second();
  if (load.silent()) {
    // A node that never had a share gets an even one: it is there before its first request. So does
    // one that others left too little. What nobody holds fills up the shares that are smaller.
    const std::int64_t even = within(load.total.scaled(1, load.nodes));
    const std::int64_t rate = share.epoch && share.rate >= asked ? within(share.rate) : even;
    return {.min = least, .asked = rate, .want = std::max(rate, even)};
  }
  if (load.overloaded()) {
    constexpr std::int64_t kWhole = std::int64_t{1} << 20U;
    const bool proportional = !in.is_max_min();
    const Rate weighed = std::clamp(reported.predicted, Rate{}, load.total.scaled(4, 1));
    const auto weight =
        static_cast<std::int64_t>(static_cast<base::Wide>(kWhole) * weighed.nano_per_second() /
                                  std::max<std::int64_t>(1, load.total.nano_per_second()));
    // Loads that were cut by class fit already.
    const Rate full = load.by_class ? asked : with_headroom(in, reported, asked);
    const Rate assured = load.by_class ? asked : std::min(asked, load.pressed_part());
    return {.min = least,
            .asked = least,
            .want = within(load.follows_loads ? full
                           : weight > 0       ? load.total
                                              : asked),
            .weight = proportional ? std::max<std::int64_t>(1, weight) : 1,
            .assured = load.holds_back(reported) ? std::optional(within(assured)) : std::nullopt};
  }
  const bucket::Load own{.predicted = asked, .wanted = share.rate};
  return {.min = least,
          .asked = within(asked),
          .want = std::max(within(asked), within(bucket::want(in.spec.sizing, bounds, own))),
          .by_rule = bucket::unbounded_want(in.spec.sizing, own)};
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
  } else if (load.overloaded()) {  // Thresholds are high because measured demand has 25 % noise.
    const bool lately = in.now < reported.jumped + kJustJumped;
    const bool refuses = load.follows_loads && reported.predicted > least;
    target.lacks = target.rate > least + load.total.scaled(50, 1000) ||
                   target.rate > least.scaled(lately || refuses ? 1200 : 1400, 1000) + much;
    target.spares = most > target.rate.scaled(lately ? 1100 : 1250, 1000) + grain;
    // Among many nodes, none lacks much of what one gives up.
    target.sheds = target.spares && target.held_back && load.follows_loads;
  } else {
    const bucket::SizingSpec& sizing = in.spec.sizing;
    target.lacks = target.rate > least.scaled(1100, 1000) + grain &&
                   reported.predicted > least.scaled(sizing.threshold_high, 1000) + much;
    target.spares = most > target.rate.scaled(1250, 1000) + grain;
  }
  target.lacks =
      target.lacks || (in_pool(in.ledger) >= Rate{} &&
                       least < std::min(target.rate, load.claimed_by(reported)).scaled(900, 1000));
  if (reported.ceiling && !target.exact &&
      most > bounds_of(in, reported).max.scaled(1250, 1000) + grain) {
    target.spares = target.sheds = true;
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
  moved = std::exchange(reported.claims_part, report.claims_part) != report.claims_part || moved;
  // A ceiling that creeps is followed with the next sample.
  const std::optional<Rate> before = std::exchange(reported.ceiling, report.ceiling);
  moved = moved || before.has_value() != report.ceiling.has_value() ||
          (before && report.ceiling && *report.ceiling < *before);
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
  std::vector<LoadPart> parts;
  for (const AccountDemand& one : wishes) {
    asked += one.asked;
    more += one.want - one.asked;
    // In silence, no share is filled up at the cost of another.
    const std::int64_t want = load.silent() ? one.asked : one.want;
    parts.push_back(
        {.part = {.floor = one.min, .want = std::max(one.min, want), .weight = one.weight},
         .assured = one.assured});
  }
  if (load.overloaded() || asked > supply) {
    return fill_by_load(parts, supply);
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

// Who gets what nobody needs: a node that can lend it, that has room, and at best the leader's,
// where everybody asks. Requires: the `free` accounts have their targets.
void give_rest(SharePlan& plan, const PlanInput& in, const std::vector<Account>& free, Rate rest) {
  const auto rank = [&](Account account) {
    const Reported& one = in.reports.at(account);
    const bool lends = !one.for_proxies && (one.rule == nullptr || !one.rule->no_lend);
    return std::tuple(lends, !one.pressed, !one.ceiling, account == in.leader);
  };
  for (const Account account : free) {
    const Rate max = bounds_of(in, in.reports.at(account)).max;
    if (plan.targets.at(account).rate + rest <= max &&
        (!plan.rest || rank(account) > rank(plan.rest))) {
      plan.rest = account;
      plan.rest_max = max < in.ledger.rate() ? std::optional(max) : std::nullopt;
    }
  }
  if (plan.rest) {
    plan.targets.at(plan.rest).rate += rest;
  }
}

SharePlan divide_rest(const PlanInput& in, SharePlan plan) {
  const Load load = load_of(in, plan);
  plan.overloaded = load.overloaded();
  plan.silent = load.silent();
  std::vector<AccountDemand> wishes;
  std::vector<Account> free;
  for (const auto& [account, reported] : in.reports) {
    if (!plan.targets.contains(account)) {
      free.push_back(account);
      wishes.push_back(wish_of(in, load, account, reported));
    }
  }
  const auto rates = fit(wishes, load);
  Rate rest = load.total;
  for (std::size_t i = 0; i < free.size(); ++i) {
    const Rate rate = Rate::nano_per_second(rates[i]);
    plan.targets[free[i]] = {.rate = rate,
                             .held_back = load.holds_back(in.reports.at(free[i])),
                             .wanted = wishes[i].by_rule};
    rest -= rate;
  }
  if (in.leader) {
    give_rest(plan, in, free, rest);
  }
  for (const Account account : free) {
    Target& target = plan.targets.at(account);
    target.size = size_of(target.rate, in.ledger);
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
  SharePlan plan{.targets = fixed_targets(in), .rest = {}, .is_max_min = in.is_max_min()};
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
  const Rate assured = assured_part(supply, nodes_of(in));
  plan.by_class = cut_lower_classes(free, in.spec, supply,
                                    some_have_room(in) ? std::optional(assured) : std::nullopt,
                                    in.is_contended);
  add_forecasts(free, supply);
  return divide_rest({.spec = in.spec,
                      .ledger = in.ledger,
                      .reports = reports,
                      .leader = in.leader,
                      .nodes = in.nodes,
                      .now = in.now,
                      .is_contended = in.is_contended},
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
