#include "adapt/queue_signs.h"

#include <algorithm>
#include <cmath>

namespace brigade::adapt {
namespace {

// Below these, nothing is weighed.
constexpr double kSlowerThanWork = 1.7;
constexpr double kMoreThanUsual = 1.3;
constexpr double kLeastLatency = 0.1;
constexpr double kLeastAhead = 3;

// The signs of a queue that does not grow. One that grows fast is believed on weaker ones.
constexpr double kQueueSlope = 0.65;
constexpr double kSlowdownSlope = 1.7;  // above it, the work has got slower between the two
constexpr double kQueueScatter = 0.1;
constexpr double kQueueOvertaking = 0.07;
constexpr double kGrowthCounted = 4;
constexpr double kSuspicionNeeded = 0.12;
constexpr double kLongestStep = 0.3;
constexpr double kFirstLearned = 20;  // three calls of learn()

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
  const bool is_slow = newest.latency > std::max(kSlowerThanWork * work, kLeastLatency) &&
                       newest.ahead >= std::max(kMoreThanUsual * usual_ahead_, kLeastAhead);
  const bool is_hidden = newest.cut_short > 0.5 && newest.latency < 1.15 * newest.quickest_cut;
  const Typical few = is_slow && !is_hidden ? answers.with_fewer_ahead(newest) : Typical();
  // In a queue, this is the demand over the capacity. The root allows for chance.
  const double growth =
      std::clamp(in_flight / (newest.ahead + std::sqrt(newest.ahead) / 2), 1.0, kGrowthCounted);
  const double evidence =
      few.count < 2 ? -1 : evidence_of(newest, few, answers.since(few.began), growth);
  const double weight = evidence > 0 ? growth - 0.9 : 0.3;
  // One batch of answers is never enough.
  const double step =
      std::min(weight * evidence * std::min(seconds, kLongestStep), 0.7 * kSuspicionNeeded);
  suspicion_ = std::clamp(suspicion_ + step, 0.0, 2 * kSuspicionNeeded);
  return evidence > 0 && suspicion_ >= kSuspicionNeeded ? std::optional(few) : std::nullopt;
}

bool QueueSigns::has_outgrown_timeouts(const Answers& answers, const Typical& newest) const {
  const Answer& served = answers.last_served();
  const bool has_more_ahead = newest.ahead > kMoreThanUsual * served.ahead + 2;
  const bool has_lasted = newest.began > served.began + 2 * newest.latency;
  // A partner that fails goes from the usual latency straight to the timeout.
  const bool was_slow = served.latency > std::max(0.4 * newest.quickest_cut, 1.5 * usual_latency_);
  const bool has_grown = newest.ahead > 2 * usual_ahead_ + 2;
  const bool was_in_order = served.overtook < 0.2;
  return answers.are_all_cut_short() && was_slow && has_grown && was_in_order &&
         (has_more_ahead || has_lasted);
}

void QueueSigns::learn(const Typical& newest) {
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

void QueueSigns::lower_usual_latency(double latency) {
  usual_latency_ = std::min(usual_latency_, latency);
}

}  // namespace brigade::adapt
