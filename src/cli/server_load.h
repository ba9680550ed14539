// The load monitor's four figures of a server, as columns of a table.
#pragma once

#include <string>
#include <vector>

#include "cli/json_read.h"
#include "cli/table.h"

namespace brigade::cli {

// CPU, memory, network and request time, between the other columns.
std::vector<Column> with_load_columns(std::vector<Column> before, const std::vector<Column>& after);
// Likewise for a row. `load` is a member's, or null.
std::vector<std::string> with_load_cells(std::vector<std::string> before, const json& load,
                                         const std::vector<std::string>& after);

}  // namespace brigade::cli
