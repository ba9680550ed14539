// What --help and `brigade help` print: the commands in groups, and examples of each.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <CLI/CLI.hpp>

#include "cli/api_call.h"

namespace brigade::cli {

// Call it before commands are added: they inherit the format.
void format_help(CLI::App& app);

// Command lines for a command such as "brigade limit apply". For "brigade limit", those of the
// commands below it.
std::vector<std::string_view> examples_of(const std::string& command);

// The help of the command that these words name, or what is wrong with them.
Outcome help_outcome(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace brigade::cli
