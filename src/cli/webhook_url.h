// The way to a webhook: its URL, and the proxy that the environment names. Does no I/O.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "cli/http_client.h"

namespace brigade::cli {

struct WebhookUrl {
  net::HostPort address;
  std::string target;  // with its query
  std::string user;    // what stands before `@`, as it is written
  bool tls = false;
};
// "https://billing.example/hooks?from=brigade"
base::Result<WebhookUrl> parse_webhook_url(std::string_view url);

// The value of an environment variable, or "".
using Variable = std::function<std::string(const char* name)>;
// By https_proxy or http_proxy, and no_proxy, in either letter case. No error shows a password.
base::Result<std::optional<HttpProxy>> proxy_for(const WebhookUrl& url, const Variable& variable);

}  // namespace brigade::cli
