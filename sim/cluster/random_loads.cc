// Loads that nobody chose: what was tuned with the table must hold for these, too.
#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <utility>

#include "base/prng.h"
#include "sim/cluster/loads.h"

namespace brigade::sim {
namespace {

double uniform(base::Prng& rng, double from = 0, double to = 1) {
  return from + (to - from) * static_cast<double>(rng.below(1U << 30U)) / (1U << 30U);
}

Duration in_seconds(double time) {
  return Duration(static_cast<std::int64_t>(time * 1e9));
}

// What is constant for one of them.
struct Drawn {
  std::uint64_t number = 0;
  std::size_t nodes = 0;
  double per_second = 0;  // requests, while there are any
  double skew = 0;        // 0: all nodes have the same
  double silent = 0;      // part of the periods without requests
  Duration period{0};     // after which other nodes are busy
  std::int64_t cost_max = 1;
};

std::vector<World::Demand> demands_of(const Drawn& drawn, Duration until) {
  std::vector<World::Demand> demands;
  std::uint64_t turn = 0;
  for (Duration from{0}; from < until; from += drawn.period, ++turn) {
    base::Prng rng(drawn.number * 1'000'003 + turn);
    if (uniform(rng) < drawn.silent) {
      continue;
    }
    std::vector<double> parts;
    double sum = 0;
    for (std::size_t i = 0; i < drawn.nodes; ++i) {
      parts.push_back(std::pow(static_cast<double>(rng.below(drawn.nodes) + 1), -drawn.skew));
      sum += parts.back();
    }
    for (std::size_t i = 0; i < drawn.nodes; ++i) {
      demands.push_back({.machine = i,
                         .cost_max = Tokens::whole(drawn.cost_max),
                         .per_second = drawn.per_second * parts[i] / sum,
                         .from = TimePoint(from),
                         .until = TimePoint(from + drawn.period)});
    }
  }
  return demands;
}

}  // namespace

Load random_load(std::uint64_t number) {
  constexpr std::array<std::size_t, 4> kNodes{4, 7, 12, 50};
  base::Prng rng(number);
  Drawn drawn{.number = number, .nodes = kNodes.at(rng.below(kNodes.size()))};
  Load load{.nodes = drawn.nodes,
            .rate = drawn.nodes > 10 ? 20'000 : 3000,
            .burst = in_seconds(0.05 * std::pow(40, uniform(rng))),
            .lasts = base::seconds(25),
            .percent = 99.5,
            .messages = 0.13,
            .demands = {}};
  const double of_rate = 0.3 * std::pow(10, uniform(rng));
  drawn.skew = uniform(rng, 0, 2.5);
  drawn.period = in_seconds(0.1 * std::pow(60, uniform(rng)));
  drawn.silent = std::max(0.0, uniform(rng, -0.9, 0.9));
  const double burst =
      static_cast<double>(load.rate) * static_cast<double>(load.burst.count()) / 1e9;
  if (uniform(rng) < 0.3) {
    drawn.cost_max = std::clamp<std::int64_t>(static_cast<std::int64_t>(burst / 30), 2, 60);
  }
  const auto most = static_cast<double>(drawn.cost_max);
  const double mean_cost = drawn.cost_max > 1 ? (most - 1) / std::log(most) : 1;
  drawn.per_second = of_rate * static_cast<double>(load.rate) / (1 - drawn.silent) / mean_cost;
  std::array<char, 80> name{};
  std::snprintf(name.data(), name.size(),
                "%llu: %.2f r, skew %.1f, %.1f s, %.0f %% silent, cost %lld",
                static_cast<unsigned long long>(number), of_rate, drawn.skew,
                std::chrono::duration<double>(drawn.period).count(), 100 * drawn.silent,
                static_cast<long long>(drawn.cost_max));
  load.name = name.data();
  load.demands = [drawn](Duration until) { return demands_of(drawn, until); };
  return load;
}

}  // namespace brigade::sim
