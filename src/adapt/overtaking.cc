#include "adapt/overtaking.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <utility>

namespace brigade::adapt {
namespace {

constexpr double kLowestLevel = 0.07;
constexpr double kLevelKept = 5;  // without an answer
constexpr double kAnswersKept = 100;
constexpr double kUsualAnswers = 1000;
// A much quicker answer is of a route that has no part in the trouble.
constexpr double kUnaffected = 0.35;

// Below this latency, the routes' usual differences can outweigh a delay's.
constexpr double kJudgedFrom = 2;
// The newest latency over those of the late answers at most, and of the early ones at least.
constexpr double kLate = 1.4;
constexpr double kEarly = 1.7;
constexpr double kAboveUsual = 3;
constexpr double kLeastAnswers = 8;
// Smaller leads may come from reports without an age, or from the usual work.
constexpr double kLeastLead = 0.04;
constexpr double kLeadOfUsualLatency = 0.35;
constexpr double kSlowerWork = 2.5;
// The lead grows with this power of the latency: 0 in a queue, and 1 behind a delay.
constexpr double kPowerInQueue = 0.4;
constexpr double kSurely = 3.5;  // over the root of the answers

}  // namespace

void Overtaking::answer(double began, double latency, double newest, double usual) {
  const bool is_usual = usual == 0 || newest < 2 * usual;
  if (!is_usual && latency < kUnaffected * newest) {
    return;
  }
  const double lead = std::max(0.0, std::exchange(previous_began_, began) - began);
  const double index = 2 * std::log2(std::max(newest / kLowestLevel, 1.0));
  Level& level = levels_[std::min(static_cast<std::size_t>(index), levels_.size() - 1)];
  const double kept = began + latency - level.answered_at > kLevelKept
                          ? 0
                          : std::min(1.0, (kAnswersKept - 1) / std::max(level.answers, 1.0));
  level = {.answers = kept * level.answers + 1,
           .lead = kept * level.lead + lead,
           .latency = kept * level.latency + latency,
           .answered_at = began + latency};
  if (is_usual) {
    learned_ = std::min(learned_ + 1, kUsualAnswers);
    usual_lead_ += (std::min(lead, 6 * usual_lead_ + kLeastLead) - usual_lead_) / learned_;
  }
}

Overtaking::Finding Overtaking::find(double newest, double usual, double now) const {
  Level early;
  Level late;
  for (const Level& level : levels_) {
    const double latency = level.latency / std::max(level.answers, 1.0);
    const bool is_early = latency < newest / kEarly && latency > kAboveUsual * usual;
    const bool is_recent = now - level.answered_at < kLevelKept * (newest + 0.6);
    if (is_recent && (is_early || latency > newest / kLate)) {
      Level& sum = is_early ? early : late;
      sum.answers += level.answers;
      sum.lead += level.lead;
      sum.latency += level.latency;
    }
  }
  if (newest < kJudgedFrom || std::min(early.answers, late.answers) < kLeastAnswers ||
      early.lead <= kSlowerWork * usual_lead_ * early.answers ||
      late.lead < std::max(kLeastLead, kLeadOfUsualLatency * usual) * late.answers) {
    return Finding::kNone;
  }
  const auto growth = [&](double Level::* figure) {
    return std::log(late.*figure / late.answers / (early.*figure / early.answers));
  };
  if (growth(&Level::lead) >= kPowerInQueue * growth(&Level::latency)) {
    return Finding::kNone;
  }
  const double by_chance = kSurely * std::sqrt(1 / early.answers + 1 / late.answers);
  return growth(&Level::latency) - growth(&Level::lead) > by_chance ? Finding::kQueue
                                                                    : Finding::kHint;
}

}  // namespace brigade::adapt
