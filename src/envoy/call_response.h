// From the decided parts of a request to what Envoy is told.
#pragma once

#include <span>

#include "envoy/call_part.h"
#include "envoy/messages.h"
#include "envoy/rate_limit_options.h"

namespace brigade::envoy {

// One status for each part. A part whose decision is not known is told without a limit.
RateLimitResponse response_of(std::span<const CallPart> parts, const RateLimitOptions& options);

// Envoy makes `x-ratelimit-reset` of the first status with the fewest tokens left, which may be a
// limit of seconds beside a daily quota that is used up as well. This gives that status the wait of
// the whole request.
RateLimitResponse with_wait_where_envoy_reads_it(RateLimitResponse response);

}  // namespace brigade::envoy
