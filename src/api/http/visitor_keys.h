// How /v1/check writes a visitor's address or secret as a key (docs/reference/proxies.md).
#pragma once

#include <string>
#include <string_view>

#include "bucket/address_key.h"

namespace brigade::api {

using bucket::address_key;
// Whether address_key() could have written `key`.
bool is_address_key(std::string_view key);

// Whether the values of this header are hashed. Requires: `name` is in lower case.
bool is_secret_header(std::string_view name);
// Whether its values keep their buckets, but are stored only in redacted form. Requires the same.
bool is_redacted_header(std::string_view name);
// "sha256:" and a hash. "Bearer X" and "bearer  X" give the same key.
std::string secret_key(std::string_view value);

}  // namespace brigade::api
