// The command line of the program: `brigade node` and every client command.
#pragma once

#include <string>

namespace brigade::program {

// Does what the arguments say; the process's exit code (docs/reference/node.md). `version`: what
// --version prints.
int run_program(int argc, char** argv, const std::string& version);

}  // namespace brigade::program
