// What a replay needs to know of a cluster, out of GET /v1/status. Knows no socket.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/json_read.h"
#include "cli/replay/analysis.h"
#include "cli/replay/node_link.h"

namespace brigade::replay {

struct Target {
  std::vector<NodeTarget> nodes;
  Terms terms;                    // as configured
  std::size_t cluster_nodes = 0;  // 0: the cluster was not asked
};

// The rate, burst and `per` of a limit. Errors: no such limit (says which there are).
base::Result<Terms> terms_of(const cli::json& status, const std::string& limit);

// The nodes asked for, in that order: names of members, or HOST:PORT of their Redis protocol.
// Without any: every member that is alive or suspect, by name, n2 before n10. Errors: an unknown
// name, a member without a Redis address, a repeated node, no node at all.
base::Result<std::vector<NodeTarget>> nodes_of(const cli::json& status,
                                               const std::vector<std::string>& asked);
// The members that are alive or suspect, with guests.
std::size_t live_members(const cli::json& status);
// nodes_of() where every node asked for is an address: nothing has to be known of the cluster.
base::Result<std::vector<NodeTarget>> nodes_by_address(const std::vector<std::string>& asked);
bool are_addresses(const std::vector<std::string>& asked);

// The name of the node that has this name or address; `text` itself when there is none.
std::string name_of(const std::vector<NodeTarget>& nodes, const std::string& text);

}  // namespace brigade::replay
