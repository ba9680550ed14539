// What both client protocols say about a pause (docs/limits.md#pauses).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/time.h"
#include "bucket/limit_spec.h"
#include "node/types/decision.h"

namespace brigade::api {

constexpr const char* kPauseNotAllowed =
    "this limit allows no pause: declare it with the longest one, such as `max_pause: 5m`";
constexpr const char* kNoRoomForPause = "nothing was paused: too many keys are paused or banned";
constexpr const char* kPauseUncertain =
    "the pause may have begun, no answer came in time: ask for it again";

// No limit allows more, and a longer time might not fit a Duration.
inline base::Duration pause_of(std::int64_t ms) {
  return base::milliseconds(std::min<std::int64_t>(ms, bucket::kPauseMax / base::milliseconds(1)));
}

// The rest of the pause, rounded up.
inline std::int64_t paused_ms(const node::Decision& decision) {
  // `ban_left` also tells the rest of a block, which is no pause.
  return decision.why() == node::Reason::kBlocked
             ? 0
             : std::chrono::ceil<std::chrono::milliseconds>(decision.ban_left).count();
}

// The key is subject to pauses, but its shard has no room for another.
inline bool has_no_room(const node::Decision& decision) {
  return paused_ms(decision) == 0 && !decision.exempt && decision.why() != node::Reason::kBlocked;
}

}  // namespace brigade::api
