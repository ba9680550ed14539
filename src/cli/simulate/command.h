// `brigade simulate`: what limits would have refused of a log, without a cluster.
#pragma once

#include <CLI/CLI.hpp>

namespace brigade::simulate {

// Requires: `exit_code` outlives the parse.
void add_simulate_command(CLI::App& app, int& exit_code);

}  // namespace brigade::simulate
