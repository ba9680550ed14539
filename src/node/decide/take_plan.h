// How MultiAcquires asks for the parts of a request: in which order, whether in one step
// (protocol 6.30), and which as reservations. Nothing here takes tokens.
#pragma once

#include <cstddef>
#include <cstdint>

#include "node/decide/local_limits.h"
#include "node/decide/recent_refusals.h"
#include "node/decide/stage.h"

namespace brigade::node {

// Sorts the parts with an owner, and says how many of them are asked one at a time.
void plan_order(OpenRequest& open, LocalLimits& limits, const RecentRefusals& refusals,
                Instant now);
// A try that may only get a place in a queue takes last from the limits that it cannot wait for.
// Other requests that found those short meanwhile would be refused for good. These say whether that
// decides when the shares are taken. They require a request that may wait.
[[nodiscard]] bool shares_come_last(const OpenRequest& open, LocalLimits& limits);
[[nodiscard]] bool shares_come_first(const OpenRequest& open, LocalLimits& limits,
                                     const RecentRefusals& refusals, Instant now);
[[nodiscard]] std::size_t strict_parts(const OpenRequest& open, LocalLimits& limits);
// The sole strict quota, if it can be asked after all other parts have admitted. Otherwise null.
[[nodiscard]] RequestPart* part_to_ask_last(const OpenRequest& open, LocalLimits& limits);
// Whether one owner could decide all parts with an owner in one step.
[[nodiscard]] bool can_ask_jointly(const OpenRequest& open, LocalLimits& limits);

enum class AskedAs : std::uint8_t { kShare, kAlone, kJoint };
// Whether the part must be taken as a reservation, because it may have to go back. Requires: its
// limit is known.
[[nodiscard]] bool must_reserve(const OpenRequest& open, const RequestPart& part, AskedAs asked,
                                LocalLimits& limits);

}  // namespace brigade::node
