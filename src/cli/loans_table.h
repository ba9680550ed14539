// The end of `brigade buckets`: who lends to whom, and the circuit breakers between them.
#pragma once

#include <string>

#include "cli/json_read.h"

namespace brigade::cli {

// `limit`: the reply of GET /v1/buckets/LIMIT. Begins with an empty line, unless it is empty.
std::string loans_text(const json& limit);

}  // namespace brigade::cli
