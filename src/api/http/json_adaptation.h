// The parts of a limit's status that show its slots, and where `adapt` has moved it
// (docs/reference/http.md).
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "node/types/admin.h"

namespace brigade::api {

// Adds "slots", "adapt" and "ceilings" to the limit's object, each only if the limit has it.
void add_adaptation(nlohmann::ordered_json& out, const node::LimitView& limit);

nlohmann::ordered_json server_json(const adapt::ServiceLoad& load);

// Milliseconds, or null for zero, which stands for a latency that is not known yet.
nlohmann::ordered_json latency_json(base::Duration latency);

}  // namespace brigade::api
