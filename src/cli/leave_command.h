// `brigade leave`: a running node leaves its cluster for good.
#pragma once

#include <CLI/CLI.hpp>

namespace brigade::cli {

void add_leave_command(CLI::App& app, int& exit_code);

}  // namespace brigade::cli
