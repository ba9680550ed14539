// Peeks and refusals of strict limits, answered from the applied state (protocol 6.7).
#pragma once

#include <optional>

#include "node/store/token_store.h"

namespace brigade::node {

// What the store would answer at `now`. Nullopt: the take may change something, or is a rare case.
[[nodiscard]] std::optional<StrictAnswer> preview_strict(const StrictTake& take,
                                                         const TokenStore& store, ShardTime now);

}  // namespace brigade::node
