#include "node/types/arrival.h"

#include "base/key_hash.h"
#include "bucket/address_key.h"

namespace brigade::node {
namespace {

std::uint32_t visitor_number(std::string_view name) {
  const auto address = bucket::bare_address(name);
  const bucket::AddressRange network = bucket::visitor_of(address.value_or(bucket::AddressRange()));
  const base::KeyHash hash =
      address ? base::hash_key("", network.high ^ network.low) : base::hash_key(name, 0);
  return static_cast<std::uint32_t>(hash.low) | 1U;
}

}  // namespace

RequestRoute route_of(std::string_view name, std::string_view visitor) {
  constexpr std::uint32_t kProcesses = UINT32_MAX >> adapt::kRouteBits;
  if (name.empty()) {
    return {};
  }
  std::uint32_t process = 0;
  const std::size_t mark = name.find_last_not_of("0123456789");
  if (mark < name.size() - 1 && name[mark] == '#') {
    for (const char digit : name.substr(mark + 1)) {
      process = (10 * process + static_cast<std::uint32_t>(digit - '0')) % kProcesses;
    }
    ++process;
    name = name.substr(0, mark);
  }
  const auto hash = static_cast<std::uint32_t>(base::hash_key(name, 0).low);
  return {.number = (process << adapt::kRouteBits) | adapt::without_process(hash) | 1U,
          .visitor = visitor.empty() ? 0 : visitor_number(visitor)};
}

RequestRoute route_of(std::string_view text) {
  const std::size_t mark = text.rfind('@');
  return mark == std::string_view::npos || mark == 0
             ? route_of(text, {})
             : route_of(text.substr(0, mark), text.substr(mark + 1));
}

}  // namespace brigade::node
