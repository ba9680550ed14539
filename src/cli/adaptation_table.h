// What limits with slots or `adapt` allow now and why, for `limits`, `status`, `buckets` and `top`.
#pragma once

#include <string>
#include <vector>

#include "cli/json_read.h"
#include "cli/table.h"

namespace brigade::cli {

// A row for each such limit among these; empty if there is none. A limit with ceilings has one for
// each node that needs attention.
Table adaptation_table(const std::vector<json>& limits);

// Each node's ceiling of a limit or an explanation, after an empty line. Empty if it has none.
std::string ceilings_text(const json& limit);

}  // namespace brigade::cli
