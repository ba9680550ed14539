// `override set` and `override clear` for a key, if they name no layer (protocol 4.9). A shard
// would let such an entry replace the key's plan or block, so they become commands that name one.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "api/admin_service.h"

namespace brigade::api {

// `present` has the key's overrides, if they are known. Timed terms are refused while the key has
// a trial, which has the same layer.
std::optional<node::Refusal> name_layer(node::Override& wanted,
                                        std::span<const node::Override> present);

// Removes the layer `override`, and `timed` unless it is a trial. Calls `answer` once.
// Requires: `admin` outlives the call.
void clear_overrides(AdminService& admin, node::DeleteOverride request,
                     std::span<const node::Override> present, const std::string& who,
                     const std::function<void(node::AdminReply&&)>& answer);

}  // namespace brigade::api
