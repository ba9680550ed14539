#include "sim/cluster/loads.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "wire/store_codec.h"

namespace brigade::sim {
namespace {

using base::milliseconds;
using base::seconds;

constexpr const char* kLimit = "api";
constexpr Duration kStart = seconds(6);  // until shards have leaders, and nodes sessions
constexpr Duration kLasts = seconds(20);

using Demands = std::vector<World::Demand>;

// What is to be reached.
struct Goal {
  double percent;
  double messages;
};

// Small clusters show the same with fewer requests.
std::int64_t rate_for(std::size_t nodes) {
  return nodes > 9 ? 20'000 : 2000;
}

std::string number(double value) {
  std::string digits = std::to_string(value);
  digits.erase(digits.find_last_not_of('0') + 1);
  return digits.ends_with('.') ? digits.substr(0, digits.size() - 1) : digits;
}

std::string text(Duration time) {
  return number(std::chrono::duration<double>(time).count()) + " s";
}

World::Demand at_node(std::size_t node, double per_second, Duration from, Duration until) {
  return {.machine = node,
          .per_second = per_second,
          .from = TimePoint(from),
          .until = TimePoint(until)};
}

// Another node each time, with more than one.
std::size_t node_of_turn(std::int64_t turn, std::size_t nodes) {
  return static_cast<std::size_t>(turn) * 7 % nodes;
}

Load make(std::string name, std::size_t nodes, Duration burst, Goal goal) {
  return {.name = std::move(name),
          .nodes = nodes,
          .rate = rate_for(nodes),
          .burst = burst,
          .lasts = kLasts,
          .percent = goal.percent,
          .messages = goal.messages,
          .demands = {}};
}

// One node has `share` of the load, another one after each `period`; the others have equal parts
// of the rest.
struct HotNode {
  double load;  // of the rate
  double share;
  Duration period;
};
Load hot_node(const HotNode& hot, std::size_t nodes, Duration burst, Goal goal) {
  const std::string part = hot.share < 1 ? number(100 * hot.share) + " %" : "all";
  Load load =
      make(number(hot.load) + " r, " + part + " at one node, another every " + text(hot.period),
           nodes, burst, goal);
  load.lasts = std::max(kLasts, hot.period * 6);
  const double rate = hot.load * static_cast<double>(load.rate);
  load.demands = [=](Duration until) {
    Demands demands;
    const double rest = (1 - hot.share) / static_cast<double>(nodes - 1);
    for (std::size_t i = 0; i < nodes && rest > 0; ++i) {
      demands.push_back(at_node(i, rate * rest, Duration{0}, until));
    }
    for (std::int64_t turn = 0; turn * hot.period < until; ++turn) {
      demands.push_back(at_node(node_of_turn(turn, nodes), rate * (hot.share - rest),
                                turn * hot.period, (turn + 1) * hot.period));
    }
    return demands;
  };
  return load;
}

// Where requests with very different costs arrive.
enum class Spread : std::uint8_t { kEven, kSkewed, kOne };

// As a language model service has them: short peaks of many times the mean, silence of any length.
Load costly_bursts(Spread spread, Goal goal) {
  constexpr std::size_t kNodes = 5;
  constexpr std::int64_t kLeast = 10;
  constexpr std::int64_t kMost = 7800;
  constexpr Duration kPeak = milliseconds(60);
  const char* const where = spread == Spread::kEven     ? "even"
                            : spread == Spread::kSkewed ? "skewed"
                                                        : "one node";
  Load load = make("bursts, costs 10..7800, " + std::string(where), kNodes, seconds(1), goal);
  load.rate = 300'000;
  load.lasts = seconds(120);
  const auto rate = static_cast<double>(load.rate);
  load.demands = [=](Duration until) {
    const double mean = (kMost - kLeast) / std::log(static_cast<double>(kMost) / kLeast);
    base::Prng rng(9);
    Demands demands;
    for (Duration from{0}; from < until;) {
      const double drawn = static_cast<double>(rng.below(1000)) / 1000;
      const double per_second = 0.8 * 26 * (0.3 + 0.7 * drawn) * rate / mean;
      double sum = 0;
      for (std::size_t i = 0; i < kNodes; ++i) {
        sum += std::pow(i + 1, -2.0);
      }
      for (std::size_t i = 0; i < kNodes; ++i) {
        const double part = spread == Spread::kEven     ? 1.0 / kNodes
                            : spread == Spread::kSkewed ? std::pow(i + 1, -2.0) / sum
                                                        : static_cast<double>(i == kNodes - 1);
        if (part > 0) {
          demands.push_back(at_node(i, per_second * part, from, from + kPeak));
          demands.back().cost = Tokens::whole(kLeast);
          demands.back().cost_max = Tokens::whole(kMost);
        }
      }
      const double silence = 0.5 / std::pow(1 - drawn * 0.99, 0.7);
      from += kPeak + Duration(static_cast<std::int64_t>(silence * 1e9));
    }
    return demands;
  };
  return load;
}

// 1.2 bursts at 26 times the rate, and a second of silence.
Load burst_after_silence(bool moves, Goal goal) {
  constexpr std::size_t kNodes = 5;
  constexpr std::int64_t kSpeed = 26;
  Load load = make(std::string("1.2 b at 26 r after 1 s, ") + (moves ? "another node" : "one node"),
                   kNodes, seconds(1), goal);
  load.rate = 20'000;
  load.demands = [rate = load.rate, lasts = load.burst * 12 / 10 / kSpeed, moves](Duration until) {
    Demands demands;
    std::int64_t turn = 0;
    for (Duration from{0}; from < until; from += lasts + seconds(1), ++turn) {
      demands.push_back(at_node(moves ? node_of_turn(turn, kNodes) : kNodes - 1,
                                static_cast<double>(rate * kSpeed), from, from + lasts));
    }
    return demands;
  };
  return load;
}

// Every node has requests for an eighth of the time, each at times of its own.
Load on_and_off(std::size_t nodes, Goal goal) {
  constexpr Duration kPeriod = milliseconds(1600);
  constexpr Duration kOn = milliseconds(200);
  Load load = make("0.7 r, each node 0.2 s on, 1.4 s off", nodes, milliseconds(100), goal);
  const double rate = 0.7 * static_cast<double>(load.rate) * 8 / static_cast<double>(nodes);
  load.demands = [=](Duration until) {
    Demands demands;
    for (std::size_t i = 0; i < nodes; ++i) {
      const Duration first = kPeriod * static_cast<std::int64_t>(i * 37 % 101) / 101;
      for (Duration from = first; from < until; from += kPeriod) {
        demands.push_back(at_node(i, rate, from, from + kOn));
      }
    }
    return demands;
  };
  return load;
}

// The k-th busiest node has k^-slope of the busiest one's requests.
Load zipf(double slope, double of_rate, std::size_t nodes, Duration burst, Goal goal) {
  Load load =
      make(number(of_rate) + " r, zipf " + number(slope) + " over nodes", nodes, burst, goal);
  const double rate = of_rate * static_cast<double>(load.rate);
  load.demands = [=](Duration until) {
    std::vector<double> parts;
    double sum = 0;
    for (std::size_t i = 0; i < nodes; ++i) {
      parts.push_back(std::pow((i * 7 + 3) % nodes + 1, -slope));
      sum += parts.back();
    }
    Demands demands;
    for (std::size_t i = 0; i < nodes; ++i) {
      demands.push_back(at_node(i, rate * parts[i] / sum, Duration{0}, until));
    }
    return demands;
  };
  return load;
}

// Little for all nodes, and ten times the rate at two of them for a second of every five.
Load flash_crowd(std::size_t nodes, Goal goal) {
  Load load = make("0.5 r, 10 r more at two nodes 1 s of 5", nodes, milliseconds(100), goal);
  const auto rate = static_cast<double>(load.rate);
  load.demands = [=](Duration until) {
    Demands demands;
    for (std::size_t i = 0; i < nodes; ++i) {
      demands.push_back(at_node(i, 0.5 * rate / static_cast<double>(nodes), Duration{0}, until));
    }
    std::int64_t turn = 0;
    for (Duration from = seconds(4); from < until; from += seconds(5), ++turn) {
      const std::size_t first = node_of_turn(turn, nodes);
      demands.push_back(at_node(first, 5 * rate, from, from + seconds(1)));
      demands.push_back(at_node((first + 1) % nodes, 5 * rate, from, from + seconds(1)));
    }
    return demands;
  };
  return load;
}

constexpr std::array kPeriods{seconds(5), seconds(1), milliseconds(200)};

void add_hot_nodes(std::vector<Load>& loads) {
  struct Row {
    double load;
    double share;
    std::size_t nodes;
    std::int64_t burst_ms;
    std::array<Goal, kPeriods.size()> goals;
  };
  constexpr std::array kRows{
      Row{2, 1, 3, 200, {{{99.4, 0.03}, {99.2, 0.04}, {98.2, 0.10}}}},
      Row{2, 1, 5, 100, {{{99.1, 0.04}, {98.5, 0.05}, {97.8, 0.14}}}},
      Row{2, 1, 32, 200, {{{99.1, 0.01}, {99.1, 0.02}, {98.4, 0.02}}}},
      Row{2, 1, 100, 100, {{{99.3, 0.04}, {98.9, 0.04}, {97.9, 0.05}}}},
      Row{2, 1, 100, 500, {{{99.7, 0.04}, {99.4, 0.04}, {98.4, 0.05}}}},
      Row{0.9, 0.8, 3, 100, {{{100, 0.05}, {99.9, 0.07}, {99.5, 0.10}}}},
      Row{0.9, 0.8, 5, 100, {{{99.9, 0.12}, {99.8, 0.12}, {99.5, 0.24}}}},
      Row{0.9, 0.8, 32, 100, {{{99.5, 0.10}, {99.5, 0.12}, {99.7, 0.14}}}},
      Row{0.9, 0.8, 100, 100, {{{99.5, 0.31}, {99.5, 0.30}, {99.1, 0.33}}}},
      Row{0.9, 0.8, 100, 200, {{{99.8, 0.19}, {99.7, 0.20}, {99.7, 0.21}}}},
  };
  for (const Row& row : kRows) {
    for (std::size_t i = 0; i < kPeriods.size(); ++i) {
      loads.push_back(hot_node({.load = row.load, .share = row.share, .period = kPeriods[i]},
                               row.nodes, milliseconds(row.burst_ms), row.goals[i]));
    }
  }
}

// In steps, if there are to be any. Raft fails at the begin of every ten seconds, if it does.
std::vector<LoadStep> run(World& world, const Load& load, TimePoint begin, Duration step) {
  std::vector<LoadStep> steps;
  const Duration length = step > Duration::zero() ? step : milliseconds(500);
  for (Duration at{0}; at < load.lasts && world.broken().empty(); at += length) {
    world.cut_raft(load.raft_fails && at % seconds(10) < seconds(1));
    const Totals before = world.totals();
    world.run(begin + std::min(at + length, load.lasts));
    const Totals& after = world.totals();
    steps.push_back({.from = kWarmUp + at,
                     .admitted = after.admitted - before.admitted,
                     .central = after.central - before.central,
                     .messages = after.messages - before.messages});
  }
  return steps;
}

// The first request comes some time after `from`, as the next ones after each other.
void place(World& world, const Load& load, TimePoint begin, base::Prng& rng) {
  for (World::Demand demand : load.demands(kWarmUp + load.lasts)) {
    const double drawn = (static_cast<double>(rng.below(1U << 30U)) + 1) / (1U << 30U);
    const Duration first(static_cast<std::int64_t>(-std::log(drawn) * 1e9 / demand.per_second));
    demand.limit = kLimit;
    demand.from = begin + demand.from.time_since_epoch() + first;
    demand.until = begin + std::min(demand.until.time_since_epoch(), kWarmUp + load.lasts);
    if (demand.from < demand.until) {
      world.load(demand);
    }
  }
}

}  // namespace

std::vector<Load> all_loads() {
  std::vector<Load> loads;
  add_hot_nodes(loads);
  loads.push_back(
      hot_node({.load = 2, .share = 1, .period = seconds(1)}, 5, seconds(1), {99.6, 0.10}));
  for (const std::size_t nodes : {std::size_t{5}, std::size_t{32}}) {
    for (const Duration period : {seconds(1), seconds(5)}) {
      Load load = hot_node({.load = 0.9, .share = 0.8, .period = period}, nodes, milliseconds(500),
                           {100, 0.12});
      load.name += ", Raft fails";
      load.lasts = seconds(60);
      load.raft_fails = true;
      loads.push_back(std::move(load));
    }
  }
  loads.push_back(costly_bursts(Spread::kEven, {95.5, 0.69}));
  loads.push_back(costly_bursts(Spread::kSkewed, {96.8, 0.67}));
  loads.push_back(costly_bursts(Spread::kOne, {99.8, 0.22}));
  loads.push_back(burst_after_silence(false, {99.9, 0.002}));
  loads.push_back(burst_after_silence(true, {98.2, 0.003}));
  loads.push_back(on_and_off(3, {94.9, 0.11}));
  loads.push_back(on_and_off(5, {94.6, 0.13}));
  loads.push_back(on_and_off(32, {99.6, 0.06}));
  loads.push_back(on_and_off(100, {98.1, 0.23}));
  loads.push_back(flash_crowd(32, {97, 0.12}));
  loads.push_back(zipf(1.2, 0.9, 32, milliseconds(100), {100, 0.07}));
  loads.push_back(zipf(1.2, 1.5, 100, milliseconds(100), {99.2, 0.32}));
  loads.push_back(zipf(0, 1.5, 32, milliseconds(500), {99.6, 0.15}));
  return loads;
}

LoadResult run_load(const Load& load, std::uint64_t seed, Duration step) {
  const wire::StoreCodec codec;
  // As processes have it in one data centre: half a millisecond there and back.
  World world({.machines = load.nodes,
               .founders = std::min<std::size_t>(load.nodes, 5),
               .shards = 8,
               .seed = seed,
               .gossip_every = seconds(1),
               .faults = {.delay_min = std::chrono::microseconds(240),
                          .delay_max = std::chrono::microseconds(20)}},
              codec);
  bucket::LimitSpec spec;
  spec.name = kLimit;
  spec.rate = base::Rate::per_second(load.rate);
  spec.burst = spec.rate.over(load.burst);
  spec.lend.enabled = load.lends;
  world.declare(spec);
  const TimePoint begin = world.now() + kStart;
  base::Prng rng(seed);
  place(world, load, begin, rng);
  world.run(begin + kWarmUp);
  const Totals before = world.totals();
  std::vector<LoadStep> steps = run(world, load, begin + kWarmUp, step);
  const Totals& after = world.totals();
  const double central = (after.central - before.central).as_double();
  const auto decided = static_cast<double>(after.admissions - before.admissions);
  return {
      .broken = world.broken(),
      .percent = 100 * (after.admitted - before.admitted).as_double() / std::max(central, 1.0),
      .worst = 1 + after.worst.as_double() / spec.burst.as_double(),
      .messages = static_cast<double>(after.messages - before.messages) / std::max(decided, 1.0),
      .requests = after.requests,
      .events = after.events,
      .hash = after.hash,
      .steps = std::move(steps)};
}

}  // namespace brigade::sim
