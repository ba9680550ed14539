// Counts the tokens that clients ask of this node with CL.THROTTLE, whatever its arguments.
//
// Threads: single-threaded (owner: LocalLimits).
#pragma once

#include <string_view>

#include "bucket/demand.h"
#include "node/decide/refused_keys.h"
#include "node/types/decision.h"

namespace brigade::node {

class ThrottleTraffic {
 public:
  // `refused_keys` must outlive this.
  ThrottleTraffic(RefusedKeys& refused_keys, base::TimePoint now)
      : refused_keys_(refused_keys), demand_(now) {}

  void offer(Tokens cost, base::TimePoint now) { demand_.offer(cost, now); }
  void count(const Decision& decision, Tokens cost, std::string_view key, base::TimePoint now) {
    if (decision.admitted() && !decision.overdraft) [[likely]] {
      add(admitted_, cost);
    } else {
      count_refusal(decision, cost, key, now);
    }
  }
  void count_refusal(const Decision& decision, Tokens cost, std::string_view key,
                     base::TimePoint now);

  [[nodiscard]] ThrottleReport report(base::TimePoint now) const {
    return {.admitted = admitted_, .refused = refused_, .offered = demand_.rate(now)};
  }

 private:
  // Clients choose the costs. A total that leaves the valid range starts again, which readers take
  // for a restart.
  static void add(Tokens& total, Tokens cost) {
    total += cost;
    if (total.micro() > Tokens::kMaxMicro) [[unlikely]] {
      total = cost;
    }
  }

  RefusedKeys& refused_keys_;
  bucket::DemandMeter demand_;
  Tokens admitted_;
  Tokens refused_;
};

}  // namespace brigade::node
