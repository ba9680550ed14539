// `brigade-sim servers`: a limit with ceilings in front of servers that get into trouble.
#pragma once

#include <cstdint>

#include <CLI/CLI.hpp>

namespace brigade::sim::servers {

struct Options {
  std::uint64_t first = 1;
  std::uint64_t seeds = 10;
  std::uint64_t may_miss = 0;
  bool trace = false;
  bool plot = false;
};

void declare(CLI::App& command, Options& options);
// Exit code: 0, or 10 if a seed broke a promise.
int run(const Options& options);

}  // namespace brigade::sim::servers
