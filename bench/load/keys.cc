#include "keys.h"

#include <algorithm>
#include <cmath>

namespace brigade::load {

Keys::Keys(std::uint64_t count, Spread spread, std::uint64_t seed)
    : count_(count), spread_(spread), random_(seed) {
  if (spread == Spread::kZipf) {
    constexpr double kExponent = 0.99;
    double sum = 0;
    summed_weights_.reserve(count);
    for (std::uint64_t rank = 1; rank <= count; ++rank) {
      sum += std::pow(static_cast<double>(rank), -kExponent);
      summed_weights_.push_back(sum);
    }
  }
}

std::uint64_t Keys::next() {
  if (spread_ == Spread::kInOrder) {
    return drawn_++ % count_;
  }
  if (spread_ == Spread::kUniform) {
    return random_() % count_;
  }
  const double weight = std::uniform_real_distribution<double>(0, summed_weights_.back())(random_);
  const auto found = std::lower_bound(summed_weights_.begin(), summed_weights_.end(), weight);
  return static_cast<std::uint64_t>(found - summed_weights_.begin());
}

}  // namespace brigade::load
