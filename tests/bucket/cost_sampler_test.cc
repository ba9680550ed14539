#include "bucket/cost_sampler.h"

#include <algorithm>
#include <array>
#include <cmath>

#include <doctest/doctest.h>

namespace brigade::bucket::cost_sampler_test {

using base::Tokens;

struct Sampling {
  // The weight with which the admission is counted.
  double admit(Tokens cost, base::Duration after) {
    now += after;
    if (sampler.skips(cost, now)) {
      return 0;
    }
    const CostSampler::Sample sample = sampler.sample(cost, now, rng);
    ++samples;
    step = std::max(step, sample.step);
    return sample.weight;
  }

  base::Prng rng{1};
  CostSampler sampler = {};
  base::TimePoint now{base::seconds(100)};
  int samples = 0;
  double step = 0;
};

TEST_CASE("a quiet limit counts every admission with its cost") {
  Sampling sampling;
  double counted = 0;
  for (int i = 0; i < 5000; ++i) {
    counted += sampling.admit(Tokens::micro(2'500'000), base::milliseconds(1));
  }
  CHECK(counted == 12'500);
  CHECK(sampling.step == 0);
}

TEST_CASE("a busy limit takes few samples, and is exact again once it is quiet") {
  Sampling sampling;
  for (int i = 0; i < 1'000'000; ++i) {
    sampling.admit(Tokens::whole(1), std::chrono::microseconds(10));
  }
  CHECK(sampling.step > 0);
  CHECK(sampling.samples < 10'000);  // in 10 s

  sampling.admit(Tokens::whole(1), base::seconds(600));
  sampling.step = 0;
  CHECK(sampling.admit(Tokens::whole(3), base::seconds(1)) == 3);
  CHECK(sampling.step == 0);
}

TEST_CASE("sampled totals are unbiased and within their error, for uneven costs") {
  constexpr std::array<std::int64_t, 4> kCosts{1, 10, 1000, 1};
  constexpr std::array<int, 4> kEvery{1, 7, 500, 900};
  constexpr int kRuns = 40;
  int outside = 0;
  std::array<double, 4> all_counted{};
  std::array<double, 4> all_true{};
  for (std::uint64_t seed = 0; seed < kRuns; ++seed) {
    Sampling sampling{.rng = base::Prng(seed)};
    std::array<double, 4> counted{};
    std::array<double, 4> used{};
    for (int i = 0; i < 30'000; ++i) {
      for (std::size_t key = 0; key < kCosts.size(); ++key) {
        if (i % kEvery[key] == 0) {
          counted[key] +=
              sampling.admit(Tokens::whole(kCosts[key]), std::chrono::microseconds(100));
          used[key] += static_cast<double>(kCosts[key]);
        }
      }
    }
    for (std::size_t key = 0; key < kCosts.size(); ++key) {
      const double error = CostSampler::error_of(counted[key], sampling.step);
      outside += std::abs(counted[key] - used[key]) > error ? 1 : 0;
      all_counted[key] += counted[key];
      all_true[key] += used[key];
    }
    CHECK(CostSampler::error_of(counted[0], sampling.step) < used[0] / 4);
  }
  CHECK(outside <= 2);  // of 160
  for (std::size_t key = 0; key < 3; ++key) {
    CHECK(all_counted[key] == doctest::Approx(all_true[key]).epsilon(0.02));
  }
}

TEST_CASE("the largest costs overflow nothing") {
  Sampling sampling;
  const Tokens most = Tokens::micro(Tokens::kMaxMicro);
  double counted = 0;
  for (int i = 0; i < 100'000; ++i) {
    counted += sampling.admit(most, {});
  }
  CHECK(counted == doctest::Approx(100'000 * most.as_double()).epsilon(0.15));
}

}  // namespace brigade::bucket::cost_sampler_test
