// Shell completions, made from the command line.
#pragma once

#include <string>

#include "cli/command_tree.h"

namespace brigade::cli {

// `shell`: bash, zsh or fish.
std::string completions(const CommandText& brigade, const std::string& shell);

}  // namespace brigade::cli
