// `brigade-sim traffic`: what nodes send to each other, in clusters of several sizes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include <CLI/CLI.hpp>

namespace brigade::sim {

struct TrafficOptions {
  std::vector<std::size_t> nodes{10, 100, 490, 1000};
  std::int64_t rate = 200;      // of the limit, tokens per second and node
  std::int64_t burst_ms = 500;  // of the limit, as time of its rate
  double load = 0.9;            // requests, of the rate
  std::int64_t seconds = 5;     // simulated, that are measured
  std::uint64_t seed = 1;
};

void declare(CLI::App& command, TrafficOptions& options);
// Exit code: 0 held, 10 the guarantee broke.
int run(const TrafficOptions& options);

}  // namespace brigade::sim
