// What operators see of a limit whose rate adapts. Its buckets count prices, so this counts the
// clients' costs beside them.
#pragma once

#include "bucket/demand.h"
#include "node/types/capped_totals.h"
#include "node/types/decision.h"

namespace brigade::node {

struct CostTotals {
  bucket::DemandMeter demand;
  Tokens admitted;
  Tokens refused;
  Tokens shadowed;  // of those refused: let through in shadow

  void count(const Decision& decision, Tokens cost, base::Instant now) {
    const bool shadow = decision.source == Source::kShadow;
    demand.offer(cost, now.slow);
    add_to_total(decision.admitted() && !shadow ? admitted : refused, cost);
    add_to_total(shadowed, shadow ? cost : Tokens{});
  }
};

}  // namespace brigade::node
