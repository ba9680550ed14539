// What `brigade explain` prints.
#pragma once

#include "cli/api_call.h"

namespace brigade::cli {

// Of GET /v1/explain/LIMIT. It fails if the bucket could not be read, and prints what is known.
Outcome explain_outcome(const json& answer);
// The same of GET /v1/explain, for each limit of a key.
Outcome explain_key_outcome(const json& answer);
// Only the use, for `brigade usage --key`. Requires: the explanation has `use`.
std::string use_text(const json& answer);

}  // namespace brigade::cli
