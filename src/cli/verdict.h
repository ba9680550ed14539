// Whether a cluster is well, and what to do if it is not: the lines that open `brigade status`.
#pragma once

#include <string>

#include "cli/json_read.h"

namespace brigade::cli {

// A line that begins with `healthy`, `degraded` or `failing`. Each problem follows with its remedy.
std::string verdict_text(const json& status);

}  // namespace brigade::cli
