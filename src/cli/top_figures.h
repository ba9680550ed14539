// What `brigade top` shows, as JSON: rates are differences between two answers of GET /v1/status.
#pragma once

#include "cli/json_read.h"

namespace brigade::cli {

// {"cluster","node","as_of_ms","members","leaderless_shards","broken_copies","limits",
// "idle_limits","events"}: limits that somebody asked for in the last hour, the hardest pressed
// first; events of both answers, newest first. `before` and `now` are statuses, `history` the
// answer of GET /v1/history, or null.
json top_figures(const json& before, const json& now, const json& history);

}  // namespace brigade::cli
