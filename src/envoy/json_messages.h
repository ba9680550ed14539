// The messages of `POST /json`: those of the rate limit service in JSON, as proto3 writes them
// (https://protobuf.dev/programming-guides/json/).
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "envoy/messages.h"

namespace brigade::envoy {

// Whether the text has more values than a request may have: parsing it would hold up other calls.
bool has_too_many_values(std::string_view text);

// The same request as bytes for read_rate_limit_request; the error says what was expected. What is
// not UTF-8 is read as U+FFFD, and hits above the largest number as that number.
base::Result<std::string> rate_limit_request_of_json(std::string_view text);

std::string to_json(const RateLimitResponse& response);

}  // namespace brigade::envoy
