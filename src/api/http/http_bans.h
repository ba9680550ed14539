// GET /v1/bans (docs/reference/http.md).
#pragma once

#include <cstdint>
#include <variant>

#include "api/http/http_admin.h"

namespace brigade::api {

std::variant<AdminCall, HttpResponse> bans_call(const HttpRequest& request, std::int64_t wall_ms);

}  // namespace brigade::api
