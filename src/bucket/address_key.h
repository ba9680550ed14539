// The key under which a visitor's address is counted (docs/reference/proxies.md). The
// client packages follow the same rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bucket/address_range.h"

namespace brigade::bucket {

// One visitor has all addresses that begin with so many equal bits.
struct VisitorPrefixes {
  std::uint8_t ipv4 = 32;
  std::uint8_t ipv6 = 64;  // one visitor usually controls such a network
};

// Which of the last entries of X-Forwarded-For were written about the operator's own proxies.
struct TrustedProxies {
  static constexpr unsigned kCountMax = 16;

  unsigned count = 1;                     // with the one that wrote the last entry
  std::vector<AddressRange> ranges = {};  // if there are any, `count` is ignored

  // "2", or "10.0.0.0/8,2001:db8::/32".
  [[nodiscard]] static base::Result<TrustedProxies> parse(std::string_view text);
  [[nodiscard]] bool needs_only_last() const { return count <= 1 && ranges.empty(); }
  // The entry that names the visitor; the first if all are proxies. Empty with a count of 0.
  [[nodiscard]] std::string_view visitor_in(std::string_view forwarded_for) const;
};

// Takes brackets, port and interface off `text`, and reads the address that is left.
[[nodiscard]] std::optional<AddressRange> bare_address(std::string_view& text);

// What counts as one visitor with this address: the network of the IPv4 address that it is or
// carries, or else its own network.
[[nodiscard]] AddressRange visitor_of(const AddressRange& address, VisitorPrefixes prefixes = {});

// Reads "10.0.0.1", "10.0.0.1:80", "2001:db8::1" or "[2001:db8::1]:80", and writes its visitor into
// `key`. False when `text` is no address: `key` is unchanged then. A whole IPv4 address needs no
// allocation.
bool address_key(std::string_view text, std::string& key, VisitorPrefixes prefixes = {});

}  // namespace brigade::bucket
