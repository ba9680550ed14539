#include "bucket/cost_sampler.h"

#include <algorithm>
#include <chrono>
#include <cmath>

namespace brigade::bucket {
namespace {

constexpr base::Duration kSamplingSlice = base::seconds(1);
// By this factor the step grows when a slice has used up its samples.
constexpr double kStepGrowth = 4;
// A draw is at most 37 steps, and must fit into 64 bits of micro-tokens.
constexpr double kStepMax = 1e11;

}  // namespace

CostSampler::Sample CostSampler::sample(base::Tokens cost, base::TimePoint now, base::Prng& rng) {
  total_ += base::Tokens::micro(drawn_ - to_next_).as_double();
  drawn_ = to_next_;
  if (now >= slice_ends_) {
    const double seconds =
        std::chrono::duration<double>(now - slice_ends_ + kSamplingSlice).count();
    const bool busy = static_cast<double>(admissions_) > kExactPerSecond * seconds;
    begin_slice(busy ? total_ / seconds / kSampledPerSecond : 0, now, rng);
  }
  Sample sample{.step = step_};
  if (skips(cost, now)) {
    return sample;
  }
  const double tokens = cost.as_double();
  sample.weight = step_ > 0 ? tokens / -std::expm1(-tokens / step_) : tokens;
  ++admissions_;
  ++samples_;
  total_ += tokens;
  if (samples_ > kExactPerSecond) {
    begin_slice(kStepGrowth * total_ / samples_, now, rng);
    sample.step = step_;
  } else {
    draw(rng);
  }
  return sample;
}

void CostSampler::begin_slice(double step, base::TimePoint now, base::Prng& rng) {
  *this = CostSampler();
  step_ = std::min(step, kStepMax);
  slice_ends_ = now + kSamplingSlice;
  draw(rng);
}

void CostSampler::draw(base::Prng& rng) {
  double micro = 0;
  if (step_ > 0) {
    const double uniform = std::ldexp(static_cast<double>((rng.next() >> 11U) + 1), -53);
    micro = std::ceil(-std::log(uniform) * step_ * base::Tokens::kMicro);
  }
  // At least 1, so that skips() passes over a cost of 0.
  drawn_ = static_cast<std::int64_t>(std::max(micro, 1.0));
  to_next_ = drawn_;
}

// The largest true total that is within three of its own standard deviations of the count.
double CostSampler::error_of(double count, double step) {
  return 4.5 * step + 3 * std::sqrt(step * (2.25 * step + count));
}

}  // namespace brigade::bucket
