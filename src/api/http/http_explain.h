// GET /v1/explain/LIMIT: the request, and the explanation as JSON.
#pragma once

#include <cstdint>
#include <string_view>
#include <variant>

#include <nlohmann/json_fwd.hpp>

#include "api/http/http_admin.h"

namespace brigade::api {

// `rest`: what follows the route's path, still percent-encoded.
std::variant<AdminCall, HttpResponse> explain_call(const HttpRequest& request,
                                                   std::string_view rest, std::int64_t wall_ms);

nlohmann::ordered_json explanation_json(const node::Explanation& explanation);

}  // namespace brigade::api
