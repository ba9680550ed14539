// GET /v1/notices.
#pragma once

#include <variant>

#include "api/http/http_admin.h"

namespace brigade::api {

std::variant<AdminCall, HttpResponse> notices_call(const HttpRequest& request);

}  // namespace brigade::api
