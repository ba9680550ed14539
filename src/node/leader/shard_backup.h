// Reads one page of a backup at a shard's leader (protocol 11.1). It changes nothing, and keeps no
// state between pages, so a backup goes on at the next leader.
#pragma once

#include <optional>

#include "node/leader/leader_context.h"
#include "node/owner/owned_buckets.h"

namespace brigade::node {

// Nullopt: a quota is changing, and the node has to ask again. Requires: owned.in_authority(now).
[[nodiscard]] std::optional<BackupReply> read_backup(const LeaderContext& context,
                                                     OwnedBuckets& owned,
                                                     const BackupRequest& request, Instant now);

}  // namespace brigade::node
