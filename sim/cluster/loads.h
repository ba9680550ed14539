// Loads at one shared limit that move between nodes or come in bursts: how much does a cluster
// admit, beside one bucket without delay, and how many messages does it need for that?
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "sim/cluster/world.h"

namespace brigade::sim {

// Of a load, before it is measured.
inline constexpr Duration kWarmUp = base::seconds(3);

struct Load {
  std::string name;
  std::size_t nodes = 5;
  std::int64_t rate = 2000;  // of the limit, tokens per second
  Duration burst{0};         // of the limit, as time of its rate
  Duration lasts{0};         // what is measured
  // What is to be reached: percent of one bucket without delay, messages per admitted request.
  double percent = 0;
  double messages = 0;
  bool lends = true;        // nodes lend tokens to each other
  bool raft_fails = false;  // for one second of every ten: nobody leads the limit's shard for long
  // The requests from time 0 until this time after it, whatever their limit is called.
  std::function<std::vector<World::Demand>(Duration until)> demands;
};

// By kind of load, then by nodes.
std::vector<Load> all_loads();
// Another one for each number; its goal is the median of such loads.
Load random_load(std::uint64_t number);

// What happened in one step of the measurement.
struct LoadStep {
  Duration from{0};  // since the load began
  Tokens admitted;
  Tokens central;
  std::uint64_t messages = 0;
};
struct LoadResult {
  std::string broken;  // empty: W <= b held
  double percent = 0;  // of what one bucket without delay admits
  double worst = 0;    // the largest W, in bursts: the limit held up to 1
  double messages = 0;
  std::uint64_t requests = 0;
  std::uint64_t events = 0;
  std::uint64_t hash = 0;
  std::vector<LoadStep> steps;
};
// Measures after some seconds of the same load.
// `step`: above 0: tells what happened in each.
LoadResult run_load(const Load& load, std::uint64_t seed, Duration step = Duration{0});

}  // namespace brigade::sim
