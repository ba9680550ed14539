#include "node/types/table_id.h"

#include <algorithm>
#include <charconv>
#include <cstddef>

#include "base/hex.h"

namespace brigade::node {
namespace {

constexpr int kNameDigits = 16;

// A client may send any name, so the digits may be missing.
std::uint64_t read_name_digits(std::string_view suffix, std::size_t from) {
  const std::string_view digits = suffix.substr(std::min(from, suffix.size()), kNameDigits);
  std::uint64_t value = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), value, 16);
  return value;
}

}  // namespace

std::string TableId::name_of_group(std::string_view limit, std::uint64_t number) {
  return number == 0 ? std::string(limit) : before_groups(limit) + base::hex(number, kNameDigits);
}

std::string TableId::name_of_key(const LedgerId& id) {
  return id.limit + kMark + base::hex(id.key.high, kNameDigits) +
         base::hex(id.key.low, kNameDigits);
}

std::string TableId::before_groups(std::string_view limit) {
  return std::string(limit).append(kGroupMark);
}

std::string TableId::behind_tables(std::string_view limit) {
  return std::string(limit) + static_cast<char>(kMark + 1);
}

std::uint64_t TableId::group() const {
  return is_of_group() ? read_name_digits(suffix(), kGroupMark.size()) : 0;
}

KeyHash TableId::key() const {
  return {.high = read_name_digits(suffix(), 1),
          .low = read_name_digits(suffix(), 1 + kNameDigits)};
}

}  // namespace brigade::node
