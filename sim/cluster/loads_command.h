// `brigade-sim loads`: a table of loads, each beside one bucket without delay.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <CLI/CLI.hpp>

namespace brigade::sim {

struct LoadsOptions {
  std::string rows;       // only those whose name contains this
  std::size_t nodes = 0;  // only those with so many nodes; 0: up to nodes_max
  bool all = false;
  std::uint64_t random = 0;  // so many random loads in place of the table
  bool list = false;
  bool csv = false;
  std::uint64_t first = 1;
  std::uint64_t seeds = 1;
  std::int64_t steps = 0;    // above 0: tells what happened in each of so many milliseconds
  std::int64_t seconds = 0;  // 0: as long as the load says
};

void declare(CLI::App& command, LoadsOptions& options);
// Exit code: 0 held, 10 the guarantee broke, 2 no such row.
int run(const LoadsOptions& options);

}  // namespace brigade::sim
