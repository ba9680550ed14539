// POST /v1/pause: its body to a request, and the node's decision to an answer.
#pragma once

#include <string>
#include <string_view>

#include "api/http/http_acquire.h"
#include "api/http/http_message.h"
#include "base/result.h"
#include "node/types/decision.h"

namespace brigade::api {

struct PauseBody {
  AcquireItem paused;  // only its limit and its key
  base::Duration lasts{0};
};

base::Result<PauseBody> read_pause(std::string_view body);
HttpResponse pause_response(const std::string& limit, const node::Decision& decision);

}  // namespace brigade::api
