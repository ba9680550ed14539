#include "api/http/visitor_keys.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "access/token.h"
#include "api/http/http_message.h"

namespace brigade::api {
namespace {

constexpr std::string_view kVisitorSuffix = "/64";

}  // namespace

bool is_address_key(std::string_view key) {
  const std::size_t suffix = key.ends_with(kVisitorSuffix) ? kVisitorSuffix.size() : 0;
  std::string written;
  return address_key(key.substr(0, key.size() - suffix), written) && written == key;
}

bool is_secret_header(std::string_view name) {
  return name == "authorization" || name == "proxy-authorization" || name == "cookie";
}

bool is_redacted_header(std::string_view name) {
  constexpr auto kEndings =
      std::to_array<std::string_view>({"api-key", "apikey", "token", "secret", "password"});
  return std::ranges::any_of(kEndings, [&](std::string_view end) { return name.ends_with(end); });
}

std::string secret_key(std::string_view value) {
  const std::size_t blank = std::min(value.find(' '), value.size());
  std::string text(value.substr(0, blank));
  std::transform(text.begin(), text.end(), text.begin(), lower_case);
  value.remove_prefix(std::min(value.find_first_not_of(' ', blank), value.size()));
  return access::text(access::hash_of(text.append(" ").append(value)));
}

}  // namespace brigade::api
