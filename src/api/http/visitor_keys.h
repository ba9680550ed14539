// How /v1/check writes a visitor's address or secret as a key (docs/proxies.md, Who is counted).
#pragma once

#include <string>
#include <string_view>

namespace brigade::api {

// Reads "10.0.0.1", "10.0.0.1:80", "2001:db8::1" or "[2001:db8::1]:80", and writes the IPv4 address
// or the IPv6 /64 network into `key`. False when `text` is no address: `key` is unchanged then.
bool address_key(std::string_view text, std::string& key);
// Whether address_key() could have written `key`.
bool is_address_key(std::string_view key);

// Whether the values of this header are hashed. Requires: `name` is in lower case.
bool is_secret_header(std::string_view name);
// "sha256:" and a hash. "Bearer X" and "bearer  X" give the same key.
std::string secret_key(std::string_view value);

}  // namespace brigade::api
