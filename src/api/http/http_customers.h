// The routes about one key in all its limits: /v1/plan, /v1/block, /v1/forget and /v1/explain
// (docs/reference/http.md).
//
// Each asks the routes of single limits, several limits at a time. So permissions, warnings and
// audit events are those of these routes.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <variant>
#include <vector>

#include "api/http/http_admin.h"
#include "api/http/http_message.h"
#include "api/http/http_routes.h"
#include "bucket/limit_spec.h"

namespace brigade::api {

struct CustomerCall {
  Route route = Route::kExplainKey;
  std::string key = {};
  std::string plan = {};
  std::string reason = {};
  std::string author = {};
  // Each is set in the limits whose window it fits.
  std::string starts_on = {};
  std::string time_zone = {};
  std::int64_t wall_ms = 0;
  std::int64_t ends_ms = 0;  // of a trial or a block; 0: it lasts
  bool at_period_end = false;
  bool force = false;
};

// An answer at once when the request is malformed.
std::variant<CustomerCall, HttpResponse> customer_call(Route route, const HttpRequest& request,
                                                       std::int64_t wall_ms);

using AnswerHttp = std::function<void(HttpResponse)>;
// Each sends a request as the same user, and calls back once.
struct AskAsUser {
  std::function<void(const Routed&, const HttpRequest&, AnswerHttp)> route;
  std::function<void(AdminCall, AnswerHttp)> node;
};

// `limits` are those with `per: key` that the user may see. Calls `answer` once, now or later.
void serve_customer(CustomerCall call, const std::vector<const bucket::LimitSpec*>& limits,
                    AskAsUser ask, AnswerHttp answer);

}  // namespace brigade::api
