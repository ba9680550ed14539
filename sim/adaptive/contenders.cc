#include "sim/adaptive/contenders.h"

#include <memory>

#include "sim/adaptive/cluster_limiter.h"
#include "sim/adaptive/quick_limiters.h"
#include "sim/adaptive/yardsticks.h"

namespace brigade::sim::adaptive {

Score run_trial(const Scenario& scenario, Contender contender, std::uint64_t seed) {
  std::unique_ptr<Limiter> limiter;
  switch (contender) {
    case Contender::kOracle:
      limiter = std::make_unique<Oracle>(scenario);
      break;
    case Contender::kFixed:
      limiter = std::make_unique<FixedRate>(scenario);
      break;
    case Contender::kSlots:
      limiter = std::make_unique<ClusterLimiter>(scenario, limit_for(scenario, adapt::Unit::kSlots),
                                                 seed);
      break;
    case Contender::kRate:
      limiter =
          std::make_unique<ClusterLimiter>(scenario, limit_for(scenario, adapt::Unit::kRate), seed);
      break;
    case Contender::kQuickSlots:
      limiter = std::make_unique<QuickSlots>(scenario);
      break;
    case Contender::kQuickRate:
      limiter = std::make_unique<QuickRate>(scenario, seed);
      break;
  }
  return run_trial(scenario, *limiter, seed);
}

}  // namespace brigade::sim::adaptive
