// `brigade ratelimit`: a node that is started as envoyproxy/ratelimit is, by environment variables.
#pragma once

#include <functional>
#include <string>

#include "app/options.h"
#include "base/result.h"

namespace brigade::app {

// The value of a variable; empty when it is not set.
using Environment = std::function<std::string(const char* name)>;
std::string process_environment(const char* name);

// Puts what the variables say into `options`; flags win over it later. An error names a variable
// without which the service would be unreachable or unprotected. Others that cannot be honoured are
// named in `options.envoy.warnings`.
base::Status read_ratelimit_environment(const Environment& environment, NodeOptions& options);

// Call after the flags are read. Replicas that shared a Redis or a Memcached must form a cluster,
// or say with `--expect 1` that there is only one.
base::Status settle_replicas(const Environment& environment, NodeOptions& options);

}  // namespace brigade::app
