#include "envoy/rule_counters.h"

#include <array>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace brigade::envoy {

void RuleCounters::use(std::shared_ptr<const Rules> rules) {
  std::vector<Hits> hits;
  hits.reserve(rules->limits().size());
  for (const auto& limit : rules->limits()) {
    const RuleLimit* const before = rules_->find_limit(limit->name);
    hits.push_back(before == nullptr ? Hits{} : of(*before));
  }
  hits_ = std::move(hits);
  rules_ = std::move(rules);
}

std::vector<api::SampledFamily> RuleCounters::metrics() const {
  struct Family {
    const char* name;
    const char* help;
    std::uint64_t Hits::* counter;
  };
  static constexpr std::array<Family, 5> kFamilies{
      {{"total_hits", "Hits that a rule was asked for.", &Hits::total},
       {"over_limit", "Hits above a rule's limit.", &Hits::over_limit},
       {"near_limit", "Hits that were admitted when little was left.", &Hits::near_limit},
       {"within_limit", "Hits that were admitted.", &Hits::within_limit},
       {"shadow_mode", "Hits over a limit that were admitted because of shadow mode.",
        &Hits::shadow_mode}}};
  // Different rules may have the same labels, as in the reference.
  std::map<std::array<std::string_view, 3>, Hits> sums;
  for (const auto& limit : rules_->limits()) {
    const auto second = limit->path.size() > 1 ? limit->path[1] : std::string_view();
    Hits& sum = sums[{limit->domain, limit->path.front(), second}];
    for (const Family& family : kFamilies) {
      sum.*family.counter += hits_[limit->index].*family.counter;
    }
  }
  std::vector<api::SampledFamily> families;
  for (const Family& family : kFamilies) {
    api::SampledFamily sampled{.name = std::string("ratelimit_service_rate_limit_") + family.name,
                               .help = family.help,
                               .counter = true,
                               .samples = {}};
    for (const auto& [labels, sum] : sums) {
      sampled.samples.push_back({.labels = {{"domain", std::string(labels[0])},
                                            {"key1", std::string(labels[1])},
                                            {"key2", std::string(labels[2])}},
                                 .value = static_cast<double>(sum.*family.counter)});
    }
    families.push_back(std::move(sampled));
  }
  return families;
}

}  // namespace brigade::envoy
