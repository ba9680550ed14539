#include "api/http/http_browser_rules.h"

#include <algorithm>
#include <array>

#include <asio/ip/address.hpp>

#include "api/http/http_check.h"

namespace brigade::api {
namespace {

// Nobody can register a name below these; those of a Kubernetes cluster end with .cluster.local.
constexpr std::array<std::string_view, 5> kPrivateDomains{".localhost", ".local", ".internal",
                                                          ".svc", ".home.arpa"};

std::string lower(std::string_view text) {
  std::string out(text);
  std::transform(out.begin(), out.end(), out.begin(),
                 [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; });
  return out;
}

bool is_known(const std::string& host, std::span<const std::string> own_names) {
  asio::error_code no_address;
  asio::ip::make_address(host, no_address);
  return !no_address || host.find('.') == std::string::npos ||
         std::any_of(kPrivateDomains.begin(), kPrivateDomains.end(),
                     [&](std::string_view domain) { return host.ends_with(domain); }) ||
         std::find(own_names.begin(), own_names.end(), host) != own_names.end();
}

// "https://host:port", or "null" when the browser does not tell.
bool is_of(std::string_view origin, std::string_view host) {
  const std::size_t scheme = origin.find("://");
  return scheme != std::string_view::npos && lower(origin.substr(scheme + 3)) == lower(host);
}

// A proxy asks with its visitor's headers, Host and Origin too. Whatever a browser sent came
// through one only if this header says so: no page of another site can set it. A picture's request
// has neither Origin nor, without TLS, Sec-Fetch-Site; all browsers call themselves Mozilla.
std::optional<BrowserRefusal> refuse_without_proxy(const HttpRequest& request) {
  const bool of_browser = !request.origin.empty() || !request.fetch_site.empty() ||
                          header_value(request.headers, "user-agent").starts_with("Mozilla/");
  if (!of_browser || !header_value(request.headers, "x-forwarded-for").empty()) {
    return std::nullopt;
  }
  return BrowserRefusal{.code = "foreign_page",
                        .message =
                            "a browser sent this without X-Forwarded-For: configure the proxy to "
                            "set it to the visitor's address"};
}

}  // namespace

std::string host_name(std::string_view authority) {
  const std::size_t bracket = authority.find(']');
  if (authority.starts_with('[') && bracket != std::string_view::npos) {
    return lower(authority.substr(1, bracket - 1));
  }
  const std::size_t colon = authority.find(':');
  const bool has_port = colon != std::string_view::npos && authority.rfind(':') == colon;
  std::string_view host = has_port ? authority.substr(0, colon) : authority;
  if (host.ends_with('.')) {
    host.remove_suffix(1);
  }
  return lower(host);
}

std::optional<BrowserRefusal> refuse_foreign_page(const HttpRequest& request,
                                                  std::span<const std::string> own_names) {
  if (is_check(request.path)) {
    return refuse_without_proxy(request);
  }
  const std::string host = host_name(request.host);
  if (!is_known(host, own_names)) {
    return BrowserRefusal{.code = "unknown_host",
                          .message = "this node is not known as " + host +
                                     ": start it with --http-name " + host +
                                     ", or ask it by its address"};
  }
  // Browsers send Origin for the page's own modules, and a proxy may have changed Host. These files
  // hold no data.
  const bool is_script = request.path == "/dashboard.js" || request.path.starts_with("/dashboard/");
  const bool of_other_origin =
      !is_script && !request.origin.empty() && !is_of(request.origin, request.host);
  // A link may lead to the node's page: that has no data, and gets them as a page of this node.
  const bool of_other_site = request.fetch_site == "cross-site" && request.path != "/";
  if (of_other_origin || of_other_site) {
    return BrowserRefusal{
        .code = "foreign_page",
        .message =
            "a web page of another site sent this request; if a proxy stands before this "
            "node, have it pass the Host header on"};
  }
  return std::nullopt;
}

}  // namespace brigade::api
