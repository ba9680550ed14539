#include "node/features/quotas/decide/largest_users.h"

#include <algorithm>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

namespace brigade::node {

bool LargestUsers::add(std::string_view limit, const Admission& admission, std::int64_t wall_ms) {
  const std::int64_t number = std::max<std::int64_t>(0, wall_ms) / kPeriodMs;
  if (std::exchange(swept_in_, number) != number) {
    std::erase_if(limits_, [&](const auto& one) {
      return one.first != limit && std::ranges::all_of(*one.second, [&](const Period& period) {
               return period.number < number - 1;
             });
    });
  }
  auto found = limits_.find(limit);
  if (found == limits_.end()) {
    if (limits_.size() >= kLimitsMax) {
      return false;
    }
    found = limits_.emplace(limit, std::make_unique_for_overwrite<Periods>()).first;
  }
  Period& period = (*found->second)[static_cast<std::size_t>(number % 2)];
  if (std::exchange(period.number, number) != number) {
    period.step = 0;
    period.keys.clear();
  }
  period.step = std::max(period.step, admission.sample.step);
  if (admission.sample.weight > 0) {
    period.keys.add(admission.id, admission.key, admission.sample.weight);
  }
  return true;
}

UsersReport LargestUsers::report(std::string_view limit, std::int64_t since_ms) const {
  const auto found = limits_.find(limit);
  if (found == limits_.end()) {
    return {};
  }
  std::vector<UsersReport> reports;
  for (const Period& period : *found->second) {
    if (period.number < since_ms / kPeriodMs) {
      continue;
    }
    UsersReport& report = reports.emplace_back();
    report.others = period.keys.most_missed();
    report.step = period.step;
    for (std::size_t i = 0; i < period.keys.size(); ++i) {
      const bucket::WeightedHitters::One one = period.keys.at(i);
      report.keys.push_back({.id = one.name,
                             .key = std::string(one.text),
                             .cut = one.cut,
                             .at_least = one.sum - one.over,
                             .at_most = one.sum});
    }
  }
  return merged(reports, bucket::WeightedHitters::kMost);
}

// A report that does not list a key has counted at most `others` for it.
UsersReport LargestUsers::merged(std::span<const UsersReport> reports, std::size_t most) {
  UsersReport sum;
  for (const UsersReport& report : reports) {
    sum.others += report.others;
    sum.step = std::max(sum.step, report.step);
  }
  std::unordered_map<std::uint64_t, std::size_t> positions;
  for (const UsersReport& report : reports) {
    for (const KeyCount& one : report.keys) {
      const auto [position, is_new] = positions.try_emplace(one.id, sum.keys.size());
      if (is_new) {
        sum.keys.push_back({.id = one.id, .key = one.key, .cut = one.cut, .at_most = sum.others});
      }
      KeyCount& total = sum.keys[position->second];
      total.at_least += one.at_least;
      total.at_most = std::max(total.at_least, total.at_most + (one.at_most - report.others));
    }
  }
  const auto end = sum.keys.begin() + static_cast<std::ptrdiff_t>(std::min(most, sum.keys.size()));
  std::partial_sort(sum.keys.begin(), end, sum.keys.end(),
                    [](const KeyCount& a, const KeyCount& b) {
                      return std::tie(b.at_least, a.key) < std::tie(a.at_least, b.key);
                    });
  for (auto dropped = end; dropped != sum.keys.end(); ++dropped) {
    sum.others = std::max(sum.others, dropped->at_most);
  }
  sum.keys.erase(end, sum.keys.end());
  return sum;
}

}  // namespace brigade::node
