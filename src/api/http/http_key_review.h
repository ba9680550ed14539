// Tells an operator who asks over HTTP about keys that would reach nobody (key_warnings.h), and
// about commands that Envoy's rules or descriptors overrule.
#pragma once

#include <optional>

#include "api/decision_service.h"
#include "api/http/http_admin.h"
#include "api/http/key_warnings.h"

namespace brigade::api {

// The error to answer instead of carrying `call` out. Without one, `call` is changed so that its
// answer has "warnings", if there are any.
std::optional<HttpResponse> review_keys(AdminCall& call, const OpenLevels& levels,
                                        const DecisionService& decisions);

}  // namespace brigade::api
