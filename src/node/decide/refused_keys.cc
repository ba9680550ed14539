#include "node/decide/refused_keys.h"

#include <algorithm>
#include <utility>

namespace brigade::node {

void RefusedKeys::Limit::turn(base::TimePoint now) {
  if (now - begun < kPeriod) {
    return;
  }
  counts[1] = now - begun < 2 * kPeriod ? std::exchange(counts[0], {}) : bucket::HeavyHitters();
  counts[0] = {};
  begun = now;
}

void RefusedKeys::note(std::string_view limit, const KeyHash& key, std::string_view text,
                       base::TimePoint now, std::uint64_t times) {
  auto found = limits_.find(limit);
  if (found == limits_.end()) {
    if (limits_.size() >= kLimits) {
      limits_.erase(std::min_element(
          limits_.begin(), limits_.end(),
          [](const auto& a, const auto& b) { return a.second.last < b.second.last; }));
    }
    found =
        limits_.emplace(std::string(limit), Limit{.counts = {}, .begun = now, .last = now}).first;
  }
  found->second.turn(now);
  found->second.last = now;
  found->second.counts[0].add(key, text, times);
}

RefusedReport RefusedKeys::report(std::string_view limit, base::TimePoint now) const {
  const auto found = limits_.find(limit);
  if (found == limits_.end()) {
    return {};
  }
  Limit one = found->second;
  one.turn(now);
  std::vector<RefusedReport> both;
  for (const bucket::HeavyHitters& counts : one.counts) {
    RefusedReport& report = both.emplace_back(RefusedReport{.others = counts.most_missed()});
    for (const bucket::HeavyHitters::One& key : counts.all()) {
      report.keys.push_back({.key = key.text, .refused = key.count, .over = key.over});
    }
  }
  return merged(both);
}

// Who does not name a key has refused it `others` times at most.
RefusedReport RefusedKeys::merged(const std::vector<RefusedReport>& all) {
  RefusedReport sum;
  for (const RefusedReport& one : all) {
    sum.others += one.others;
  }
  std::map<std::string_view, RefusedKey> keys;
  for (const RefusedReport& one : all) {
    for (const RefusedKey& key : one.keys) {
      RefusedKey& of =
          keys.try_emplace(key.key,
                           RefusedKey{.key = key.key, .refused = sum.others, .over = sum.others})
              .first->second;
      of.refused += key.refused - one.others;
      // Long keys are cut, so that two may look alike.
      of.over += key.over;
      of.over -= std::min(of.over, one.others);
    }
  }
  for (auto& [name, key] : keys) {
    sum.keys.push_back(std::move(key));
  }
  std::sort(sum.keys.begin(), sum.keys.end(), [](const RefusedKey& a, const RefusedKey& b) {
    return std::pair(b.refused, a.key) < std::pair(a.refused, b.key);
  });
  return sum;
}

}  // namespace brigade::node
