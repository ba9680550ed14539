// The page that shows the cluster as this node sees it: static files, which call the HTTP API.
#pragma once

#include <string_view>

#include "api/http/http_message.h"

namespace brigade::api {

// The page for "/", what it loads for the path of that.
HttpResponse dashboard_response(std::string_view path);

}  // namespace brigade::api
