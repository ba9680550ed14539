#include "cli/webhook_url.h"

#include <map>
#include <string>

#include <doctest/doctest.h>

namespace brigade::cli::webhook_url_test {

// The proxy's address and authorization, "direct", or the error.
std::string way_to(const char* url, std::map<std::string, std::string> variables) {
  const auto proxy =
      proxy_for(*parse_webhook_url(url), [&](const char* name) { return variables[name]; });
  if (!proxy) {
    return proxy.error().message;
  }
  return *proxy ? (*proxy)->address.text() + " " + (*proxy)->authorization : "direct";
}

TEST_CASE("the scheme chooses the proxy's variable, and lower case wins") {
  CHECK(way_to("https://a.test", {{"HTTP_PROXY", "p:1"}}) == "direct");
  CHECK(way_to("https://a.test", {{"HTTPS_PROXY", "p:1"}, {"https_proxy", "q"}}) == "q:80 ");
  CHECK(way_to("http://a.test", {{"HTTP_PROXY", "http://a:b@[::1]:2/"}}) == "[::1]:2 Basic YTpi");
  CHECK(way_to("http://localhost:9", {{"HTTP_PROXY", "p:1"}}) == "direct");
  for (const char* wrong : {"socks5://a:hidden@p:1", "https://p", "a:hidden%@p:1", "p:x"}) {
    CHECK(way_to("https://a.test", {{"HTTPS_PROXY", wrong}}) ==
          "HTTPS_PROXY: expected http://HOST:PORT or http://USER:PASSWORD@HOST:PORT");
  }
}

TEST_CASE("NO_PROXY has domains, addresses, networks and ports") {
  const auto is_direct = [](const char* url, const char* list) {
    return way_to(url, {{"HTTPS_PROXY", "p:1"}, {"NO_PROXY", list}}) == "direct";
  };
  for (const char* list : {"*", "b.test", ".B.test", "*.b.test", "x, a.b.test.", "b.test:443"}) {
    CHECK_MESSAGE(is_direct("https://a.b.test", list), std::string(list));
  }
  for (const char* list : {"", ",", ".", "est", "c.a.b.test", "b.test:80", "10.0.0.0/8"}) {
    CHECK_MESSAGE(!is_direct("https://a.b.test", list), std::string(list));
  }
  CHECK(is_direct("https://10.1.2.3", "10.0.0.0/8"));
  CHECK(is_direct("https://10.1.2.3:8", "10.1.2.3:8"));
  CHECK(is_direct("https://[2001:db8::1]", "2001:db8::1"));
  CHECK(!is_direct("https://10.1.2.3", "2.3,10.1.2.4"));
}

}  // namespace brigade::cli::webhook_url_test
