// The man page brigade(1), made from the command line.
#pragma once

#include <string>

#include "cli/command_tree.h"

namespace brigade::cli {

// `version`: what --version prints.
std::string man_page(const CommandText& brigade, const std::string& version);

}  // namespace brigade::cli
