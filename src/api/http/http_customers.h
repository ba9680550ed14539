// The routes about one key in all its limits: /v1/plan and /v1/explain (docs/reference/http.md).
//
// Each asks the routes of single limits, one after the other. So permissions, warnings and audit
// events are those of these routes.
#pragma once

#include <functional>
#include <string>
#include <variant>
#include <vector>

#include "api/http/http_message.h"
#include "api/http/http_routes.h"
#include "bucket/limit_spec.h"

namespace brigade::api {

struct CustomerCall {
  Route route = Route::kExplainKey;
  std::string key = {};
  std::string query = {};  // names only the key
  std::string plan = {};
  std::string reason = {};
  std::string author = {};
  // Each is set in the limits whose window it fits.
  std::string starts_on = {};
  std::string time_zone = {};
};

[[nodiscard]] inline bool is_about_customer(Route route) {
  return route == Route::kPutPlan || route == Route::kDeletePlan || route == Route::kExplainKey;
}

// An answer at once when the request is malformed. Requires: is_about_customer(route).
std::variant<CustomerCall, HttpResponse> customer_call(Route route, const HttpRequest& request);

using AnswerHttp = std::function<void(HttpResponse)>;
// Sends a request to the route of one limit, as the same user, and calls back once.
using AskRoute = std::function<void(const Routed&, const HttpRequest&, AnswerHttp)>;

// `limits` are those with `per: key` that the user may see. Calls `answer` once, now or later.
void serve_customer(CustomerCall call, const std::vector<const bucket::LimitSpec*>& limits,
                    AskRoute ask, AnswerHttp answer);

}  // namespace brigade::api
