// Tells operators why the allocator's last plan gives each node its share, and why it resizes one.
#include <algorithm>

#include "node/allocator/share_allocator.h"

namespace brigade::node {
namespace {

struct ShareFacts {
  const bucket::LimitSpec& spec;
  const SharePlan& plan;
  const OverrideRule& rule;
  const Target& target;
  std::optional<Rate> ceiling;
};

// Follows the order in which plan_shares() applies its rules.
ShareCause cause_of(const ShareFacts& facts) {
  const auto& [spec, plan, rule, target, ceiling] = facts;
  if (rule.freeze && target.exact) {
    return ShareCause::kFrozen;
  }
  if (rule.pin) {
    return ShareCause::kPinned;
  }
  // Sizes are derived from rates, and rounded on the way.
  const Tokens slack = spec.burst.scaled(1, 100'000);
  const Tokens max = rule.max.value_or(spec.sizing.max);
  if ((rule.max || max > Tokens{}) && target.size + slack >= max) {
    return rule.max ? ShareCause::kOverrideMax : ShareCause::kLimitMax;
  }
  const Tokens min = std::max(rule.min.value_or(Tokens{}), spec.sizing.min);
  if (min > Tokens{} && target.size <= min + slack) {
    return min > spec.sizing.min ? ShareCause::kOverrideMin : ShareCause::kLimitMin;
  }
  if (ceiling && (target.held_back || target.sheds || target.rate >= *ceiling)) {
    return ShareCause::kCeiling;
  }
  if (plan.silent) {
    return ShareCause::kIdle;
  }
  if (target.held_back) {
    return ShareCause::kPressed;
  }
  if (plan.by_class) {
    return ShareCause::kPriority;
  }
  if (plan.overloaded) {
    return plan.is_max_min ? ShareCause::kMaxMin : ShareCause::kProportional;
  }
  return ShareCause::kDemand;
}

}  // namespace

std::optional<PlannedShare> ShareAllocator::planned(const std::string& name, const Limit& limit,
                                                    Account account) const {
  const ConfigRecord* const config = store_.limit(name);
  const auto target = limit.plan.targets.find(account);
  const auto session = store_.sessions().find(account);
  const auto report = limit.reports.find(account);
  if (config == nullptr || target == limit.plan.targets.end() ||
      session == store_.sessions().end() || report == limit.reports.end() || lingers(account)) {
    return std::nullopt;
  }
  const NodeId node = session->second.node;
  const auto by_hand = store_.overrides().find({name, node});
  const OverrideRule no_rule;
  const ShareFacts facts{
      .spec = config->spec,
      .plan = limit.plan,
      .rule = by_hand == store_.overrides().end() ? no_rule : by_hand->second.rule,
      .target = target->second,
      .ceiling = report->second.ceiling};
  return PlannedShare{.node = node,
                      .cause = cause_of(facts),
                      .has_rest = account == limit.plan.rest,
                      .size = target->second.size,
                      .demand = report->second.load,
                      .forecast = report->second.forecast};
}

std::vector<PlannedShare> ShareAllocator::planned(const std::string& name) const {
  std::vector<PlannedShare> shares;
  if (const auto found = limits_.find({.limit = name, .key = {}}); found != limits_.end()) {
    for (const auto& [account, target] : found->second.plan.targets) {
      if (const auto share = planned(name, found->second, account)) {
        shares.push_back(*share);
      }
    }
  }
  return shares;
}

void ShareAllocator::note_resize(const LedgerId& id, const Limit& limit, const Ledger& ledger,
                                 Account account, const ShareChange& step) {
  if (const auto share = planned(id.limit, limit, account)) {
    // Only a factor that the limit states can explain a size.
    const bucket::LimitSpec& spec = store_.limit(id.limit)->spec;
    bucket::SizingSpec sizing = spec.sizing;
    sizing.growth = spec.states_growth() ? sizing.growth : 0;
    sizing.shrink = spec.states_shrink() ? sizing.shrink : 0;
    resizes_.proposed(id.limit, account,
                      resize_of(step, account,
                                {.sizing = sizing,
                                 .ledger = ledger,
                                 .target = limit.plan.targets.at(account),
                                 .planned = *share}));
  }
}

}  // namespace brigade::node
