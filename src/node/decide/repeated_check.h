// A proxy's check that was not admitted, although its quotas may have billed an earlier try of it
// (protocol 6.29).
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

#include "node/decide/decision_client.h"

namespace brigade::node {

class RepeatedCheck {
 public:
  // `decisions` has one for each request. All must outlive this.
  RepeatedCheck(LocalLimits& limits, std::span<const AcquireRequest> requests,
                std::span<const Decision> decisions) {
    for (std::size_t i = 0; i < requests.size(); ++i) {
      const ServedLimit* const served = limits.find(requests[i].limit);
      if (served != nullptr && served->config.spec.has_windows() && !served->config.spec.shadow) {
        quotas_.push_back({.served = served, .request = &requests[i], .decision = &decisions[i]});
      }
    }
  }

  // The earlier try then passed the other limits too. But this one would need a slot of its own.
  [[nodiscard]] bool was_billed() const {
    return !quotas_.empty() && std::ranges::all_of(quotas_, [](const Quota& one) {
      return one.decision->repeated && !one.served->config.spec.has_slots();
    });
  }

  // Refunds the earlier try at each quota that has billed it, or has not answered.
  void withdraw(DecisionClient& owners, Instant now) const {
    for (const auto& [served, request, decision] : quotas_) {
      const bool is_presumed = decision->reason == Reason::kNoSlot && decision->slots == 0;
      if (decision->repeated || decision->source == Source::kLocal || is_presumed) {
        owners.withdraw(*served, *request, now);
      }
    }
  }

 private:
  struct Quota {
    const ServedLimit* served;
    const AcquireRequest* request;
    const Decision* decision;  // its source is kLocal until the owner answers
  };

  std::vector<Quota> quotas_;
};

}  // namespace brigade::node
