// GET /v1/bans (docs/reference/http.md).
#pragma once

#include <cstdint>
#include <variant>

#include "api/http/http_admin.h"
#include "api/http/http_routes.h"

namespace brigade::api {

// The call keeps a copy of `find`, and must be rendered on the loop.
std::variant<AdminCall, HttpResponse> bans_call(const HttpRequest& request, std::int64_t wall_ms,
                                                const FindLimit& find);

}  // namespace brigade::api
