#include "node/allocator/planned_loads.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "base/water_fill.h"
#include "bucket/lease_policy.h"

namespace brigade::node {
namespace {

// Loads are noisy, so a higher class gets a little more than it reported. Others borrow the rest.
constexpr std::int64_t kClassHeadroom = 1100;  // of 1000
// A forecast leaves this much of each real load to its node.
constexpr std::int64_t kRealHeadroom = 1200;  // of 1000
// Forecasts never make a limit look overloaded.
constexpr std::int64_t kForecastsWithin = 980;  // of 1000

Rate sum_of(const std::vector<Rate>& rates) {
  Rate sum;
  for (const Rate rate : rates) {
    sum = capped_sum(sum, rate);
  }
  return sum;
}

// Nobody gets more than it wants. The parts are equal, or else in proportion to the wants.
std::vector<Rate> fit_wants(std::vector<Rate> wants, Rate supply, bool equally) {
  const Rate all = sum_of(wants);
  if (all <= supply) {
    return wants;
  }
  std::vector<base::FillPart> parts;
  parts.reserve(wants.size());
  for (const Rate want : wants) {
    constexpr std::int64_t kWhole = std::int64_t{1} << 20U;
    const base::Wide weight = base::Wide{kWhole} * want.nano_per_second() / all.nano_per_second();
    parts.push_back({.want = want.nano_per_second(),
                     .weight = equally ? 1 : std::max<std::int64_t>(1, std::int64_t(weight))});
  }
  std::ranges::transform(base::water_fill(parts, supply.nano_per_second()), wants.begin(),
                         [](std::int64_t nano) { return Rate::nano_per_second(nano); });
  return wants;
}

// By reserve, the highest class first: the load of each report. The whole load is reported more
// often than that of the classes, so the lowest class gets what the others leave of it.
std::map<bucket::Permille, std::vector<Rate>> loads_by_reserve(std::span<Reported* const> reports,
                                                               const bucket::LimitSpec& spec,
                                                               Rate supply) {
  std::map<bucket::Permille, std::vector<Rate>> loads;
  const auto add = [&](bucket::Permille reserve, std::size_t report, Rate load) {
    Rate& sum = loads.try_emplace(reserve, reports.size()).first->second[report];
    sum = std::min(capped_sum(sum, load), supply.scaled(4, 1));
  };
  const bucket::Permille lowest = bucket::reserves_of(spec, 0).largest;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    Rate left = reports[i]->predicted;
    for (std::size_t index = 0; index < reports[i]->classes.size(); ++index) {
      const Rate load = reports[i]->classes[index];
      if (const auto reserve = bucket::reserves_of(spec, index).own; reserve != lowest) {
        add(reserve, i, std::min(load, supply.scaled(3, 1)).scaled(kClassHeadroom, 1000));
        left -= std::min(left, load);
      }
    }
    add(lowest, i, left);
  }
  return loads;
}

}  // namespace

bool cut_lower_classes(std::span<Reported* const> reports, const bucket::LimitSpec& spec,
                       Rate supply) {
  Rate asked;
  for (const Reported* one : reports) {
    // A node of an earlier release, or one that has the limit's former classes, tells none.
    if (one->predicted > Rate{} && one->classes.size() != spec.priorities.size() + 1) {
      return false;
    }
    asked = capped_sum(asked, one->predicted);
  }
  const auto loads = loads_by_reserve(reports, spec, supply);
  const auto has_load = [](const auto& one) { return sum_of(one.second) > Rate{}; };
  if (asked <= supply || std::ranges::count_if(loads, has_load) < 2) {
    return false;
  }
  for (Reported* one : reports) {
    one->predicted = Rate{};
  }
  for (const auto& [reserve, wants] : loads) {
    const std::vector<Rate> parts = fit_wants(wants, supply, spec.is_max_min());
    for (std::size_t i = 0; i < reports.size(); ++i) {
      reports[i]->predicted += parts[i];
      supply -= parts[i];
    }
  }
  return true;
}

void add_forecasts(std::span<Reported* const> reports, Rate supply) {
  Rate spare = supply.scaled(kForecastsWithin, 1000);
  std::vector<Rate> wants;
  wants.reserve(reports.size());
  for (const Reported* one : reports) {
    const Rate load = std::min(one->predicted, supply);
    wants.push_back(std::clamp(one->forecast.value_or(Rate{}), load, supply) - load);
    spare -= std::min(spare, load.scaled(kRealHeadroom, 1000));
  }
  const std::vector<Rate> parts = fit_wants(std::move(wants), spare, false);
  for (std::size_t i = 0; i < reports.size(); ++i) {
    reports[i]->predicted += parts[i];
  }
}

}  // namespace brigade::node
