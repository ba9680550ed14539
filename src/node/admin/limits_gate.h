// Whether this node knows enough of the limits to run a command (protocol 4.14).
#pragma once

#include <optional>

#include "node/admin/admin_command.h"

namespace brigade::node {

// A shard whose limits the command depends on, and this node may not know as they are now.
[[nodiscard]] std::optional<ShardId> unknown_shard(const AdminContext& context,
                                                   const AdminRequest& request);

}  // namespace brigade::node
