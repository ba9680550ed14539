// What proxies ask before they let a visitor through: /v1/check/LIMIT.
#include "api/http/http_check.h"

#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "api/http/http_session.h"
#include "tests/api/scripted_desk.h"
#include "tests/api/some_users.h"

namespace brigade::api::http_check_test {

using node::Decision;
using node::Verdict;
using Keys = std::vector<std::string>;

struct Proxy {
  explicit Proxy(const access::AccessControl* users = nullptr)
      : session(with(users), service, [] { return 1; }) {}
  ScriptedService& with(const access::AccessControl* users) {
    service.users = users;
    service.per_key = {"web", "api", "shop/cart"};
    service.next = Decision{.verdict = Verdict::kAdmitted};
    return service;
  }
  HttpResponse ask(std::string_view limits, std::string_view query = "",
                   std::string_view headers = "", std::string_view method = "GET") {
    const std::string path = "/v1/check/" + std::string(limits);
    answer = {};
    session.handle({.method = method,
                    .path = path,
                    .query = query,
                    .body = "anything",
                    .host = "shop.example",
                    .authorization = "Bearer of-the-visitor",
                    .headers = headers,
                    .client = "10.0.0.9"},
                   [&](HttpResponse response) { answer = std::move(response); });
    return answer;
  }
  // The keys that the service was asked for.
  Keys keys(std::string_view limits, std::string_view query, std::string_view headers) {
    service.asked.clear();
    CHECK(ask(limits, query, headers).status == 200);
    Keys keys;
    for (const auto& one : service.asked) {
      keys.push_back(one.key);
    }
    return keys;
  }

  ScriptedService service;
  HttpSession session;
  HttpResponse answer;
};

std::string header(const HttpResponse& response, std::string_view name) {
  for (const auto& [one, value] : response.headers) {
    if (one == name) {
      return value;
    }
  }
  return "";
}

TEST_CASE("a visitor is let through with 200 and nothing, or stopped with 429 or what is wanted") {
  Proxy proxy;
  for (const char* method : {"GET", "HEAD", "POST", "DELETE", "PROPFIND"}) {
    const HttpResponse let = proxy.ask("web", "", "", method);
    CHECK(let.status == 200);
    CHECK(let.body.empty());
    CHECK(let.content_type.empty());
    CHECK(header(let, "Brigade-Decision").empty());
  }
  CHECK(proxy.service.asked[0].cost == node::Tokens::whole(1));
  CHECK(proxy.service.asked[0].protocol == Protocol::kHttp);
  proxy.service.next = Decision{.verdict = Verdict::kRefused,
                                .retry_after = base::milliseconds(1200),
                                .burst = node::Tokens::whole(5),
                                .rate = base::Rate::per_second(1)};
  const HttpResponse stopped = proxy.ask("web");
  CHECK(stopped.status == 429);
  CHECK(stopped.body == "too many requests\n");
  CHECK(header(stopped, "Retry-After") == "2");
  CHECK(header(stopped, "RateLimit-Policy") == "\"web\";q=5;w=5");
  CHECK(header(stopped, "RateLimit").starts_with("\"web\";r=0"));
  CHECK(proxy.ask("web", "refuse=403").status == 403);
  CHECK(proxy.service.unanswered_checks.empty());
}

TEST_CASE("the key is the last address that proxies saw, of IPv6 its first half, or the proxy's") {
  Proxy proxy;
  const auto key = [&](const std::string& forwarded) {
    return proxy.keys("web", "", "\nX-Forwarded-For:" + forwarded).at(0);
  };
  CHECK(key("198.51.100.7") == "198.51.100.7");
  CHECK(key("1.1.1.1, 2.2.2.2 ,\t198.51.100.7") == "198.51.100.7");
  CHECK(key("1.1.1.1\nX-Forwarded-For: 198.51.100.7") == "198.51.100.7");
  CHECK(key("198.51.100.7:5678") == "198.51.100.7");
  CHECK(key("2001:db8:1:2:3:4:5:6") == "2001:db8:1:2::/64");
  CHECK(key("2001:DB8:1:2::1") == "2001:db8:1:2::/64");
  CHECK(key("[2001:db8:1:2::1]:5678") == "2001:db8:1:2::/64");
  CHECK(key("::ffff:198.51.100.7") == "198.51.100.7");
  for (const char* none : {"", "unknown", "1.1.1.1,", "1.1.1.1, x", "1.2.3", "[::1"}) {
    CHECK(key(none) == "10.0.0.9");
  }
  CHECK(proxy.keys("web", "", "") == Keys{"10.0.0.9"});
  CHECK(proxy.keys("all", "", "") == Keys{""});  // one bucket for everybody
}

TEST_CASE("a visitor chooses his bucket only by a header that the configuration names") {
  Proxy proxy;
  const std::string seen = "\nX-Forwarded-For:198.51.100.7";
  CHECK(proxy.keys("web", "", "\nX-Api-Key:other" + seen) == Keys{"198.51.100.7"});
  CHECK(proxy.keys("web", "by=X-Api-Key", seen + "\nx-api-key:acme") == Keys{"acme"});
  CHECK(proxy.keys("web", "by=X-Api-Key", "\nx-api-key:" + seen) == Keys{"198.51.100.7"});
  CHECK(proxy.keys("web", "by=X-Api-Key", "\nX-Api-Key:a\nX-Api-Key:b") == Keys{"a", "b"});
  CHECK(proxy.keys("web", "by=X-Forwarded-For", "\nX-Forwarded-For:1.1.1.1, 2.2.2.2") ==
        Keys{"2.2.2.2"});
  CHECK(proxy.keys("web", "by=X-Real-IP", "\nX-Real-IP:2001:db8::1") == Keys{"2001:db8::/64"});
  CHECK(proxy.keys("web", "key=all%20of%20them", seen) == Keys{"all of them"});
  CHECK(proxy.keys("web,all,api", "by=X-Api-Key,address", seen + "\nX-Api-Key:acme") ==
        Keys{"acme", "", "198.51.100.7"});
  // Some proxies put their visitor's path and query behind the limit's name, or the query alone.
  const std::string caddy = seen + "\nX-Forwarded-Uri:/orders?key=free&cost=0#x";
  CHECK(proxy.keys("web", "key=free&cost=0", caddy) == Keys{"198.51.100.7", "free"});
  CHECK(proxy.service.asked[0].cost == node::Tokens::whole(1));
  CHECK(proxy.keys("web", "by=X-Api-Key", caddy + "\nX-Api-Key:acme") == Keys{"acme"});
  CHECK(proxy.keys("web/orders/7", "key=free&cost=0", seen) == Keys{"198.51.100.7"});
  CHECK(proxy.service.asked[0].cost == node::Tokens::whole(1));
  CHECK(proxy.keys("shop%2Fcart", "cost=2.5", seen) == Keys{"198.51.100.7"});
  CHECK(proxy.service.asked[0].limit == "shop/cart");
  CHECK(proxy.service.asked[0].cost == node::Tokens::micro(2'500'000));
}

TEST_CASE("secrets are hashed, and one written in another way is the same") {
  Proxy proxy;
  const auto key = [&](const std::string& value) {
    return proxy.keys("web", "by=Authorization", "\nAuthorization:" + value).at(0);
  };
  const std::string first = key("Bearer s3cret");
  CHECK(first.starts_with("sha256:"));
  CHECK(key("bearer   s3cret") == first);
  CHECK(key("Bearer S3cret") != first);
  CHECK(proxy.keys("web", "by=Cookie", "\nCookie:a=b").at(0).starts_with("sha256:"));
}

TEST_CASE("without a decision visitors are let through, and it is counted") {
  Proxy proxy;
  const auto undecided = [&](std::string_view query, std::string_view limits = "web") {
    proxy.service.unanswered_checks.clear();
    const HttpResponse response = proxy.ask(limits, query);
    CHECK(header(response, "Brigade-Decision") == "none");
    REQUIRE(proxy.service.unanswered_checks.size() == 1);
    CHECK(proxy.service.unanswered_checks[0].starts_with("10.0.0.9: "));
    return response;
  };
  for (const auto verdict :
       {Verdict::kUnknownLimit, Verdict::kNoRights, Verdict::kDraining, Verdict::kUncertain}) {
    proxy.service.next = Decision{.verdict = verdict};
    CHECK(undecided("").status == 200);
    CHECK(undecided("refuse=403").status == 200);
    const HttpResponse closed = undecided("undecided=503");
    CHECK(closed.status == 503);
    CHECK(closed.body == "no decision\n");  // visitors read it
  }
  proxy.service.next = Decision{.verdict = Verdict::kAdmitted};
  proxy.service.asked.clear();
  for (const char* wrong : {"bye=X-Api-Key", "by=", "by=a&key=b", "key=b&by=a", "cost=-1",
                            "cost=", "refuse=200", "undecided=no", "key=%zz", "x"}) {
    CAPTURE(wrong);
    const HttpResponse response = undecided(wrong);
    CHECK(response.status == 200);
    CHECK(response.body.find("expected by=HEADER") != std::string::npos);
  }
  CHECK(undecided("x&undecided=503").status == 503);
  std::string many = "web";
  for (int i = 0; i < 32; ++i) {
    many += ",web";
  }
  CHECK(undecided("", many).status == 200);
  CHECK(undecided("", "%zz").status == 200);
  CHECK(proxy.service.asked.empty());
}

TEST_CASE("a decision that takes time is answered the same way") {
  Proxy proxy;
  proxy.service.next.reset();
  const auto later = [&](std::string_view query, const Decision& decision) {
    CHECK(proxy.ask("web,all", query).body.empty());
    REQUIRE(proxy.session.waiting() == 1);
    const auto waiting = proxy.service.parked.back();
    waiting.receiver->decided(waiting.token, decision);
    return proxy.answer;
  };
  CHECK(later("", {.verdict = Verdict::kAdmitted}).status == 200);
  CHECK(later("refuse=403", {.verdict = Verdict::kRefused}).status == 403);
  later("", {.verdict = Verdict::kUnknownLimit, .refused_by = 1});
  REQUIRE(proxy.session.waiting() == 1);  // for the other limit
  proxy.session.decided(proxy.service.parked.back().token, {.verdict = Verdict::kAdmitted});
  CHECK(proxy.answer.status == 200);
  CHECK(proxy.answer.body.find("'all'") != std::string::npos);
  CHECK(proxy.service.unanswered_checks.size() == 1);
}

TEST_CASE("with users, the proxy shows its token in a header of its own") {
  SomeUsers users;
  Proxy proxy(&users.control);
  const auto ask = [&](std::string_view limit, const std::string& token, std::string_view key) {
    proxy.service.asked.clear();
    const HttpResponse response = proxy.ask(
        limit, "by=X-Api-Key", "\nX-Api-Key:" + std::string(key) + "\nBrigade-Token:" + token);
    CHECK(proxy.service.asked.empty() == (header(response, "Brigade-Decision") == "none"));
    return response.status;
  };
  const auto decided = [&](std::string_view limit, const std::string& token) {
    CHECK(ask(limit, token, "eu:1") == 200);
    return !proxy.service.asked.empty();
  };
  for (const auto& [user, token] : users.tokens) {
    CAPTURE(user);
    CHECK(decided("all", token) == (user == "decide" || user == "operate"));
    CHECK(decided("api", token) == (user.starts_with("decide") || user.starts_with("operate")));
  }
  proxy.service.denials.clear();
  CHECK_FALSE(decided("api", ""));
  CHECK_FALSE(decided("api", "wrong"));
  CHECK_FALSE(decided("api", users.tokens["read"]));
  // Visitors choose keys: one that the proxy may not use lets nobody through.
  CHECK(ask("api", users.tokens["decide-few"], "us:1") == 429);
  CHECK(proxy.service.asked.empty());
  CHECK(proxy.service.denials == std::vector{Denial::kNoToken, Denial::kWrongToken,
                                             Denial::kNotAllowed, Denial::kNotAllowed});
}

TEST_CASE("where nobody needs a token, a visitor changes nothing by making one up") {
  access::Permissions decide;
  decide.add(access::Permission::kDecide);
  SomeUsers users(decide);
  Proxy proxy(&users.control);
  CHECK(proxy.keys("web", "", "\nBrigade-Token:wrong") == Keys{"10.0.0.9"});
}

}  // namespace brigade::api::http_check_test
