// The messages of `POST /json`: those of the rate limit service in JSON, as proto3 writes them
// (https://protobuf.dev/programming-guides/json/).
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "envoy/messages.h"

namespace brigade::envoy {

// The same request as bytes for read_rate_limit_request; the error says what was expected. What is
// not UTF-8 is read as U+FFFD, and hits above the largest number as that number.
base::Result<std::string> rate_limit_request_of_json(std::string_view text);
// Whether that error is about the size of the request.
bool is_too_large(const base::Error& error);

std::string to_json(const RateLimitResponse& response);

}  // namespace brigade::envoy
