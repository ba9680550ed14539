#include "bucket/address_key.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/value_text.h"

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

std::optional<AddressRange> bare_address(std::string_view& text) {
  constexpr std::size_t kNone = std::string_view::npos;
  const std::size_t bracket = text.find(']');
  const std::size_t colon = text.find(':');
  if (text.starts_with('[') && bracket != kNone) {
    text = text.substr(1, bracket - 1);
  } else if (colon != kNone && text.rfind(':') == colon) {
    text = text.substr(0, colon);
  }
  text = text.find(':') != kNone ? text.substr(0, text.find('%')) : text;
  return text.find('/') == kNone && !text.starts_with('[') ? address_of(text) : std::nullopt;
}

base::Result<TrustedProxies> TrustedProxies::parse(std::string_view text) {
  if (text.find_first_of(".:") == std::string_view::npos) {
    const auto count = base::parse_whole(text, 0, kCountMax);
    if (!count) {
      return base::expected_error("a number of proxies up to 16, or their address ranges", text);
    }
    return TrustedProxies{.count = static_cast<unsigned>(*count)};
  }
  TrustedProxies proxies;
  for (std::size_t at = 0; at <= text.size();) {
    const std::size_t end = std::min(text.find(',', at), text.size());
    const auto range = parse_range(base::trim_blanks(text.substr(at, end - at)));
    if (!range) {
      return range.error();
    }
    proxies.ranges.push_back(*range);
    at = end + 1;
  }
  return proxies;
}

std::string_view TrustedProxies::visitor_in(std::string_view forwarded_for) const {
  std::string_view entry;
  for (unsigned seen = 0; seen < count || !ranges.empty(); ++seen) {
    const std::size_t comma = forwarded_for.rfind(',');
    entry = base::trim_blanks(forwarded_for.substr(comma + 1));
    std::string_view bare = entry;
    const auto address = ranges.empty() ? std::nullopt : bare_address(bare);
    const auto has_it = [&](const AddressRange& range) { return range.contains(*address); };
    if (comma == std::string_view::npos ||
        (!ranges.empty() && (!address || std::ranges::none_of(ranges, has_it)))) {
      break;
    }
    forwarded_for = forwarded_for.substr(0, comma);
  }
  return entry;
}

AddressRange visitor_of(const AddressRange& address, VisitorPrefixes prefixes) {
  // A local translator chooses where the IPv4 address stands, so only the whole tells it.
  if (address.v6 && address.high >> 16U == kLocalNat64) {
    return address;
  }
  AddressRange visitor = address;
  if (const auto ipv4 = address.v6 ? carried_ipv4(address) : std::nullopt) {
    visitor = {.high = std::uint64_t{*ipv4} << 32U};
  }
  visitor.length = visitor.v6 ? prefixes.ipv6 : prefixes.ipv4;
  return visitor.network();
}

bool address_key(std::string_view text, std::string& key, VisitorPrefixes prefixes) {
  constexpr std::size_t kNone = std::string_view::npos;
  const auto address = bare_address(text);
  if (!address) {
    return false;
  }
  if (text.find(':') == kNone && prefixes.ipv4 == address->width()) {
    key.assign(text);
    return true;
  }
  const AddressRange visitor = visitor_of(*address, prefixes);
  const std::string network = range_text(visitor);
  key.assign(network, 0, visitor.length == visitor.width() ? network.find('/') : kNone);
  return true;
}

}  // namespace brigade::bucket
