#include "bucket/address_key.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace brigade::bucket {
namespace {

constexpr std::uint64_t kNat64 = 0x0064'ff9b'0000'0000;  // 64:ff9b::/96, RFC 6052
constexpr std::uint64_t kLocalNat64 = 0x0064'ff9b'0001;  // 64:ff9b:1::/48, RFC 8215
constexpr std::uint64_t kTeredo = 0x2001'0000;           // 2001::/32, RFC 4380
constexpr std::uint64_t k6to4 = 0x2002;                  // 2002::/16, RFC 3056
constexpr std::uint64_t kTranslated = 0xffff'0000;       // ::ffff:0:0:0/96, RFC 2765

// address_of() has already turned a mapped address into IPv4.
std::optional<std::uint32_t> carried_ipv4(const AddressRange& address) {
  const std::uint64_t middle = address.low >> 32U;
  const auto last = static_cast<std::uint32_t>(address.low);
  const bool is_compatible = middle == 0 && last >> 24U != 0;  // ::1.2.3.4, but not ::1
  if ((address.high == 0 && (is_compatible || middle == kTranslated)) ||
      (address.high == kNat64 && middle == 0)) {
    return last;
  }
  if (address.high >> 32U == kTeredo) {
    return ~last;
  }
  if (address.high >> 48U == k6to4) {
    return static_cast<std::uint32_t>(address.high >> 16U);
  }
  return std::nullopt;
}

}  // namespace

AddressRange visitor_of(const AddressRange& address) {
  // A local translator chooses where the IPv4 address stands, so only the whole tells it.
  if (!address.v6 || address.high >> 16U == kLocalNat64) {
    return address;
  }
  if (const auto ipv4 = carried_ipv4(address)) {
    return {.high = std::uint64_t{*ipv4} << 32U, .length = 32};
  }
  return {.v6 = true, .high = address.high, .length = 64};
}

bool address_key(std::string_view text, std::string& key) {
  constexpr std::size_t kNone = std::string_view::npos;
  const std::size_t bracket = text.find(']');
  const std::size_t colon = text.find(':');
  if (text.starts_with('[') && bracket != kNone) {
    text = text.substr(1, bracket - 1);
  } else if (colon != kNone && text.rfind(':') == colon) {
    text = text.substr(0, colon);
  }
  const bool is_ipv6 = text.find(':') != kNone;
  text = is_ipv6 ? text.substr(0, text.find('%')) : text;  // without its interface
  const auto address = text.find('/') == kNone ? address_of(text) : std::nullopt;
  if (!address || text.starts_with('[')) {
    return false;
  }
  if (!is_ipv6) {
    key.assign(text);
    return true;
  }
  const AddressRange visitor = visitor_of(*address);
  const std::string network = range_text(visitor);
  key.assign(network, 0, visitor.length == visitor.width() ? network.find('/') : kNone);
  return true;
}

}  // namespace brigade::bucket
