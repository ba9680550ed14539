// The routes under /v1/overrides (docs/reference/http.md).
#pragma once

#include <cstdint>
#include <variant>

#include "api/http/http_admin.h"

namespace brigade::api {

std::variant<AdminCall, HttpResponse> overrides_call(const Routed& routed,
                                                     const HttpRequest& request,
                                                     std::int64_t wall_ms, const FindLimit& find);

}  // namespace brigade::api
