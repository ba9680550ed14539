// How far a cluster's nodes have come with a new keys file.
#pragma once

#include "cli/api_call.h"

namespace brigade::cli {

// A table of GET /v1/keys, and what is left to do. Exit code 1 until all live members have the same
// newest key and use it.
Outcome keys_outcome(const json& answer);

}  // namespace brigade::cli
