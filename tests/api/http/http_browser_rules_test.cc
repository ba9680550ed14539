#include "api/http/http_browser_rules.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace brigade::api::http_browser_rules_test {

const std::vector<std::string> kOwnNames{"n1.example.net", "brigade.example.com"};

// The refusal's code, empty when the request is allowed.
std::string refused(const HttpRequest& request) {
  const auto refusal = refuse_foreign_page(request, kOwnNames);
  return refusal ? refusal->code : "";
}

TEST_CASE("names that no foreign site can have, and this node's own, are allowed as Host") {
  for (const char* host :
       {"", "127.0.0.1:7422", "10.0.0.5", "[::1]:7422", "[2001:db8::1]", "[::ffff:10.0.0.1]:80",
        "localhost:7422", "n1", "n1:7422", "LOCALHOST", "app.localhost:7422", "n1.local",
        "n1.prod.internal:7422", "brigade.limits.svc", "brigade-0.brigade.limits.svc.cluster.local",
        "nas.home.arpa", "n1.example.net:7422", "Brigade.Example.COM", "brigade.example.com."}) {
    CHECK_MESSAGE(refused({.method = "GET", .path = "/v1/status", .host = host}) == "", host);
  }
}

TEST_CASE("a name that a foreign site may have given to this node is refused, with what to do") {
  for (const char* host : {"evil.example:7422", "127.0.0.1.evil.example", "local.evil.example",
                           "evillocal.example", "example.com", "x.brigade.example.com", "1.2.3"}) {
    CHECK_MESSAGE(refused({.method = "GET", .path = "/", .host = host}) == "unknown_host", host);
  }
  const auto refusal =
      refuse_foreign_page({.path = "/metrics", .host = "Brigade.example.org:80"}, kOwnNames);
  REQUIRE(refusal);
  CHECK(
      refusal->message.starts_with("this node is not known as brigade.example.org: start it with "
                                   "--http-name brigade.example.org"));
}

TEST_CASE("pages of other origins are refused, this node's own page and links to it are not") {
  const HttpRequest post{.method = "POST", .path = "/v1/leave", .host = "localhost:7422"};
  const auto from = [&](std::string_view origin, std::string_view site) {
    HttpRequest request = post;
    request.origin = origin;
    request.fetch_site = site;
    return refused(request);
  };
  CHECK(from("", "") == "");
  CHECK(from("http://localhost:7422", "same-origin") == "");
  CHECK(from("https://LOCALHOST:7422", "") == "");  // behind a proxy that ends TLS
  CHECK(from("", "none") == "");                    // typed into the address bar
  CHECK(from("https://evil.example", "cross-site") == "foreign_page");
  CHECK(from("http://localhost:3000", "same-site") == "foreign_page");
  CHECK(from("http://localhost", "") == "foreign_page");
  CHECK(from("null", "") == "foreign_page");
  CHECK(from("", "cross-site") == "foreign_page");
  CHECK(refused({.path = "/v1/status", .host = "n1", .fetch_site = "cross-site"}) ==
        "foreign_page");
  CHECK(refused({.path = "/", .host = "n1", .fetch_site = "cross-site"}) == "");
  // Behind a proxy that replaces Host, the page can still load its modules.
  CHECK(refused({.path = "/dashboard/dom.js", .host = "n1", .origin = "https://ops.example"}) ==
        "");
}

TEST_CASE("what a browser asks for a proxy's decision must have come through a proxy") {
  const HttpRequest of_site{.method = "GET", .path = "/v1/check/web", .host = "shop.example"};
  const auto with = [&](std::string_view headers, std::string_view origin = "",
                        std::string_view site = "") {
    HttpRequest request = of_site;
    request.headers = headers;
    request.origin = origin;
    request.fetch_site = site;
    return refused(request);
  };
  constexpr std::string_view kBrowser = "\nUser-Agent:Mozilla/5.0 (X11)";
  CHECK(with("\nUser-Agent:curl/8.0") == "");
  CHECK(with(kBrowser) == "foreign_page");  // a picture on a page
  CHECK(with("", "https://shop.example") == "foreign_page");
  CHECK(with("", "", "same-origin") == "foreign_page");
  CHECK(with("\nX-Forwarded-For:", "https://shop.example") == "foreign_page");
  const std::string proxied = std::string(kBrowser) + "\nX-Forwarded-For:198.51.100.7";
  CHECK(with(proxied, "https://shop.example", "cross-site") == "");
}

}  // namespace brigade::api::http_browser_rules_test
