// Real-valued random numbers from a seeded base::Prng.
#pragma once

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <numbers>

#include "base/prng.h"

namespace brigade::sim::adaptive {

class Dice {
 public:
  explicit Dice(std::uint64_t seed) : rng_(seed) {}

  // In (0, 1].
  double fraction() { return std::ldexp(static_cast<double>(rng_.below(1ULL << 53U) + 1), -53); }
  bool chance(double probability) { return fraction() <= probability; }
  std::size_t index(std::size_t count) { return rng_.below(count); }
  double uniform(double low, double high) { return std::lerp(low, high, fraction()); }
  // Each order of magnitude is equally likely.
  double log_uniform(double low, double high) {
    return std::exp(uniform(std::log(low), std::log(high)));
  }
  double exponential(double mean) { return -mean * std::log(fraction()); }
  // With a mean of 1. `sigma` is the standard deviation of its logarithm.
  double lognormal(double sigma) {
    const double radius = std::sqrt(exponential(2));
    const double normal = radius * std::sin(uniform(0, 2 * std::numbers::pi));
    return std::exp(sigma * (normal - sigma / 2));
  }

 private:
  base::Prng rng_;
};

}  // namespace brigade::sim::adaptive
