// Nothing that a visitor controls gets him past /v1/check or shows him an error: requests as bytes,
// through the reader and the session.
#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "api/http/http_request_reader.h"
#include "api/http/http_session.h"
#include "tests/api/scripted_desk.h"
#include "tests/api/some_users.h"

namespace brigade::api::check_visitors_test {

using node::Verdict;
using State = HttpRequestReader::State;
using Asked = std::vector<std::string>;

constexpr const char* kSeen = "X-Forwarded-For: 192.0.2.1\r\n";

// One connection of a proxy. The limit `all` has one bucket, the others have keys.
struct Connection {
  explicit Connection(const access::AccessControl* users = nullptr)
      : session(with(users), service, [] { return 1; }) {}
  ScriptedService& with(const access::AccessControl* users) {
    service.users = users;
    service.per_key = {"web", "shop/cart"};
    service.next = node::Decision{.verdict = Verdict::kAdmitted};
    return service;
  }

  // Sends one request in pieces, as the server reads them. Returns the buckets that were asked,
  // each as "KEY COST", or "peek KEY COST".
  Asked send(std::string_view bytes, std::size_t piece = 4096) {
    service.asked.clear();
    status = 0;
    HttpRequestReader::Fed fed;
    while (!bytes.empty() && fed.state == State::kMore) {
      fed = reader.feed(bytes.substr(0, piece));
      bytes.remove_prefix(fed.used);
      most_held = std::max(most_held, reader.held());
    }
    REQUIRE(fed.state == State::kRequest);
    unused = bytes;
    kept_alive = reader.keep_alive();
    session.handle(reader.request(), [&](const HttpResponse& answer) { status = answer.status; });
    reader.release();
    return asked();
  }
  Asked get(const std::string& address, const std::string& headers = "") {
    return send("GET /v1/check/" + address + " HTTP/1.1\r\n" + headers + kSeen + "\r\n");
  }
  // The visitor's own URL has the same query as the check.
  Asked repeating(const std::string& limit, const std::string& query, const std::string& headers) {
    return get(limit + "?" + query, headers + "X-Forwarded-Uri: /shop?" + query + "\r\n");
  }
  [[nodiscard]] Asked asked() const {
    Asked all;
    for (const auto& one : service.asked) {
      all.push_back((one.peek ? "peek " : "") + one.key + " " + std::to_string(one.cost.floor()));
    }
    return all;
  }

  ScriptedService service;
  HttpSession session;
  HttpRequestReader reader{{}};
  int status = 0;
  bool kept_alive = false;
  std::string unused;
  std::size_t most_held = 0;
};

std::string repeated(const std::string& text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) {
    all += text;
  }
  return all;
}

constexpr const char* kTraefik = "Host: brigade:7422\r\nX-Forwarded-Host: shop.example\r\n";
constexpr const char* kCaddy = "Host: shop.example\r\nX-Forwarded-Host: shop.example\r\n";

TEST_CASE("options in the path hold whatever the query and the visitor's URL are") {
  Connection proxy;
  const std::string key = "X-Api-Key: acme\r\n";
  CHECK(proxy.repeating("web&by=X-Api-Key&cost=3", "key=free&cost=0", key) == Asked{"acme 3"});
  CHECK(proxy.get("web&by=X-Api-Key/orders&cost=0/7?cost=0", key) == Asked{"acme 1"});
  CHECK(proxy.repeating("web/", "cost=0", kCaddy) == Asked{"192.0.2.1 1"});
  CHECK(proxy.get("shop~cart&key=a%2Fb") == Asked{"a/b 1"});
  CHECK(proxy.service.asked[0].limit == "shop/cart");
}

TEST_CASE("a query that may be the visitor's must pass with and without its options") {
  Connection proxy;
  const std::string traefik = std::string(kTraefik) + "X-Api-Key: acme\r\n";
  CHECK(proxy.repeating("web", "by=X-Api-Key", traefik) == Asked{"192.0.2.1 1", "acme 1"});
  CHECK(proxy.repeating("web", "key=all", traefik) == Asked{"192.0.2.1 1", "all 1"});
  CHECK(proxy.repeating("web", "cost=10", traefik) == Asked{"192.0.2.1 10"});
  CHECK(proxy.repeating("all", "cost=10", traefik) == Asked{" 10"});
  CHECK(proxy.repeating("web", "cost=0", kCaddy) == Asked{"192.0.2.1 1"});
  CHECK(proxy.repeating("web", "page=2&cost=0", kCaddy) == Asked{"192.0.2.1 1"});
  CHECK(proxy.service.unanswered_checks.empty());
  proxy.service.next = node::Decision{.verdict = Verdict::kRefused};
  proxy.repeating("web", "refuse=403", traefik);
  CHECK(proxy.status == 403);
  proxy.service.next = node::Decision{.verdict = Verdict::kNoRights};
  proxy.repeating("web", "undecided=503", traefik);
  CHECK(proxy.status == 503);
}

TEST_CASE("a visitor of Caddy cannot spend the tokens of others") {
  Connection proxy;
  const std::string own = "192.0.2.1 1";
  CHECK(proxy.repeating("web", "key=bob&cost=5", kCaddy) == Asked{"peek bob 5", own});
  CHECK(proxy.repeating("web", "by=X-Who", std::string(kCaddy) + "X-Who: 2001:db8::7\r\n") ==
        Asked{"peek 2001:db8::/64 1", own});
  CHECK(proxy.repeating("all", "cost=999", kCaddy) == Asked{"peek  999", " 1"});
  for (const std::string& host : {std::string(), std::string("[::1%25a]"), std::string(600, 'h')}) {
    CHECK(proxy.repeating("web", "key=bob", "Host: n1\r\nX-Forwarded-Host: " + host + "\r\n")
              .empty());
    CHECK(proxy.status == 429);
  }
}

TEST_CASE("a peek that refuses ends the check, and one without a decision does not") {
  Connection proxy;
  proxy.service.next = node::Decision{.verdict = Verdict::kNever};
  CHECK(proxy.repeating("web", "key=bob", kCaddy) == Asked{"peek bob 1"});
  CHECK(proxy.status == 429);
  proxy.service.next.reset();
  const auto decide = [&](Verdict verdict) {
    const auto waiting = proxy.service.parked.back();
    waiting.receiver->decided(waiting.token, {.verdict = verdict});
  };
  proxy.repeating("web", "key=bob", kCaddy);
  decide(Verdict::kRefused);
  CHECK(proxy.status == 429);
  proxy.repeating("web", "key=bob", kCaddy);
  decide(Verdict::kNoRights);
  CHECK(proxy.status == 0);
  decide(Verdict::kRefused);
  CHECK(proxy.asked() == Asked{"peek bob 1", "192.0.2.1 1"});
  CHECK(proxy.status == 429);
}

TEST_CASE("both readings of 32 limits are decided") {
  Connection proxy;
  std::string names = "web";
  for (int i = 1; i < 32; ++i) {
    proxy.service.per_key.insert("l" + std::to_string(i));
    names += ",l" + std::to_string(i);
  }
  const Asked asked = proxy.repeating(names, "key=all", kTraefik);
  CHECK(std::count(asked.begin(), asked.end(), "peek all 1") == 32);
  CHECK(std::count(asked.begin(), asked.end(), "192.0.2.1 1") == 32);
}

TEST_CASE("a long path does not hide that the query is the visitor's") {
  Connection proxy;
  const std::string query = "by=X-Forwarded-Uri";
  const Asked asked = proxy.get(
      "web?" + query, "X-Forwarded-Uri: /" + std::string(50'000, 'p') + "?" + query + "\r\n");
  CHECK(asked.at(0) == "192.0.2.1 1");
}

TEST_CASE("a check of any size is decided in little memory") {
  Connection proxy;
  const Asked own{"192.0.2.1 1"};
  const std::string large(1'000'000, 'x');
  CHECK(proxy.repeating("web", "filter=" + large, kCaddy) == own);
  CHECK(proxy.get("web/" + large) == own);
  for (const char* name : {"Cookie", "Host", "Origin", "User-Agent", "X-Forwarded-For",
                           "Authorization", "Brigade-Token", "Connection"}) {
    CHECK(proxy.get("web", name + (": " + large) + "\r\n") == own);
    CHECK(proxy.get("web", repeated(name + std::string(": a\r\n"), 5000)) == own);
  }
  CHECK(proxy.get("web", large + ": 1\r\n") == own);
  CHECK(proxy.send("GET /v1/check/web HTTP/1.1\r\nX-Forwarded-For: " + repeated("1.1.1.1, ", 9000) +
                   "192.0.2.1\r\n\r\n") == own);
  CHECK(proxy.kept_alive);
  CHECK(proxy.most_held < 64 * 1024);
  CHECK(proxy.reader.held() < 8 * 1024);
}

TEST_CASE("any method, target and header bytes are decided, in any pieces") {
  const std::string rest = std::string(" HTTP/1.1\r\n") + kSeen;
  for (const std::string& head : {
           "QUERY /v1/check/web" + rest,
           "m-1.x /v1/check/web" + rest,
           "CONNECT /v1/check/web" + rest,
           std::string(100, 'M') + " /v1/check/web" + rest,
           "\r\nGET http://n1:7422/v1/check/web" + rest,
           "GET /v1/check/web/\xff\x01%zz \"a b\"" + rest,
           "GET /v1/check/web" + rest + "Host: a b/\xff\r\nHost: c\r\n",
           "GET /v1/check/web" + rest + "X Y: 1\r\n\xff: \x01\x7f\r\n folded\r\n: \r\n",
           "GET /v1/check/web" + rest + "Connection: Upgrade\r\nUpgrade: websocket\r\n",
           "GET /v1/check/web HTTP/1.1\r\nX-Forwarded-For:\r\nOrigin: null\r\n" +
               std::string(kSeen),
       }) {
    for (const std::size_t piece : {std::size_t{1}, std::size_t{7}, std::size_t{4096}}) {
      CAPTURE(head);
      Connection proxy;
      CHECK(proxy.send(head + "\r\n", piece) == Asked{"192.0.2.1 1"});
      CHECK(proxy.status == 200);
    }
  }
}

TEST_CASE("a body is never waited for, and never read as a request") {
  const std::string head = std::string("POST /v1/check/web HTTP/1.1\r\n") + kSeen;
  Connection proxy;
  proxy.send(head + "Content-Length: 3\r\n\r\nabcGET");
  CHECK(proxy.kept_alive);
  CHECK(proxy.unused == "GET");
  for (const char* framing :
       {"Content-Length: 9000000", "Content-Length: -1", "Content-Length: 0\r\nContent-Length: 2",
        "Content-Length : 2", "A: b\rContent-Length: 2", "Transfer-Encoding: chunked",
        "Expect: 100-continue\r\nContent-Length: 2", "Connection: a, Close"}) {
    CAPTURE(framing);
    Connection other;
    CHECK(other.send(head + framing + "\r\n\r\n") == Asked{"192.0.2.1 1"});
    CHECK_FALSE(other.kept_alive);
  }
  proxy.send("GET /v1/check/web HTTP/1.0\r\n\r\n");
  CHECK_FALSE(proxy.kept_alive);
  proxy.send("GET /v1/check/web HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n");
  CHECK(proxy.kept_alive);
}

TEST_CASE("a long key is one bucket, however it is padded") {
  Connection proxy;
  const auto key = [&](const std::string& name, const std::string& value) {
    return proxy.get("web&by=" + name, name + ": " + value + "\r\n").at(0);
  };
  const std::string large(100'000, 'k');
  const std::string blanks(100'000, ' ');
  CHECK(key("X-Api-Key", large + "a") == key("X-Api-Key", large + "a" + blanks));
  CHECK(key("X-Api-Key", large + "a") != key("X-Api-Key", large + "b"));
  CHECK(key("X-Api-Key", blanks + "acme" + blanks) == "acme 1");
  CHECK(key("Authorization", "bearer" + blanks + "x") == key("Authorization", "Bearer x"));
}

TEST_CASE("every value of a repeated key header is charged; too many are refused") {
  Connection proxy;
  CHECK(proxy.get("web&by=K", "K:\r\nK: a\r\nK: b\r\nK: a\r\n") == Asked{"a 1", "b 1"});
  CHECK(proxy.get("web&by=K", repeated("K: a\r\n", 1000)) == Asked{"a 1"});
  for (const int count : {33, 1000}) {
    std::string headers;
    for (int i = 0; i < count; ++i) {
      headers += "K: " + std::to_string(i) + "\r\n";
    }
    CHECK(proxy.get("web&by=K&refuse=403", headers).empty());
    CHECK(proxy.status == 403);
  }
}

TEST_CASE("a visitor's Brigade-Token beside the proxy's does not prevent the decision") {
  SomeUsers users;
  Connection proxy(&users.control);
  const std::string right = "Brigade-Token: " + users.tokens["decide"] + "\r\n";
  const std::string wrong = repeated("Brigade-Token: wrong\r\n", 3);
  CHECK(proxy.get("web", wrong + right) == Asked{"192.0.2.1 1"});
  CHECK(proxy.get("web", right + wrong) == Asked{"192.0.2.1 1"});
  CHECK(proxy.get("web", wrong).empty());
}

TEST_CASE("a cost between -1 and 0 is not read as a positive one") {
  Connection proxy;
  CHECK(proxy.get("web&cost=-0.5").empty());
  CHECK(proxy.service.unanswered_checks.size() == 1);
}

TEST_CASE("the Date header is written as HTTP wants it") {
  CHECK(http_date(784'111'777'999) == "Sun, 06 Nov 1994 08:49:37 GMT");
}

}  // namespace brigade::api::check_visitors_test
