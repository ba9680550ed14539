// `brigade-sim policies`: what Brigade and other ways to keep a limit admit under the same loads.
#pragma once

#include <cstddef>
#include <string>

#include <CLI/CLI.hpp>

namespace brigade::sim {

struct PoliciesOptions {
  std::string rows;       // only loads whose name contains this
  std::size_t nodes = 5;  // only those with so many nodes
  bool csv = false;
};

void declare(CLI::App& command, PoliciesOptions& options);
// Exit code: 0 held, 10 Brigade's guarantee broke, 2 no such row.
int run(const PoliciesOptions& options);

}  // namespace brigade::sim
