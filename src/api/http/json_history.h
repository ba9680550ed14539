// What a node saw of its cluster, as JSON (docs/reference/http.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include <nlohmann/json_fwd.hpp>

#include "api/metrics/cluster_history.h"

namespace brigade::api {

// GET /v1/history; `visible`: whether whoever asks may know of this limit. `most`: only so many
// limits, those that refused most.
nlohmann::ordered_json history_json(const ClusterHistory& history,
                                    const std::function<bool(const std::string&)>& visible,
                                    std::size_t most = SIZE_MAX);
// GET /v1/history/LIMIT.
nlohmann::ordered_json limit_history_json(const ClusterHistory& history, const std::string& limit);

}  // namespace brigade::api
