// Answers a request for a page of a quota's use at a shard's leader (protocol 6.16).
#pragma once

#include <optional>

#include "node/leader/leader_context.h"
#include "node/owner/owned_buckets.h"
#include "node/store/token_store.h"

namespace brigade::node {

// Whether the conversion of this quota has yet to begin (protocol 6.18). Until then, what its keys
// have spent and their credit lie in different tables.
[[nodiscard]] bool awaits_counters(const TokenStore& store, const bucket::LimitSpec& spec);

// One page of a listing. Nullopt: the limit is changing, and the node has to ask again.
[[nodiscard]] std::optional<UsageReply> read_usage(const LeaderContext& context,
                                                   OwnedBuckets& owned, const UsageRequest& request,
                                                   Instant now);

}  // namespace brigade::node
