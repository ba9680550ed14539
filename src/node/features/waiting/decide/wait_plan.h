// For which of its limits a refused request waits (protocol 15.6, 15.9). A tenant's request waits
// for the tenant's own limits first, and only then joins the queues of those that it shares.
#pragma once

#include <cstdint>

#include "node/decide/local_limits.h"
#include "node/decide/stage.h"

namespace brigade::node {

// Sets `is_shared` of each part, and returns whether any is.
bool mark_shared_parts(OpenRequest& open, LocalLimits& limits);
// A hash that is equal for requests with the same buckets, classes and shared parts. Never 0.
[[nodiscard]] std::uint64_t group_of(const OpenRequest& open);

[[nodiscard]] bool lacks(const OpenRequest& open, const RequestPart& part, const Decision& refusal);
// Makes the part's own refusal that of the whole request.
void set_refuser(const OpenRequest& open, const RequestPart& part, Decision& refusal);
// If the request must wait for one limit anyway, clears the doubtful refusals of limits that it may
// not wait for. Those would otherwise be final.
void drop_early_refusals(const OpenRequest& open, Decision& refusal);
// Also notes when the request has passed its own limits, and may blame another part in `refusal`.
// Requires: the request has its places, and lacks the part that `refusal` names.
const RequestPart& choose_awaited(OpenRequest& open, Decision& refusal, LocalLimits& limits);

}  // namespace brigade::node
