#include "api/plan_rows.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "api/config/window_fields.h"
#include "base/did_you_mean.h"

namespace brigade::api {
namespace {

// Adds the day or the zone to the terms of each limit that it fits.
base::Status add_start(std::string_view day, std::string_view zone, std::span<PlannedTerms> all) {
  std::optional<base::Error> error;
  bool fits = false;
  for (PlannedTerms& one : all) {
    const auto start = read_key_start(day, zone, one.limit->window);
    if (start) {
      fits = true;
      one.terms.start.set(start->over(*one.terms.start));
    } else if (!error || one.limit->window == bucket::Window::kMonth) {  // its error tells most
      error = start.error();
    }
  }
  return fits || !error ? base::ok() : base::Status(*error);
}

std::string keys_text(std::size_t count, const char* one, const char* many) {
  return std::to_string(count) + (count == 1 ? " key " : " keys ") + (count == 1 ? one : many);
}

}  // namespace

base::Status check_plan_name(const std::string& plan,
                             std::span<const bucket::LimitSpec* const> limits) {
  if (std::ranges::any_of(limits,
                          [&](const auto* limit) { return limit->plans.find(plan) != nullptr; })) {
    return base::ok();
  }
  std::vector<std::string> names;
  for (const bucket::LimitSpec* limit : limits) {
    std::ranges::transform(limit->plans.list(), std::back_inserter(names), &bucket::Plan::name);
  }
  return base::Error{"no limit has a plan named " + plan + base::did_you_mean(plan, names)};
}

base::Result<std::vector<PlannedTerms>> terms_by_limit(
    const PlanRow& row, std::span<const bucket::LimitSpec* const> limits) {
  if (row.plan.empty() &&
      (row.only_in.empty() || (row.starts_on.empty() && row.time_zone.empty()))) {
    return base::Error{"plan is missing"};
  }
  std::vector<PlannedTerms> all;
  for (const bucket::LimitSpec* limit : limits) {
    if ((row.only_in.empty() || row.only_in == limit->name) &&
        (row.plan.empty() || limit->plans.find(row.plan) != nullptr)) {
      all.push_back({.limit = limit, .terms = {.rate = {}, .burst = {}, .plan = row.plan}});
    }
  }
  if (all.empty() && row.only_in.empty()) {
    return check_plan_name(row.plan, limits).error();
  }
  if (all.empty()) {
    return base::Error{"only_in: no limit with " +
                       (row.plan.empty() ? "`per: key`" : "the plan " + row.plan) + " is named " +
                       row.only_in};
  }
  base::Status status = add_start(row.starts_on, "", all);
  status = status ? add_start("", row.time_zone, all) : status;
  if (!status) {
    return status.error();
  }
  return all;
}

std::string starts_on_text(const bucket::KeyStart& start) {
  return start.day == 0                          ? std::string()
         : start.day_of == bucket::Window::kWeek ? std::string(weekday_text(start.day))
                                                 : std::to_string(start.day);
}

bool contradict(const bucket::KeyStart& a, const bucket::KeyStart& b) {
  return a.over(b) != b.over(a);
}

SingledOutKeys::SingledOutKeys(const bucket::LimitSpec& limit)
    : match_(limit.match), plans_(limit.plans) {
  for (const bucket::NamedKeyTerms& one : limit.keys) {
    if (!one.terms.has_only_start()) {
      keys_.push_back(one.key);
    }
  }
  std::ranges::sort(keys_);
}

bool SingledOutKeys::contains(const std::string& key) const {
  const bucket::Pattern* const pattern = match_.find(key);
  const bucket::KeyTerms* terms = pattern != nullptr ? &match_.terms_of(*pattern) : nullptr;
  terms = terms != nullptr && !terms->plan.empty() ? plans_.find(terms->plan) : terms;
  return std::ranges::binary_search(keys_, key) ||
         (terms != nullptr && (terms->blocked() || terms->exempt));
}

std::vector<GainedPlans> plans_of(std::span<const bucket::LimitSpec> limits) {
  std::vector<GainedPlans> all;
  for (const bucket::LimitSpec& limit : limits) {
    if (!limit.plans.empty()) {
      all.push_back({.limit = limit.name, .is_new = true, .singled_out = SingledOutKeys(limit)});
      std::ranges::transform(limit.plans.list(), std::back_inserter(all.back().plans),
                             &bucket::Plan::name);
    }
  }
  return all;
}

void keep_gained(std::vector<GainedPlans>& all,
                 const std::function<const bucket::LimitSpec*(const std::string&)>& find) {
  for (GainedPlans& one : all) {
    if (const bucket::LimitSpec* const before = find(one.limit)) {
      one.is_new = false;
      std::erase_if(one.plans,
                    [&](const std::string& plan) { return before->plans.find(plan) != nullptr; });
    }
  }
  std::erase_if(all, [](const GainedPlans& one) { return one.plans.empty(); });
}

std::vector<std::string> missing_plan_warnings(std::span<const GainedPlans> gained,
                                               std::span<const node::PlanEntry> entries) {
  constexpr std::size_t kLimitsMax = 20;
  std::vector<std::string> warnings;
  for (const GainedPlans& limit : gained.first(std::min(gained.size(), kLimitsMax))) {
    std::unordered_map<std::string_view, bucket::KeyStart> lacking;
    std::unordered_set<std::string_view> blocked;
    for (const node::PlanEntry& one : entries) {
      if (std::ranges::binary_search(limit.plans, one.plan) &&
          !limit.singled_out.contains(one.key)) {
        bucket::KeyStart& start = lacking[one.key];
        start = one.start.over(start);
      }
      if (one.blocked && limit.is_new) {
        blocked.insert(one.key);
      }
    }
    for (const node::PlanEntry& one : entries) {
      const auto found = one.limit == limit.limit ? lacking.find(one.key) : lacking.end();
      if (found != lacking.end() && (!one.plan.empty() || contradict(one.start, found->second))) {
        lacking.erase(found);
      }
    }
    if (!lacking.empty()) {
      warnings.push_back(limit.limit + ": " + keys_text(lacking.size(), "has", "have") +
                         " one of its plans in other limits, but no plan in this one: run "
                         "`brigade plan list --csv | brigade plan import -`");
    }
    if (!blocked.empty()) {
      warnings.push_back(limit.limit + ": " + keys_text(blocked.size(), "is", "are") +
                         " blocked in other limits, but not in this one: `brigade plan list` "
                         "shows which; repeat `brigade block`");
    }
  }
  return warnings;
}

}  // namespace brigade::api
