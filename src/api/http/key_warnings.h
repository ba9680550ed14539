// Finds keys that an operator names but that proxies or Envoy's rules write differently, so that a
// block, own terms or a reset would reach nobody (docs/reference/proxies.md).
//
// Keys are never rewritten: to clients of /v1/acquire and Redis any text is a key of its own.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "bucket/limit_spec.h"
#include "node/types/admin.h"

namespace brigade::api {

// The descriptor keys whose values make the key of a limit of Envoy's rules, in order; empty when
// no rule here has this limit. May be null: then only the limit's name is looked at.
using OpenLevels = std::function<std::vector<std::string>(const std::string& limit)>;

// Why an override or a reset is refused: the limit's rule can never give this key.
std::optional<std::string> key_error(const node::AdminRequest& request, const OpenLevels& levels);

// A sentence for each doubtful key, with the key to use instead. At most ten, and then a count.
// For limits, the same about their doubtful settings follows.
std::vector<std::string> key_warnings(const node::AdminRequest& request, const OpenLevels& levels);
std::vector<std::string> key_warnings(std::span<const bucket::LimitSpec> limits,
                                      const OpenLevels& levels);
std::vector<std::string> key_warnings(std::span<const node::Override> overrides,
                                      const OpenLevels& levels);

}  // namespace brigade::api
