#include "bucket/address_range.h"

#include <array>
#include <charconv>
#include <cstddef>

#include "base/value_text.h"

namespace brigade::bucket {
namespace {

constexpr unsigned kHextets = 8;
constexpr unsigned kMappedBits = 96;  // ::ffff:0:0/96 holds the IPv4 addresses
constexpr std::size_t kAddressTextMax = 80;

unsigned digit_at(std::string_view text, std::size_t at) {
  return at < text.size() ? static_cast<unsigned>(static_cast<unsigned char>(text[at])) - '0' : 10;
}

// 16 if there is none.
unsigned hex_digit_at(std::string_view text, std::size_t at) {
  if (const unsigned digit = digit_at(text, at); digit < 10) {
    return digit;
  }
  const unsigned letter =
      at < text.size() ? (static_cast<unsigned char>(text[at]) | 0x20U) - unsigned{'a'} : 6;
  return letter < 6 ? letter + 10 : 16;
}

// Each take_ function removes what it has read from the front of `text`.
inline bool take_char(std::string_view& text, char c) {
  if (text.empty() || text.front() != c) {
    return false;
  }
  text.remove_prefix(1);
  return true;
}

// Up to three digits. It stops after a leading zero, which some programs read as octal.
inline bool take_decimal(std::string_view& text, unsigned most, unsigned& value) {
  value = digit_at(text, 0);
  if (value > 9) {
    return false;
  }
  std::size_t size = 1;
  if (const unsigned second = digit_at(text, 1); second < 10 && value != 0) {
    value = value * 10 + second;
    size = 2;
    if (const unsigned third = digit_at(text, 2); third < 10) {
      value = value * 10 + third;
      size = 3;
    }
  }
  text.remove_prefix(size);
  return value <= most;
}

inline bool take_ipv4(std::string_view& text, std::uint32_t& address) {
  std::string_view rest = text;
  std::uint32_t all = 0;
  for (int i = 0; i < 4; ++i) {
    unsigned octet = 0;
    if ((i > 0 && !take_char(rest, '.')) || !take_decimal(rest, 255, octet)) {
      return false;
    }
    all = all << 8U | octet;
  }
  address = all;
  text = rest;
  return true;
}

// Groups of up to four hex digits between single colons. The last two may be an IPv4 address.
struct Hextets {
  base::UnsignedWide bits = 0;
  unsigned count = 0;
  bool dotted = false;
};

Hextets take_hextets(std::string_view& text) {
  Hextets read;
  while (read.count < kHextets) {
    std::string_view rest = text;
    if (read.count > 0 && !take_char(rest, ':')) {
      break;
    }
    unsigned value = 0;
    std::size_t size = 0;
    for (; size < 4; ++size) {
      const unsigned digit = hex_digit_at(rest, size);
      if (digit == 16) {
        break;
      }
      value = value << 4U | digit;
    }
    if (size == 0) {
      break;
    }
    std::uint32_t ipv4 = 0;
    if (size < rest.size() && rest[size] == '.' && take_ipv4(rest, ipv4)) {
      text = rest;
      return {.bits = read.bits << 32U | ipv4, .count = read.count + 2, .dotted = true};
    }
    read.bits = read.bits << 16U | value;
    ++read.count;
    text = rest.substr(size);
  }
  return read;
}

bool take_ipv6(std::string_view& text, base::UnsignedWide& address) {
  const Hextets head = take_hextets(text);
  if (head.dotted || !text.starts_with("::")) {
    address = head.bits;
    return head.count == kHextets;
  }
  text.remove_prefix(2);
  const Hextets tail = take_hextets(text);
  address = (head.count == 0 ? 0 : head.bits << (16 * (kHextets - head.count))) | tail.bits;
  return head.count + tail.count < kHextets;
}

bool is_mapped(const AddressRange& range) {
  return range.v6 && range.high == 0 && range.low >> 32U == 0xffff && range.length >= kMappedBits;
}

// An address and perhaps a length, and nothing more. The bits after the length stay.
inline std::optional<AddressRange> read_network(std::string_view text) {
  AddressRange range;
  base::UnsignedWide ipv6 = 0;
  if (std::uint32_t ipv4 = 0; take_ipv4(text, ipv4)) {
    range.high = std::uint64_t{ipv4} << 32U;
  } else if (take_ipv6(text, ipv6)) {
    range = {.v6 = true,
             .high = static_cast<std::uint64_t>(ipv6 >> 64U),
             .low = static_cast<std::uint64_t>(ipv6)};
  } else {
    return std::nullopt;
  }
  unsigned length = range.width();
  if ((take_char(text, '/') && !take_decimal(text, range.width(), length)) || !text.empty()) {
    return std::nullopt;
  }
  range.length = static_cast<std::uint8_t>(length);
  if (is_mapped(range)) {
    range = {.high = range.low << 32U, .length = static_cast<std::uint8_t>(length - kMappedBits)};
  }
  return range;
}

std::string ipv4_text(std::uint64_t high) {
  std::string text;
  for (unsigned shift = 56; shift >= 32; shift -= 8) {
    text += (text.empty() ? "" : ".") + std::to_string(high >> shift & 0xffU);
  }
  return text;
}

// The first of the longest runs of two or more zero groups becomes "::".
std::string ipv6_text(base::UnsignedWide bits) {
  const auto group = [bits](unsigned i) {
    return static_cast<std::uint16_t>(bits >> (16 * (kHextets - 1 - i)));
  };
  unsigned gap = kHextets;
  unsigned gap_size = 1;
  for (unsigned i = 0, run = 0; i < kHextets; ++i) {
    run = group(i) == 0 ? run + 1 : 0;
    if (run > gap_size) {
      gap = i + 1 - run;
      gap_size = run;
    }
  }
  std::string text;
  for (unsigned i = 0; i < kHextets; ++i) {
    if (i == gap) {
      text += "::";
    } else if (i < gap || i >= gap + gap_size) {
      std::array<char, 4> digits{};
      text += text.empty() || text.back() == ':' ? "" : ":";
      text.append(digits.data(),
                  std::to_chars(digits.data(), digits.data() + digits.size(), group(i), 16).ptr);
    }
  }
  return text;
}

}  // namespace

AddressRange AddressRange::network() const {
  const base::UnsignedWide kept = length == 0 ? 0 : bits() >> (128U - length) << (128U - length);
  return {.v6 = v6,
          .high = static_cast<std::uint64_t>(kept >> 64U),
          .low = static_cast<std::uint64_t>(kept),
          .length = length};
}

bool AddressRange::contains(const AddressRange& other) const {
  return v6 == other.v6 && length <= other.length &&
         (length == 0 || (bits() ^ other.bits()) >> (128U - length) == 0);
}

std::optional<AddressRange> address_of(std::string_view key) {
  if (const auto range = read_network(key)) {
    return range;
  }
  if (key.size() > kAddressTextMax) {
    return std::nullopt;
  }
  std::string_view bare = key;
  if (bare.starts_with('[') && bare.ends_with(']')) {
    bare = bare.substr(1, bare.size() - 2);
  }
  if (!bare.ends_with('%')) {
    bare = bare.substr(0, bare.find('%'));  // without the interface
  }
  const bool is_ipv6 = bare.size() < key.size() && bare.contains(':') && !bare.contains('/');
  return is_ipv6 ? read_network(bare) : std::nullopt;
}

base::Result<AddressRange> parse_range(std::string_view text) {
  const auto range = read_network(text);
  if (!range) {
    return base::expected_error("an address range such as 10.0.0.0/8 or 2001:db8::/32", text);
  }
  if (*range != range->network()) {
    AddressRange one = *range;
    one.length = static_cast<std::uint8_t>(one.width());
    return base::Error{std::string(text) + " has bits set after its length: write " +
                       range_text(range->network()) + " for the network, or " + range_text(one) +
                       " for the address"};
  }
  return *range;
}

bool is_canonical(const AddressRange& range) {
  return range.length <= range.width() && range == range.network() && !is_mapped(range);
}

std::string range_text(const AddressRange& range) {
  return (range.v6 ? ipv6_text(range.bits()) : ipv4_text(range.high)) + '/' +
         std::to_string(range.length);
}

}  // namespace brigade::bucket
