#include "sim/servers/farm.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <numeric>

#include "sim/adaptive/dice.h"

namespace brigade::sim::servers {
namespace {

constexpr std::size_t kWarmUp = 15;
constexpr std::size_t kCalm = 25;
constexpr double kSlowestWork = 1.5;  // so that a phase has ten in a row
constexpr std::size_t kTroubleLasts = 15;
constexpr std::array kTroubleNames{"calm",   "slow", "neighbour", "memory",         "network",
                                   "stalls", "hang", "hot",       "all overloaded", "all slow"};
constexpr std::array kScareNames{"calm",          "slow database", "failing partner", "hang-ups",
                                 "event streams", "exports",       "heap and job"};

// From 2 to 20 times. The visitors of such a service wait longer.
void slow_down(Phase& phase, adaptive::Dice& dice, const Farm& farm) {
  phase.factor = std::min(dice.uniform(2, 20), kSlowestWork / farm.work);
  phase.patience = std::max(1.0, 4 * phase.factor / farm.deadline);
}

Phase draw_scare(adaptive::Dice& dice, const Farm& farm) {
  Phase phase{.seconds = kTroubleLasts,
              .scare = static_cast<Scare>(1 + dice.index(kScareNames.size() - 1))};
  // With blocking workers, slow requests do make a queue.
  phase.scare = farm.blocking ? Scare::kResources : phase.scare;
  SideRoute route{.name = name_of(phase.scare),
                  .traffic = dice.log_uniform(0.5, 3),
                  .seconds = dice.uniform(1, 3),
                  .cut_short = true};
  switch (phase.scare) {
    case Scare::kSlowDatabase:
      slow_down(phase, dice, farm);
      return phase;
    case Scare::kNone:
    case Scare::kResources:
      return phase;
    case Scare::kFailingPartner:
      route.sigma = 0;
      if (farm.names_routes) {  // and another partner takes ever longer
        phase.side_routes.push_back(
            {.name = "creep", .traffic = 1, .seconds = 0.03, .rise = route.seconds / 10});
      }
      break;
    case Scare::kHangUps:
      route.seconds /= 4;
      if (farm.names_routes) {  // and one visitor's pages take ever longer
        phase.side_routes.push_back({.name = "page",
                                     .traffic = route.traffic,
                                     .seconds = 0.1,
                                     .rise = route.seconds,
                                     .visitor = "ann"});
      }
      break;
    case Scare::kEventStreams:
      route.streams = true;
      break;
    case Scare::kExports:
      route.cut_short = false;
      if (farm.names_routes) {  // and one visitor's requests queue for a row of its own
        phase.side_routes.push_back({.name = "cart", .traffic = 0.03, .seconds = 0.1});
        phase.side_routes.push_back({.name = "cart",
                                     .traffic = route.traffic,
                                     .seconds = 0.1,
                                     .visitor = "ann",
                                     .has_lock = true});
      }
      break;
  }
  phase.side_routes.push_back(route);
  return phase;
}

Phase draw_trouble(adaptive::Dice& dice, const Farm& farm) {
  Phase phase{.seconds = kTroubleLasts, .server = dice.index(farm.workers.size())};
  // Without reports, a hang is like a calm phase to the node.
  while (phase.trouble == Trouble::kNone || (phase.trouble == Trouble::kHang && !farm.reports)) {
    phase.trouble = static_cast<Trouble>(dice.index(kTroubleNames.size()));
  }
  // A slow request can still be answered in time.
  phase.factor = dice.uniform(2, std::min(4.0, farm.deadline / 2));
  const bool is_slow = phase.trouble == Trouble::kSlow || phase.trouble == Trouble::kAllSlow;
  if (is_slow && farm.reports && dice.chance(0.6)) {
    slow_down(phase, dice, farm);
  }
  return phase;
}

}  // namespace

const char* name_of(Trouble trouble) {
  return kTroubleNames.at(static_cast<std::size_t>(trouble));
}

const char* name_of(Scare scare) {
  return kScareNames.at(static_cast<std::size_t>(scare));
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
                "cpu %.1f, limit %.0fx%s%s%s%s",
                workers.size(), fewest, most, 1000 * work, sigma, deadline, cpu, limit,
                reports ? ", reports" : "", names_routes ? ", routes" : "",
                blocking ? ", blocking" : "", retries ? ", retries" : "");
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
  farm.phases = {{.seconds = kWarmUp}};
  if (farm.reports) {
    farm.names_routes = dice.chance(0.7);
    farm.blocking = farm.names_routes && dice.chance(0.3);
    farm.phases.push_back(draw_scare(dice, farm));
    farm.phases.push_back(draw_scare(dice, farm));
    farm.phases.push_back({.seconds = kWarmUp});
  }
  for (int troubles = 0; troubles < 3; ++troubles) {
    farm.phases.push_back(draw_trouble(dice, farm));
    farm.phases.push_back({.seconds = kCalm});
  }
  farm.page_routes = 1 + 2 * dice.index(3);
  if (farm.blocking) {
    // Such a worker never learns that its visitor has left, so deadlines are those of people.
    farm.deadline = std::max(farm.deadline, 2 / farm.work);
  } else if (farm.names_routes) {
    const SideRoute cached{.name = "cached", .traffic = dice.uniform(0.1, 1), .seconds = 0.003};
    for (Phase& phase : farm.phases) {
      phase.side_routes.push_back(cached);
      phase.side_routes.push_back({.name = "report", .traffic = 0.1, .seconds = 2});
    }
  }
  return farm;
}

Farm chart_farm() {
  const Phase calm{.seconds = kWarmUp};
  return {.workers = {45, 37, 29, 21, 13},
          .loads = std::vector(5, 0.6),
          .phases = {calm,
                     {.trouble = Trouble::kSlow, .seconds = 20, .server = 0, .factor = 4},
                     calm,
                     {.trouble = Trouble::kMemory, .seconds = 20, .server = 1, .factor = 3},
                     calm,
                     {.trouble = Trouble::kHot, .seconds = 20, .server = 3, .factor = 2},
                     calm}};
}

}  // namespace brigade::sim::servers
