// The key under which a visitor's address is counted (docs/proxies.md, Which key is counted). The
// client packages follow the same rule.
#pragma once

#include <string>
#include <string_view>

#include "bucket/address_range.h"

namespace brigade::bucket {

// What counts as one visitor with this address: the IPv4 address that it is or carries, or else
// its /64 network, all of which one visitor usually controls.
[[nodiscard]] AddressRange visitor_of(const AddressRange& address);

// Reads "10.0.0.1", "10.0.0.1:80", "2001:db8::1" or "[2001:db8::1]:80", and writes its visitor into
// `key`. False when `text` is no address: `key` is unchanged then. IPv4 needs no allocation.
bool address_key(std::string_view text, std::string& key);

}  // namespace brigade::bucket
