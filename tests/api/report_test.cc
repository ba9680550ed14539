// BRIGADE.REPORT and /v1/report.
#include <string>

#include <doctest/doctest.h>

#include "api/http/http_acquire.h"
#include "api/http/http_report.h"
#include "api/redis/redis_arguments.h"
#include "tests/api/redis/redis_asking.h"

namespace brigade::api::report_test {

TEST_CASE("BRIGADE.REPORT hands over all of its pairs, or none") {
  Asking client;
  client.service.adapting = "partner";
  CHECK(client.say("brigade.report partner ok 1500 OVERLOAD 0 left 7 ignore 1") == ":4\r\n");
  REQUIRE(client.service.reported.size() == 4);
  CHECK(client.service.reported[0].latency == std::chrono::microseconds(1500));
  CHECK(client.service.reported[1].outcome == bucket::Outcome::kOverload);

  for (const char* wrong : {"", " partner", " partner ok", " partner ok 1 ok", " nosuch ok 1"}) {
    CHECK_MESSAGE(client.say(std::string("BRIGADE.REPORT") + wrong).starts_with("-ERR"), wrong);
  }
  for (const char* wrong : {"fine 1", "ok -1", "ok 1.5", "ok 86400000001", "1 ok"}) {
    CHECK_MESSAGE(client.say(std::string("BRIGADE.REPORT partner ok 1 ") + wrong)
                      .starts_with("-ERR outcome 2"),
                  wrong);
  }
  CHECK(client.service.reported.size() == 4);

  std::string longest = "BRIGADE.REPORT partner";
  for (std::size_t i = 0; i < node::Completion::kBatchMax; ++i) {
    longest += " ok 1";
  }
  CHECK(client.say(longest) == ":4096\r\n");
}

TEST_CASE("an admission says when its limit wants a report") {
  Asking client;
  const node::Decision decision{.verdict = node::Verdict::kAdmitted, .wants_report = true};
  client.service.next = decision;
  CHECK(client.say("BRIGADE.ACQUIRE partner") ==
        "*7\r\n:1\r\n:0\r\n:-1\r\n$5\r\nlocal\r\n$-1\r\n$-1\r\n$6\r\nreport\r\n");
  const std::vector<std::string> limits{"partner"};
  CHECK(acquire_response(limits, false, decision).body.ends_with(R"("report":true})"));
}

TEST_CASE("/v1/report reads outcomes strictly, and names the one that is wrong") {
  const auto read = [](const std::string& outcomes) {
    return read_report(R"({"limit":"partner","outcomes":)" + outcomes + "}");
  };
  const auto report =
      read(R"([{"outcome":"ok","latency_ms":1.5},{"outcome":"left","latency_ms":9}])");
  REQUIRE(report.has_value());
  CHECK(report->ended.at(0).latency == std::chrono::microseconds(1500));
  CHECK(report->ended.at(1).outcome == bucket::Outcome::kLeft);
  CHECK(report_response(*report, true, true).body == R"({"reported":2})");
  CHECK(report_response(*report, true, false).status == 400);
  CHECK(report_response(*report, false, false).status == 404);

  for (const char* wrong :
       {"[1]", R"([{"outcome":"ok"}])", R"([{"latency_ms":1}])",
        R"([{"outcome":"fine","latency_ms":1}])", R"([{"outcome":"ok","latency_ms":-1}])",
        R"([{"outcome":"ok","latency_ms":"1"}])", R"([{"outcome":"ok","latency_ms":1e99}])",
        R"([{"outcome":"ok","latency_ms":1,"cost":1}])",
        R"([{"outcome":"ok","latency_ms":1,"age_ms":-1}])"}) {
    const auto refused = read(wrong);
    REQUIRE_MESSAGE(!refused.has_value(), wrong);
    CHECK(refused.error().message.starts_with("report: outcomes[0]"));
  }
  CHECK_FALSE(read("{}").has_value());
  CHECK_FALSE(read("null").has_value());
}

TEST_CASE("a route may end with the number of its process") {
  const auto route_of = [](std::string_view name) { return node::route_of(name).number; };
  CHECK(route_of("/a#70") != route_of("/a#71"));
  CHECK((route_of("/a#70") >> adapt::kRouteBits) == (route_of("/b#70") >> adapt::kRouteBits));
  CHECK(adapt::without_process(route_of("/a#" + std::string(99, '9'))) == route_of("/a"));
  for (const char* plain : {"7", "#", "/a#", "/a7", "users#show"}) {
    CHECK((route_of(plain) >> adapt::kRouteBits) == 0);
  }
}

TEST_CASE("a route may name its visitor, which is the same at any port and in one IPv6 network") {
  using node::route_of;
  CHECK(route_of("/a#7@10.0.0.1").number == route_of("/a#7").number);
  CHECK(route_of("/a@") == route_of("/a"));
  CHECK(route_of("/@a@ann").number != route_of("/@b@ann").number);
  CHECK(route_of("@ann").is_named());
  CHECK(route_of("/a@ann") != route_of("/a@bob"));
  CHECK(route_of("/a@10.0.0.1") != route_of("/a@10.0.0.2"));
  CHECK(route_of("/a@10.0.0.1:80") == route_of("/a@::ffff:10.0.0.1"));
  CHECK(route_of("/a@[2001:db8::1]:80") == route_of("/a@2001:db8::2"));
  CHECK(route_of("/a@2001:db8::1") != route_of("/a@2001:db8:0:1::1"));
}

TEST_CASE("a Redis command may tell the route and the wait, and huge times are clamped") {
  Asking client;
  client.service.next = {
      .verdict = node::Verdict::kAdmitted, .wants_report = true, .wants_first_byte = true};
  for (const std::string command : {"BRIGADE.ACQUIRE a", "BRIGADE.PEEK a", "BRIGADE.ACQUIREALL a",
                                    "BRIGADE.ACQUIREALL a AND b EACH"}) {
    CAPTURE(command);
    const std::string reply =
        client.say(command + " route AND QUEUED 0 STAMPED -7 BUSY " + std::string(30, '9'));
    CHECK(reply.find("\r\nfirst_byte\r\n") != std::string::npos);
    const auto arrival = client.service.asked.back().arrival;
    CHECK(arrival.route == node::route_of("AND"));
    CHECK(arrival.queued == base::Duration::zero());
    CHECK(arrival.stamped == base::milliseconds(-7));
    CHECK(arrival.busy == kMeasuredMax);
    for (const std::string wrong : {" QUEUED -1", " BUSY 1.5", " STAMPED -", " ROUTE"}) {
      CHECK(client.say(command + wrong).starts_with("-ERR" + wrong.substr(0, 5)));
    }
    CHECK(client.say(command + " ROUTE " + std::string(257, 'a')).starts_with("-ERR ROUTE"));
  }
}

TEST_CASE("/v1/acquire may tell them too") {
  const auto body =
      read_acquire(R"({"limit":"a","route":"GET /","queued_ms":0,"stamped_ms":-9000000000000000})");
  REQUIRE(body.has_value());
  const auto arrival = body->items.at(0).request().arrival;
  CHECK(arrival.route == node::route_of("GET /"));
  CHECK(arrival.queued == base::Duration::zero());
  CHECK(arrival.stamped == -kMeasuredMax);
  CHECK_FALSE(arrival.busy.has_value());
  CHECK_FALSE(read_acquire(R"({"limit":"a","busy_ms":-1})").has_value());
}

TEST_CASE("outcomes may have a route and an age") {
  Asking client;
  client.service.adapting = "a";
  CHECK(client.say("BRIGADE.REPORT a routes left 99999999999 99999999999 /a ok 1 2500 /b") ==
        ":2\r\n");
  for (const std::string wrong : {"", " ok 1 2", " ok 1 2 /a ok 1 -2 /a", " fine 1 2 /a"}) {
    CHECK(client.say("BRIGADE.REPORT a ROUTES" + wrong).starts_with("-ERR"));
  }
  REQUIRE(client.service.reported.size() == 2);
  CHECK(client.service.reported[0].latency == node::Completion::kLatencyMax);
  const auto report = read_report(
      R"({"limit":"a","outcomes":[{"outcome":"ok","latency_ms":1,"age_ms":2.5,"route":"/b"}]})");
  REQUIRE(report.has_value());
  for (const node::Completion& ended : {client.service.reported[1], report->ended.at(0)}) {
    CHECK(ended.route == node::route_of("/b"));
    CHECK(ended.age == std::chrono::microseconds(2500));
  }
}

}  // namespace brigade::api::report_test
