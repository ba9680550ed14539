// Names of limits that Brigade declares by itself.
#pragma once

#include <string_view>

namespace brigade::api {

// The prefix of the limits that stand for Envoy's rules.
constexpr std::string_view kEnvoyLimitPrefix = "envoy/";

}  // namespace brigade::api
