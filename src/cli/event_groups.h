// Sums up the events of a request that changed many limits, so that they do not hide other events.
#pragma once

#include <vector>

#include "cli/json_read.h"

namespace brigade::cli {

// `events` are newest first. If one request created, changed or deleted more than three limits,
// each of these three kinds becomes one event with a `summary`, such as "7 limits deleted: a, b".
[[nodiscard]] std::vector<json> grouped_events(const std::vector<json>& events);

}  // namespace brigade::cli
