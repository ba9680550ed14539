// `override set` and `override clear` for a key, if they name no layer (protocol 4.9). A shard
// would let such an entry replace the key's plan or block, so they become commands that name one.
#pragma once

#include <functional>
#include <span>
#include <string>

#include "api/admin_service.h"

namespace brigade::api {

// `present` has the key's overrides, if they are known.
void name_layer(node::Override& wanted, std::span<const node::Override> present);

// Removes the layers `override` and `timed`, and calls `answer` once.
// Requires: `admin` outlives the call.
void clear_overrides(AdminService& admin, node::DeleteOverride request, const std::string& who,
                     const std::function<void(node::AdminReply&&)>& answer);

}  // namespace brigade::api
