#include "sim/servers/farm.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <numeric>

#include "sim/adaptive/dice.h"

namespace brigade::sim::servers {
namespace {

constexpr Phase kWarmUp{.seconds = 15};
constexpr Phase kCalm{.seconds = 25};
constexpr std::size_t kTroubleLasts = 15;
constexpr std::array kTroubleNames{"calm",   "slow", "neighbour", "memory",         "network",
                                   "stalls", "hang", "hot",       "all overloaded", "all slow"};

Phase draw_trouble(adaptive::Dice& dice, const Farm& farm) {
  Phase phase{.seconds = kTroubleLasts, .server = dice.index(farm.workers.size())};
  // Only reports can show a hang.
  while (phase.trouble == Trouble::kNone || (phase.trouble == Trouble::kHang && !farm.reports)) {
    phase.trouble = static_cast<Trouble>(dice.index(kTroubleNames.size()));
  }
  // A slow request can still be answered in time.
  phase.factor = dice.uniform(2, std::min(4.0, farm.deadline / 2));
  return phase;
}

}  // namespace

const char* name_of(Trouble trouble) {
  return kTroubleNames.at(static_cast<std::size_t>(trouble));
}

double Phase::slowdown_of(std::size_t number) const {
  const Trouble own = trouble_of(number);
  const bool as_fast = own == Trouble::kNone || own == Trouble::kHang || own == Trouble::kHot ||
                       own == Trouble::kAllOverloaded;
  return as_fast ? 1 : factor;
}

double Farm::capacity() const {
  return std::accumulate(workers.begin(), workers.end(), 0.0) / work;
}

std::vector<double> Farm::demands(const Phase& phase) const {
  std::vector<double> all;
  for (std::size_t server = 0; server < workers.size(); ++server) {
    const Trouble own = phase.trouble_of(server);
    const bool flooded = own == Trouble::kHot || own == Trouble::kAllOverloaded;
    all.push_back(capacity(server) * (flooded ? phase.factor : loads[server]));
  }
  return all;
}

adaptive::Scenario Farm::service() const {
  adaptive::Scenario scenario;
  scenario.phases.emplace_back();
  scenario.workers = 1;
  scenario.work = work;
  scenario.sigma = sigma;
  scenario.deadline = deadline;
  scenario.nodes = workers.size();
  return scenario;
}

bucket::LimitSpec Farm::declared() const {
  bucket::LimitSpec spec;
  spec.name = adaptive::kLimit;
  spec.burst = base::Tokens::whole(std::lround(limit * capacity()));
  spec.set_rate({.amount = spec.burst, .period = base::seconds(1)});
  spec.adapt.per_node = true;
  return spec;
}

std::string Farm::describe() const {
  const auto [fewest, most] = std::ranges::minmax(workers);
  std::array<char, 200> text{};
  std::snprintf(text.data(), text.size(),
                "%zu servers of %.0f to %.0f workers, %.0f ms, sigma %.1f, deadline %.0fx, "
                "cpu %.1f, limit %.0fx%s%s",
                workers.size(), fewest, most, 1000 * work, sigma, deadline, cpu, limit,
                reports ? ", reports" : "", retries ? ", retries" : "");
  return text.data();
}

Farm draw_farm(std::uint64_t seed) {
  adaptive::Dice dice(seed);
  Farm farm;
  farm.seed = seed;
  farm.work = dice.log_uniform(0.03, 0.4);
  farm.sigma = dice.uniform(0.1, 0.7);
  farm.deadline = dice.log_uniform(5, 20);
  farm.limit = dice.chance(0.6) ? 1 : 3;
  farm.reports = dice.chance(0.7);
  farm.retries = dice.chance(0.5);
  // Workers that mostly wait leave no trace in the load, so only reports can show their queue.
  farm.cpu = farm.reports && dice.chance(0.4) ? 0.3 : 1;
  const double typical = dice.log_uniform(20, 100);  // requests per second
  const double skew = dice.uniform(0, 0.2);
  for (std::size_t count = 3 + dice.index(6); count > 0; --count) {
    farm.workers.push_back(std::ceil(typical * dice.log_uniform(0.5, 2) * farm.work) + 1);
    farm.loads.push_back(0.6 + dice.uniform(-skew, skew));
  }
  farm.phases = {kWarmUp};
  for (int troubles = 0; troubles < 3; ++troubles) {
    farm.phases.push_back(draw_trouble(dice, farm));
    farm.phases.push_back(kCalm);
  }
  return farm;
}

Farm chart_farm() {
  constexpr Phase kBetween{.seconds = 15};
  return {.workers = {45, 37, 29, 21, 13},
          .loads = std::vector(5, 0.6),
          .phases = {kWarmUp,
                     {.trouble = Trouble::kSlow, .seconds = 20, .server = 0, .factor = 4},
                     kBetween,
                     {.trouble = Trouble::kMemory, .seconds = 20, .server = 1, .factor = 3},
                     kBetween,
                     {.trouble = Trouble::kHot, .seconds = 20, .server = 3, .factor = 2},
                     kBetween}};
}

}  // namespace brigade::sim::servers
