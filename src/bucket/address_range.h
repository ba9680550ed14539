// IPv4 and IPv6 networks, as `match` declares them and as keys spell them.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/int128.h"
#include "base/result.h"

namespace brigade::bucket {

// The addresses that begin with the same `length` bits. Ranges sort by family, then by their first
// address, and a range sorts before those inside it.
struct AddressRange {
  bool v6 = false;
  std::uint64_t high = 0;  // the first 64 bits; an IPv4 address is in the upper half
  std::uint64_t low = 0;
  std::uint8_t length = 0;
  friend auto operator<=>(const AddressRange&, const AddressRange&) = default;

  [[nodiscard]] unsigned width() const { return v6 ? 128 : 32; }
  [[nodiscard]] base::UnsignedWide bits() const { return base::UnsignedWide{high} << 64U | low; }
  // The same without the bits after `length`. Requires: length <= width().
  [[nodiscard]] AddressRange network() const;
  [[nodiscard]] bool contains(const AddressRange& other) const;
};

// The address or network that a key spells: "10.0.0.1", "2001:db8::1", "[2001:db8::1]",
// "fe80::1%eth0" or "2001:db8::/64". An IPv4-mapped address counts as IPv4. Allocates nothing.
[[nodiscard]] std::optional<AddressRange> address_of(std::string_view key);

// A `range` of `match`: a network, or one address. Bits after the length are an error.
[[nodiscard]] base::Result<AddressRange> parse_range(std::string_view text);
// Whether parse_range() could have returned it.
[[nodiscard]] bool is_canonical(const AddressRange& range);
// "10.0.0.0/8", or "2001:db8::/32" in the form of RFC 5952.
[[nodiscard]] std::string range_text(const AddressRange& range);

}  // namespace brigade::bucket
