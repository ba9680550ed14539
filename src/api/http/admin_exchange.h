// One control request over HTTP, from its body to its answer. A large limits file is parsed, and an
// answer of many limits is written, in the background: decisions go on meanwhile.
//
// Threads: the loop's. An exchange outlives its connection.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "access/user.h"
#include "api/admin_service.h"
#include "api/decision_service.h"
#include "api/http/http_message.h"
#include "api/http/http_routes.h"
#include "api/http/key_warnings.h"

namespace brigade::api {

// `user`: who asks; nullopt where everybody may do everything. Calls `answer` once, now or later.
// Requires: one of admin_routes(), and both services outlive the exchange. `decisions` counts
// denied requests.
void exchange_admin(AdminService& service, DecisionService& decisions, const Routed& routed,
                    const HttpRequest& request, std::optional<access::User> user,
                    const OpenLevels& open_levels, std::int64_t wall_ms,
                    std::function<void(HttpResponse)> answer);

}  // namespace brigade::api
