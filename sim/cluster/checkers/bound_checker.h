// Checks the guarantee: W = V + Phi <= b for every watched bucket (protocol 2.3).
#pragma once

#include <vector>

#include "sim/cluster/checkers/admissions.h"
#include "sim/cluster/checkers/spendable_tokens.h"

namespace brigade::sim {

class BoundChecker {
 public:
  BoundChecker(Scene& scene, const KnownLimits& limits, const ClusterView& view,
               Admissions& admissions, SpendableTokens& spendable, LoweringChecker& lowerings)
      : scene_(scene),
        limits_(limits),
        view_(view),
        admissions_(admissions),
        spendable_(spendable),
        lowerings_(lowerings) {}

  // Call after ClusterView::watch().
  void watch();
  void check(const Watched& one);
  // Raises V until W = `size`, after a change of leader. A prepaid bucket takes hours to refill
  // what a crash cost it. That loss would hide as many tokens that a later crash lets be spent
  // twice.
  void count_lost_as_spent(const Watched& one, Tokens size);

 private:
  [[nodiscard]] base::Rate rate_of(const Watched& one) const;
  [[nodiscard]] base::Rate coming_rate(const Watched& one) const;

  Scene& scene_;
  const KnownLimits& limits_;
  const ClusterView& view_;
  Admissions& admissions_;
  SpendableTokens& spendable_;
  LoweringChecker& lowerings_;
  std::vector<VirtualQueue*> queues_;  // by watched bucket
};

}  // namespace brigade::sim
