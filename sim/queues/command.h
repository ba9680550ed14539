// `brigade-sim queues`: workers that wait for limits, beside one central queue.
#pragma once

#include <cstdint>
#include <string>

#include <CLI/CLI.hpp>

namespace brigade::sim::queues {

struct Options {
  std::uint64_t first = 1;
  std::uint64_t seeds = 10;
  std::string bug;
  bool trace = false;
};

void declare(CLI::App& command, Options& options);
// Exit code: 0, or 10 if a seed broke a rule.
int run(const Options& options);

}  // namespace brigade::sim::queues
