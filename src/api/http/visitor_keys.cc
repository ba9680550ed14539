#include "api/http/visitor_keys.h"

#include <algorithm>
#include <cstddef>

#include <asio/ip/address.hpp>
#include <asio/ip/network_v6.hpp>

#include "access/token.h"
#include "api/http/http_message.h"

namespace brigade::api {
namespace {

// One visitor usually has every address of such an IPv6 network.
constexpr unsigned short kVisitorPrefix = 64;
constexpr std::string_view kVisitorSuffix = "/64";

}  // namespace

bool address_key(std::string_view text, std::string& key) {
  const std::size_t bracket = text.find(']');
  const std::size_t colon = text.find(':');
  if (text.starts_with('[') && bracket != std::string_view::npos) {
    text = text.substr(1, bracket - 1);
  } else if (colon != std::string_view::npos && text.rfind(':') == colon) {
    text = text.substr(0, colon);
  }
  asio::error_code error;
  const auto address = asio::ip::make_address(text, error);
  if (error || text.find('\0') != std::string_view::npos) {
    return false;
  }
  if (address.is_v4()) {
    key.assign(text);
  } else if (address.to_v6().is_v4_mapped()) {
    key = asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string();
  } else {
    const asio::ip::address_v6 whole(address.to_v6().to_bytes());  // without its interface
    key = asio::ip::make_network_v6(whole, kVisitorPrefix).canonical().to_string();
  }
  return true;
}

bool is_address_key(std::string_view key) {
  const std::size_t suffix = key.ends_with(kVisitorSuffix) ? kVisitorSuffix.size() : 0;
  std::string written;
  return address_key(key.substr(0, key.size() - suffix), written) && written == key;
}

bool is_secret_header(std::string_view name) {
  return name == "authorization" || name == "proxy-authorization" || name == "cookie";
}

std::string secret_key(std::string_view value) {
  const std::size_t blank = std::min(value.find(' '), value.size());
  std::string text(value.substr(0, blank));
  std::transform(text.begin(), text.end(), text.begin(), lower_case);
  value.remove_prefix(std::min(value.find_first_not_of(' ', blank), value.size()));
  return access::text(access::hash_of(text.append(" ").append(value)));
}

}  // namespace brigade::api
