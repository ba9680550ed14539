#include "node/allocator/planned_loads.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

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
// `assured`: one for each want, as in LoadPart, or none.
std::vector<Rate> fit_wants(std::vector<Rate> wants, Rate supply, bool equally,
                            std::span<const std::optional<std::int64_t>> assured = {}) {
  const Rate all = sum_of(wants);
  if (all <= supply) {
    return wants;
  }
  std::vector<LoadPart> parts;
  parts.reserve(wants.size());
  for (const Rate want : wants) {
    constexpr std::int64_t kWhole = std::int64_t{1} << 20U;
    const base::Wide weight = base::Wide{kWhole} * want.nano_per_second() / all.nano_per_second();
    parts.push_back(
        {.part = {.want = want.nano_per_second(),
                  .weight = equally ? 1 : std::max<std::int64_t>(1, std::int64_t(weight))},
         .assured = assured.empty() ? std::nullopt : assured[parts.size()]});
  }
  std::ranges::transform(fill_by_load(parts, supply.nano_per_second()), wants.begin(),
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

std::vector<std::int64_t> fill_by_load(std::span<const LoadPart> parts, std::int64_t supply) {
  base::Wide above_floors = supply;
  std::int64_t pressed = 0;
  std::vector<base::FillPart> turn;
  turn.reserve(parts.size());
  for (const LoadPart& one : parts) {
    above_floors -= one.part.floor;
    pressed += one.assured ? 1 : 0;
    turn.push_back(one.part);
  }
  if (pressed == 0) {
    return base::water_fill(turn, supply);
  }
  // First the pressed nodes stand still, then the others.
  const auto each = static_cast<std::int64_t>(std::max<base::Wide>(0, above_floors) / pressed);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (const auto& [part, assured] = parts[i]; assured) {
      turn[i].floor = turn[i].want =
          std::clamp(std::min(*assured, part.floor + each), part.floor, part.want);
    }
  }
  const std::vector<std::int64_t> first = base::water_fill(turn, supply);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    turn[i].floor = first[i];
    turn[i].want = parts[i].assured ? parts[i].part.want : first[i];
  }
  return base::water_fill(turn, supply);
}

bool cut_lower_classes(std::span<Reported* const> reports, const bucket::LimitSpec& spec,
                       Rate supply, std::optional<Rate> assured, bool is_contended) {
  Rate asked;
  for (const Reported* one : reports) {
    // A node that has the limit's former classes tells none.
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
    std::vector<std::optional<std::int64_t>> still(reports.size());
    for (std::size_t i = 0; assured && i < reports.size(); ++i) {
      if (reports[i]->pressed) {
        still[i] = (*assured - reports[i]->predicted).nano_per_second();
      }
    }
    const std::vector<Rate> parts =
        fit_wants(wants, supply, is_contended || spec.is_max_min(), still);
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
