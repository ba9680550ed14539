#include "node/lease/level_estimate.h"

#include <algorithm>
#include <utility>

namespace brigade::node {

LevelEstimate::LevelEstimate(const bucket::LimitSpec& spec, base::TimePoint now)
    : rate_(spec.rate), burst_(spec.burst), level_(spec.burst), at_(now) {}

void LevelEstimate::configure(const bucket::LimitSpec& spec) {
  rate_ = spec.rate;
  burst_ = spec.burst;
  trusted_from_ = std::min(trusted_from_, burst_.scaled(1, 2));
}

void LevelEstimate::shift(base::Tokens by) {
  admitted_ += by;
  admitted_when_told_ += by;
}

void LevelEstimate::refill(base::Tokens admitted, base::TimePoint now) {
  const base::Duration passed = now - std::exchange(at_, now);
  // The others' demand may have ended, so it is taken to use up no more than the refill.
  level_ = std::min(burst_, level_ + (rate_ - std::min(rate_, others_)).over(passed));
  level_ = std::clamp(level(admitted), base::Tokens{}, burst_);
  admitted_ = admitted;
  trusted_ = trusted_ || level_ >= trusted_from_;
}

void LevelEstimate::told(const News* news, base::Tokens admitted, base::TimePoint now) {
  refill(admitted, now);
  const base::Tokens lately =
      std::max(base::Tokens{}, admitted - std::exchange(admitted_when_told_, admitted));
  others_ = base::Rate{};
  if (news != nullptr) {
    const base::Tokens level = std::clamp(news->level, base::Tokens{}, burst_);
    // What was admitted here lately may still be in the reports of the nodes that lent it.
    level_ = std::clamp(level_, level - lately, level);
    others_ = std::max(base::Rate{}, news->others);
  }
}

void LevelEstimate::drop(base::Tokens most, base::Tokens admitted, base::TimePoint now) {
  refill(admitted, now);
  level_ = std::min(level_, most);
  trusted_ = false;
  trusted_from_ = level_ + (burst_ - level_).scaled(1, 4);
}

}  // namespace brigade::node
