#include "cli/webhook_url.h"

#include <algorithm>
#include <sstream>

#include "api/http/http_message.h"
#include "base/base64.h"
#include "base/value_text.h"
#include "bucket/address_range.h"

namespace brigade::cli {
namespace {

// `entry` is `*`, an address, a network, or a domain with all below it. A port may follow.
bool bypass_covers(std::string entry, const net::HostPort& server) {
  if (const auto with_port = net::parse_host_port(entry); with_port && !bucket::address_of(entry)) {
    if (with_port->port != server.port) {
      return false;
    }
    entry = with_port->host;
  }
  if (entry == "*") {
    return true;
  }
  if (const auto address = bucket::address_of(server.host)) {
    const auto range = bucket::address_of(entry);
    return range && range->network().contains(*address);
  }
  const auto as_suffix = [](std::string_view name) {
    name.remove_prefix(std::min(name.find_first_not_of("*."), name.size()));
    name.remove_suffix(name.ends_with('.') ? 1 : 0);
    return "." + base::ascii_lower(name);
  };
  return as_suffix(server.host).ends_with(as_suffix(entry));
}

bool bypasses_proxy(std::string list, const net::HostPort& server) {
  std::ranges::replace(list, ',', ' ');
  std::istringstream entries(list);
  for (std::string entry; entries >> entry;) {
    if (bypass_covers(entry, server)) {
      return true;
    }
  }
  return false;
}

}  // namespace

base::Result<WebhookUrl> parse_webhook_url(std::string_view url) {
  // A password, a path or a query may be secret.
  const std::string_view shown = url.substr(url.rfind('@') + 1);
  const std::size_t slashes = shown.find("//");
  const base::Error wrong = base::expected_error(
      "a URL such as https://billing.example/hook",
      shown.substr(0,
                   shown.find_first_of("/?", slashes == std::string_view::npos ? 0 : slashes + 2)));
  const std::size_t scheme_ends = url.find("://");
  const std::string scheme = base::ascii_lower(url.substr(0, scheme_ends));
  if (scheme_ends == std::string_view::npos || (scheme != "http" && scheme != "https") ||
      std::ranges::any_of(url, [](char c) { return c <= ' ' || c > '~'; })) {
    return wrong;
  }
  url.remove_prefix(scheme_ends + 3);
  url = url.substr(0, url.find('#'));
  std::string host(url.substr(0, url.find_first_of("/?")));
  const std::string_view target = url.substr(host.size());
  std::string user;
  if (const std::size_t at = host.rfind('@'); at != std::string::npos) {
    user = host.substr(0, at);
    host.erase(0, at + 1);
  }
  if (host.ends_with(']') || !host.contains(':')) {
    host += scheme == "https" ? ":443" : ":80";
  }
  const auto address = net::parse_host_port(host);
  if (!address || address->host.empty()) {
    return wrong;
  }
  return WebhookUrl{.address = *address,
                    .target = (target.starts_with('/') ? "" : "/") + std::string(target),
                    .user = user,
                    .tls = scheme == "https"};
}

base::Result<std::optional<HttpProxy>> proxy_for(const WebhookUrl& url, const Variable& variable) {
  const auto name_of = [&](const char* upper) {
    const std::string lower = base::ascii_lower(upper);
    return variable(lower.c_str()).empty() ? upper : lower;
  };
  const std::string name = name_of(url.tls ? "HTTPS_PROXY" : "HTTP_PROXY");
  const std::string text(base::trim_blanks(variable(name.c_str())));
  // A token in the clear that is meant for this machine must not leave it.
  const bool is_local = !url.tls && net::is_loopback(url.address.host);
  if (text.empty() || is_local ||
      bypasses_proxy(variable(name_of("NO_PROXY").c_str()), url.address)) {
    return std::optional<HttpProxy>();
  }
  const auto proxy = parse_webhook_url(!text.contains("://") ? "http://" + text : text);
  const auto user = proxy ? api::percent_decoded(proxy->user) : std::nullopt;
  if (!user || proxy->tls) {
    return base::Error{name + ": expected http://HOST:PORT or http://USER:PASSWORD@HOST:PORT"};
  }
  const std::string pair = *user + (user->find(':') == std::string::npos ? ":" : "");
  return std::optional(
      HttpProxy{.address = proxy->address,
                .authorization = user->empty() ? "" : "Basic " + base::base64(pair)});
}

}  // namespace brigade::cli
