// Keeps a change of limits from turning a short loss into a long one (protocol 4.11, G7).
//
// After a crash, in-memory tables start empty and are full within seconds. A change in that time
// can pass their default level on to a table that refills in a day.
#pragma once

#include <optional>
#include <string>

#include "node/owner/in_memory_buckets.h"

namespace brigade::node {

// The buckets of a shard, as its leader has them now.
struct LeadersTables {
  const TokenStore& store;
  const InMemoryBuckets& memory;
  ShardTime stamp;
  Instant now;
};

// Why the change must wait until the in-memory tables have refilled. Nothing: it need not.
[[nodiscard]] std::optional<std::string> why_premature(const Configure& change,
                                                       const LeadersTables& tables, Bug bug);

}  // namespace brigade::node
