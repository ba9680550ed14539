#include "forecast/periodic.h"

#include <algorithm>

namespace brigade::forecast {
namespace {

// The "last value" is this many samples old, since acting on it takes time too.
constexpr std::size_t kNaiveLag = 2;
// Over fewer samples, noise alone would halve the error of one period among hundreds.
constexpr std::size_t kMemoryLeast = 64;
// Added to each error, so that silence is no period, and losses never become denormal.
constexpr float kLeastError = 1e-9F;
constexpr float kWinningRatio = 0.5F;
constexpr double kSampleMost = 1e18;

float squared_error(float sample, float expected) {
  return ((sample - expected) * (sample - expected)) + kLeastError;
}

}  // namespace

void PeriodFinder::observe(float sample) {
  samples_.at(count_++ % samples_.size()) = sample;
  period_ = 0;
  float best = kWinningRatio;
  for (std::size_t period = kShortest; period <= kLongest && period < count_; ++period) {
    const std::size_t memory = std::max(period, kMemoryLeast);
    const float gain = 1 / static_cast<float>(memory);
    Losses& losses = losses_.at(period);
    losses.periodic += gain * (squared_error(sample, before(period)) - losses.periodic);
    losses.naive += gain * (squared_error(sample, before(kNaiveLag)) - losses.naive);
    if (count_ >= period + (memory / 2) && losses.periodic < best * losses.naive) {
      best = losses.periodic / losses.naive;
      period_ = period;
    }
  }
}

float PeriodFinder::peak(std::size_t steps) const {
  float peak = 0;
  for (std::size_t step = 0; step <= std::min(steps, period_); ++step) {
    peak = std::max(peak, before(period_ - step));
  }
  return peak;
}

void PeriodicForecast::observe(double sample) {
  ++count_;
  for (Scale& scale : scales_) {
    scale.largest = std::max(scale.largest, static_cast<float>(std::min(sample, kSampleMost)));
    if (count_ % scale.width == 0) {
      scale.finder.observe(scale.largest);
      scale.largest = 0;
    }
  }
}

std::optional<double> PeriodicForecast::peak(std::size_t steps) const {
  for (const Scale& scale : scales_) {
    if (const std::size_t period = scale.finder.period() * scale.width; period != 0) {
      const std::size_t ahead = (count_ % scale.width) + std::min(steps, (period / 3) + 1);
      return scale.finder.peak((ahead + scale.width - 1) / scale.width);
    }
  }
  return std::nullopt;
}

}  // namespace brigade::forecast
