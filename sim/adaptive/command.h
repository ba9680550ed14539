// `brigade-sim adaptive`: adaptive limits in front of services whose capacity changes.
#pragma once

#include <cstdint>
#include <string>

#include <CLI/CLI.hpp>

namespace brigade::sim::adaptive {

struct Options {
  std::string rows;          // only those whose name contains this
  std::uint64_t random = 0;  // this many random worlds in place of the rows
  std::uint64_t first = 1;
  std::uint64_t seeds = 1;
  std::string only;    // "slots" or "rate"; empty: both
  bool quick = false;  // random worlds run without a cluster
  bool list = false;
  bool trace = false;
  bool plot = false;
};

void declare(CLI::App& command, Options& options);
// Exit code: 0, also if a target is missed; 10 if an invariant broke; 2 if there is no such row.
int run(const Options& options);

}  // namespace brigade::sim::adaptive
