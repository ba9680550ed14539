// States a promise of load shedding as a rate over many runs, each with a seed of its own.
//
// BRIGADE_FIRST_SEED chooses other seeds. BRIGADE_RUNS=2000 takes a larger sample, and prints each
// rate with the tightest bound that the sample supports. Set bounds from that output only.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <initializer_list>
#include <map>
#include <numeric>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

namespace brigade::adapt::rates {

constexpr std::uint64_t kRuns = 200;
// Sanitizers look for errors of memory, which do not hide in rare seeds. Fewer runs vary more.
#ifdef BRIGADE_SANITIZED
constexpr std::uint64_t kUsualRuns = 40;
constexpr double kSlack = 0.15;
#else
constexpr std::uint64_t kUsualRuns = kRuns;
constexpr double kSlack = 0;
#endif

// The losses of one promise in each run, from 0 to 1.
struct Sample {
  std::vector<double> losses;
  double allowed = 0;  // their mean
  bool is_gain = false;
};
using Samples = std::map<std::string, Sample>;

class Run {
 public:
  Run(std::uint64_t seed, Samples& samples) : seed_(seed), variant_(seed), samples_(&samples) {}

  [[nodiscard]] std::uint64_t seed() const { return seed_; }
  // Consecutive seeds go through all combinations of a scene's choices.
  template <typename Choice>
  Choice pick(std::initializer_list<Choice> choices) {
    const std::uint64_t index = variant_ % choices.size();
    variant_ /= choices.size();
    return std::span(choices)[index];
  }

  // These two bound the mean of `part` over all runs.
  void at_least(double bound, const std::string& what, double part) {
    note(what, {.losses = {1 - part}, .allowed = 1 - bound, .is_gain = true});
  }
  void at_most(double bound, const std::string& what, double part) {
    note(what, {.losses = {part}, .allowed = bound});
  }
  // These two bound the part of the runs in which something is true.
  void mostly(double bound, const std::string& what, bool is_true) {
    at_least(bound, what, is_true ? 1 : 0);
  }
  void seldom(double bound, const std::string& what, bool is_true) {
    at_most(bound, what, is_true ? 1 : 0);
  }

 private:
  void note(const std::string& what, Sample one) {
    const double loss = std::clamp(one.losses.back(), 0.0, 1.0);
    one.losses.clear();
    samples_->try_emplace(what, std::move(one)).first->second.losses.push_back(loss);
  }

  std::uint64_t seed_;
  std::uint64_t variant_;
  Samples* samples_;
};

inline double mean_of(const std::vector<double>& values) {
  return std::accumulate(values.begin(), values.end(), 0.0) / static_cast<double>(values.size());
}

// The mean of kRuns new losses exceeds this with a chance of under 0.01 %, by Chernoff's bound. For
// losses of 0 or 1, that bounds the binomial tail. It allows for the sample's own error, and adds
// two total losses for what the sample was too small to show.
inline double supported_bound(std::vector<double> losses) {
  const double runs = 1 / (1.0 / kRuns + 1 / static_cast<double>(losses.size()));
  losses.insert(losses.end(), 2, 1.0);
  double bound = 1;
  std::vector<double> powers(losses.size());
  for (int step = 1; step <= 200; ++step) {
    const double tilt = step / 20.0;
    std::ranges::transform(losses, powers.begin(),
                           [tilt](double loss) { return std::exp(tilt * loss); });
    bound = std::min(bound, (std::log(mean_of(powers)) + std::log(1e4) / runs) / tilt);
  }
  return std::ceil(200 * bound) / 200;
}

inline std::uint64_t from_environment(const char* name, std::uint64_t otherwise) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): these tests have one thread.
  const char* const text = std::getenv(name);
  return text != nullptr ? std::stoull(text) : otherwise;
}

// Plays the scene once for each seed, and checks the promises that it has stated.
inline void over_seeds(const std::function<void(Run&)>& scene) {
  const std::uint64_t first = from_environment("BRIGADE_FIRST_SEED", 1);
  const std::uint64_t runs = from_environment("BRIGADE_RUNS", kUsualRuns);
  Samples samples;
  for (std::uint64_t seed = first; seed < first + runs; ++seed) {
    Run run(seed, samples);
    scene(run);
  }
  REQUIRE_FALSE(samples.empty());
  for (const auto& promise : samples) {
    const Sample& sample = promise.second;
    const auto shown = [&](double loss) { return sample.is_gain ? 1 - loss : loss; };
    const double loss = mean_of(sample.losses);
    if (runs > kRuns) {
      MESSAGE(promise.first, ": ", shown(loss), " supports ",
              shown(supported_bound(sample.losses)));
    }
    CHECK_MESSAGE(loss <= sample.allowed + kSlack + 1e-9, promise.first, ": ", shown(loss),
                  ", with a bound of ", shown(sample.allowed), ", from seed ", first);
  }
}

}  // namespace brigade::adapt::rates
