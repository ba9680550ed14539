// envoyproxy/ratelimit writes no files, so its deployments often have no writable working
// directory. `brigade ratelimit` then looks for another place for its data.
#pragma once

#include "app/envoy/ratelimit_environment.h"
#include "app/options.h"

namespace brigade::app {

// Changes `options.data` if it cannot be written and another place can, and adds a warning.
// Requires: the operator did not choose `options.data`.
void fall_back_to_writable_data(const Environment& environment, NodeOptions& options);

}  // namespace brigade::app
