// Keys as addresses: the C library reads a plain address alike, a range is read back from its text,
// and the matcher finds the narrowest of the ranges on the input's other lines.
#include <array>
#include <string>
#include <vector>

#include <arpa/inet.h>

#include "bucket/patterns.h"
#include "fuzz/bytes.h"

using namespace brigade;

namespace {

void check_against_libc(const std::string& key) {
  std::array<unsigned char, 16> bytes{};
  const bool is_v4 = inet_pton(AF_INET, key.c_str(), bytes.data()) == 1;
  const bool is_address = is_v4 || inet_pton(AF_INET6, key.c_str(), bytes.data()) == 1;
  const auto address = bucket::address_of(key);
  fuzz::require(address.has_value() == is_address);
  const std::size_t first = address && !is_v4 && !address->v6 ? 12 : 0;  // IPv4-mapped
  for (std::size_t i = 0; address && i < address->width() / 8; ++i) {
    fuzz::require(static_cast<unsigned char>(address->bits() >> (120 - 8 * i)) == bytes[first + i]);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view rest = fuzz::text(data, size);
  const std::string key(rest.substr(0, rest.find('\n')));
  if (key.find_first_of(std::string_view("/[%\0", 4)) == std::string::npos) {
    check_against_libc(key);
  }
  const auto address = bucket::address_of(key);
  std::vector<bucket::Pattern> patterns;
  int longest = -1;
  while (rest.find('\n') != std::string_view::npos) {
    rest.remove_prefix(rest.find('\n') + 1);
    if (const auto range = bucket::parse_range(rest.substr(0, rest.find('\n')))) {
      fuzz::require(bucket::is_canonical(*range) &&
                    bucket::parse_range(bucket::range_text(*range)).value() == *range);
      patterns.push_back({.range = *range});
      longest =
          address && range->contains(*address) ? std::max<int>(longest, range->length) : longest;
    }
  }
  const bucket::Patterns match(patterns, {bucket::KeyTerms()});
  const bucket::Pattern* const found = match.find(key);
  fuzz::require(found == nullptr
                    ? longest < 0
                    : found->range.contains(*address) && found->range.length == longest);
  (void)bucket::Patterns(patterns, {bucket::KeyTerms()}, 2).find(key);
  return 0;
}
