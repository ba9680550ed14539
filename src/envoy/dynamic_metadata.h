// What RESPONSE_DYNAMIC_METADATA adds to an answer, in the shape of envoyproxy/ratelimit: the
// request, and under `metadata` what the rules of its admitted descriptors say.
#pragma once

#include <memory>
#include <string>

#include <nlohmann/json_fwd.hpp>

#include "envoy/messages.h"

namespace brigade::envoy {

// Values are cut short once they are 64 KiB together.
std::shared_ptr<nlohmann::json> dynamic_metadata_of(const RateLimitRequest& request);
// Merges a rule's `metadata` in. Where two rules have the same field, the first one wins.
void add_rule_metadata(nlohmann::json& dynamic, const nlohmann::json& of_rule);
// An object as a google.protobuf.Struct.
std::string encode_struct(const nlohmann::json& object);

}  // namespace brigade::envoy
