#include "adapt/queue_signs.h"

#include <algorithm>
#include <cmath>

namespace brigade::adapt {
namespace {

// Below these, nothing is weighed.
constexpr double kSlowerThanWork = 1.7;
constexpr double kLeastAhead = 3;

// The signs of a queue that does not grow. One that grows fast is believed on weaker ones.
constexpr double kQueueSlope = 0.65;
constexpr double kSlowdownSlope = 1.7;  // above it, the work has got slower between the two
constexpr double kQueueScatter = 0.1;
constexpr double kQueueOvertaking = 0.07;
constexpr double kGrowthCounted = 4;
constexpr double kSuspicionNeeded = 0.12;

// Above 0 if `many` and `few` look like one queue. `between` are the answers since `few`.
double evidence_of(const Typical& many, const Typical& few, const Typical& between, double growth) {
  const double weakest =
      std::min({5 * (many.slope_to(few) - kQueueSlope / std::pow(growth, 0.4)),
                5 * (kSlowdownSlope - many.slope_to(few)),
                3 * (1 - between.scatter / (kQueueScatter * growth)),
                3 * (1 - std::max(many.overtook, between.overtook) / (kQueueOvertaking * growth))});
  return std::clamp(weakest, -1.0, 1.0);
}

}  // namespace

std::optional<Typical> QueueSigns::weigh(const Answers& answers, const Typical& newest,
                                         double in_flight, double work, double seconds) {
  const bool is_slow =
      newest.latency > std::max(kSlowerThanWork * work, kQuick) && newest.ahead >= kLeastAhead;
  const bool is_hidden = newest.times_out() && newest.ends_at(newest.quickest_cut);
  const Typical few = is_slow && !is_hidden ? answers.with_fewer_ahead(newest) : Typical();
  // In a queue, this is the demand over the capacity. The root allows for chance.
  const double growth =
      std::clamp(in_flight / (newest.ahead + std::sqrt(newest.ahead) / 2), 1.0, kGrowthCounted);
  const double evidence =
      few.count < 2 ? -1 : evidence_of(newest, few, answers.since(few.began), growth);
  const double weight = evidence > 0 ? growth - 0.9 : 0.3;
  // One batch of answers is never enough.
  const double step = std::min(weight * evidence * seconds, 0.7 * kSuspicionNeeded);
  suspicion_ = std::clamp(suspicion_ + step, 0.0, 2 * kSuspicionNeeded);
  return evidence > 0 && suspicion_ >= kSuspicionNeeded ? std::optional(few) : std::nullopt;
}

}  // namespace brigade::adapt
