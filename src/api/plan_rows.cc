#include "api/plan_rows.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string_view>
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
    if (one.terms.needs_own_policy()) {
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

}  // namespace brigade::api
