// The process of `brigade node`.
#pragma once

#include "app/options.h"

namespace brigade::app {

// Until a signal stops it; the process's exit code (docs/reference/node.md). Prints what is wrong.
int run_node(const NodeOptions& options);

}  // namespace brigade::app
