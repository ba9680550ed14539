#include "cli/simulate/trial.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

namespace brigade::simulate {
namespace {

class Tally {
 public:
  explicit Tally(const Traffic& traffic) : traffic_(&traffic) {
    counts_.by_step.resize(traffic.steps().count);
  }

  void add(const Request& request, Reason reason) {
    counts_.all.add(request.at);
    counts_.cost += request.cost;
    ++counts_.by_reason[reason];
    ++counts_.by_step[traffic_->steps().index_of(traffic_->clock_ms(request.at))];
    by_key_[request.key].add(request.at);
  }

  Refusals finish(std::size_t top) {
    std::vector<RefusedKey> keys;
    keys.reserve(by_key_.size());
    for (const auto& [key, refused] : by_key_) {
      keys.push_back({.key = key, .refused = refused});
    }
    counts_.keys = keys.size();
    counts_.busiest.resize(std::min(top, keys.size()));
    std::partial_sort_copy(keys.begin(), keys.end(), counts_.busiest.begin(), counts_.busiest.end(),
                           [](const RefusedKey& a, const RefusedKey& b) {
                             return std::pair(b.refused.count, a.key) <
                                    std::pair(a.refused.count, b.key);
                           });
    return std::move(counts_);
  }

 private:
  const Traffic* traffic_;
  Refusals counts_;
  std::unordered_map<std::uint32_t, RefusedSpan> by_key_;
};

}  // namespace

Refusals try_limit(const Traffic& traffic, const bucket::LimitSpec& spec, std::size_t top) {
  TrialLimit limit(traffic, spec);
  Tally tally(traffic);
  for (const Request& request : traffic.requests()) {
    if (const Reason reason = limit.decide(request); reason != Reason::kNone) {
      tally.add(request, reason);
    }
  }
  return tally.finish(top);
}

std::vector<Refusals> try_together(const Traffic& traffic, std::span<const bucket::LimitSpec> specs,
                                   std::size_t top) {
  std::vector<TrialLimit> limits;
  limits.reserve(specs.size());
  for (const bucket::LimitSpec& spec : specs) {
    limits.emplace_back(traffic, spec);
  }
  std::vector<Tally> tallies(specs.size() + 1, Tally(traffic));
  std::vector<Reason> reasons(specs.size());
  for (const Request& request : traffic.requests()) {
    Reason failure = Reason::kNone;
    for (std::size_t i = 0; i < limits.size(); ++i) {
      reasons[i] = limits[i].check(request);
      if (reasons[i] != Reason::kNone) {
        tallies[i].add(request, reasons[i]);
        failure = failure == Reason::kNone && !specs[i].shadow ? reasons[i] : failure;
      }
    }
    if (failure != Reason::kNone) {
      tallies.back().add(request, failure);
      continue;
    }
    for (std::size_t i = 0; i < limits.size(); ++i) {
      if (reasons[i] == Reason::kNone) {
        limits[i].spend(request);
      }
    }
  }
  std::vector<Refusals> results;
  results.reserve(tallies.size());
  for (Tally& tally : tallies) {
    results.push_back(tally.finish(top));
  }
  return results;
}

bool refuses_at_most(const Traffic& traffic, const bucket::LimitSpec& spec, std::size_t allowed) {
  TrialLimit limit(traffic, spec);
  std::size_t refused = 0;
  return std::none_of(traffic.requests().begin(), traffic.requests().end(),
                      [&](const Request& request) {
                        return limit.decide(request) != Reason::kNone && ++refused > allowed;
                      });
}

}  // namespace brigade::simulate
