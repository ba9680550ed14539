// GET /v1/usage/LIMIT (docs/reference/http.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "api/http/http_admin.h"

namespace brigade::api {

// One element of the reply's `keys`.
std::string key_usage_json(const node::KeyUsage& one);

// `path` is the limit's name, percent-encoded.
std::variant<AdminCall, HttpResponse> usage_call(std::string_view path, const HttpRequest& request,
                                                 std::int64_t wall_ms);

}  // namespace brigade::api
