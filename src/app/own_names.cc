#include "app/own_names.h"

#include <array>
#include <memory>

#include <asio/ip/host_name.hpp>
#include <ifaddrs.h>
#include <netdb.h>
#include <sys/socket.h>

#include "api/http/http_browser_rules.h"

namespace brigade::app {

std::vector<std::string> own_names(const NodeOptions& options) {
  std::vector<std::string> names;
  for (const std::string& name : options.http_names) {
    names.push_back(api::host_name(name));
  }
  std::error_code ignored;
  for (const std::string& name : {options.name, options.advertise, options.http, options.redis,
                                  options.peer, asio::ip::host_name(ignored)}) {
    names.push_back(api::host_name(name));
  }
  return names;
}

std::vector<std::string> own_addresses() {
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) {
    return {"127.0.0.1", "::1"};
  }
  const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owner(first, &::freeifaddrs);
  std::vector<std::string> all;
  for (const ifaddrs* one = first; one != nullptr; one = one->ifa_next) {
    const int family = one->ifa_addr == nullptr ? AF_UNSPEC : one->ifa_addr->sa_family;
    if (family != AF_INET && family != AF_INET6) {
      continue;
    }
    const socklen_t size = family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(one->ifa_addr, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) ==
        0) {
      all.emplace_back(text.data());
    }
  }
  return all;
}

}  // namespace brigade::app
