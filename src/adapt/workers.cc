#include "adapt/workers.h"

namespace brigade::adapt {

void Workers::learn(const Typical& newest) {
  constexpr double kFirstLearned = 20;  // three calls
  // The first answers are the quickest, and may be far from the usual.
  if (learned_ < kFirstLearned && newest.latency > 3 * usual_latency_) {
    usual_latency_ = usual_ahead_ = 0;
  }
  // Running medians. Their steps are small, so that a growing queue outruns them.
  learned_ = std::clamp(learned_ + 3, 15.0, 300.0);
  const auto follow = [step = 1 + 1 / learned_](double& usual, double seen) {
    const double fall = 3 * seen < usual ? std::max(step, 1.05) : step;
    usual = usual == 0 ? seen : std::clamp(seen, usual / fall, usual * step);
  };
  follow(usual_latency_, newest.latency);
  follow(usual_ahead_, newest.ahead);
}

}  // namespace brigade::adapt
