// The routes under /v1/overrides (docs/reference/http.md).
#pragma once

#include <cstdint>
#include <variant>

#include "api/http/http_admin.h"

namespace brigade::api {

std::variant<AdminCall, HttpResponse> list_overrides_call(const HttpRequest& request);
// Gets, sets or clears one override, by the request's method.
std::variant<AdminCall, HttpResponse> override_call(const AdminInput& in);

}  // namespace brigade::api
