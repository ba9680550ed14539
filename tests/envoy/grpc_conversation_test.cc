#include "envoy/grpc_conversation.h"

#include <doctest/doctest.h>
#include <protozero/pbf_writer.hpp>

#include "envoy/json_messages.h"
#include "envoy/rules_files.h"
#include "tests/api/some_users.h"
#include "tests/envoy/counting_service.h"
#include "tests/envoy/grpc_client.h"

namespace brigade::envoy::grpc_conversation_test {

constexpr const char* kMethod = "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit";
constexpr const char* kCheck = "/grpc.health.v1.Health/Check";
constexpr const char* kWatch = "/grpc.health.v1.Health/Watch";

std::string request() {
  return std::move(rate_limit_request_of_json(
                       R"({"domain":"d","descriptors":[{"entries":[{"key":"k","value":"v"}]}]})"))
      .value();
}

struct Connected {
  Connected() {
    decisions.bursts["envoy/d/k:v"] = 1;
    const std::vector<RulesFile> files{
        {.name = "a",
         .text = "domain: d\ndescriptors: [{key: k, value: v, rate_limit: {unit: day, "
                 "requests_per_unit: 1}}]"}};
    service.use(std::make_shared<const Rules>(std::move(read_rules(files)).value()));
  }
  // Passes bytes on until nobody has any. False: the server ended the connection.
  bool talk() {
    bool goes_on = true;
    for (std::string bytes = client.take_output(); goes_on && !bytes.empty();
         bytes = client.take_output()) {
      goes_on = server.receive(bytes, now);
      std::string back;
      server.take_output(back);
      client.receive(back);
    }
    std::string back;
    server.take_output(back);
    client.receive(back);
    return goes_on;
  }
  GrpcClient::Answer& call(const std::string& path, const std::string& body,
                           const std::map<std::string, std::string>& headers = {}) {
    const std::int32_t stream = client.call(path, body, headers);
    talk();
    return client.answers[stream];
  }

  base::TimePoint now{base::seconds(5)};
  CountingService decisions;
  RateLimitService service{decisions, {}, [] {}};
  int answered = 0;
  GrpcConversation server{service, [this] { ++answered; }};
  GrpcClient client;
};

TEST_CASE("no message is parsed before its sender is known") {
  Connected one;
  api::SomeUsers users;
  one.decisions.users = &users.control;
  for (const char* method :
       {kMethod,
        "/envoy.service.rate_limit_quota.v3.RateLimitQuotaService/StreamRateLimitQuotas"}) {
    CHECK(one.call(method, framed("\xff")).headers.at("grpc-status") == "16");
    const auto known =
        one.call(method, framed("\xff"), {{"authorization", "Bearer " + users.tokens["decide"]}});
    CHECK(known.headers.at("grpc-status") == "3");
  }
}

TEST_CASE("a call shows its token as metadata") {
  Connected one;
  api::SomeUsers users;
  one.decisions.users = &users.control;
  CHECK(one.call(kMethod, framed(request())).headers.at("grpc-status") == "16");
  const auto answer =
      one.call(kMethod, framed(request()), {{"authorization", "Bearer " + users.tokens["decide"]}});
  CHECK(answer.headers.at("grpc-status") == "0");
  CHECK(one.call(kCheck, framed("")).headers.at("grpc-status") == "0");
}

TEST_CASE("a call is answered with a message and a status") {
  Connected one;
  const GrpcClient::Answer first = one.call(kMethod, framed(request()));
  CHECK(first.headers.at(":status") == "200");
  CHECK(first.headers.at("content-type") == "application/grpc");
  CHECK(first.headers.at("grpc-status") == "0");
  CHECK(first.body.substr(5, 2) == "\x08\x01");
  CHECK(first.ended);
  CHECK(one.call(kMethod, framed(request())).body.substr(5, 2) == "\x08\x02");
  CHECK(one.server.held() == 0);
  CHECK(one.server.requests() == 2);
}

TEST_CASE("what is no call gets a status in words") {
  Connected one;
  const auto status = [&](const std::string& path, const std::string& body) {
    return one.call(path, body).headers["grpc-status"];
  };
  CHECK(status("/nosuch", framed("")) == "12");
  CHECK(status(kMethod, "") == "13");
  CHECK(status(kMethod, framed("abc") + "d") == "13");
  CHECK(status(kMethod, framed("\x0a\x05")) == "3");
  CHECK(status(kMethod, framed("")) == "3");
  CHECK(status(kMethod, "\x01" + framed(request()).substr(1)) == "12");
  CHECK(one.call(kMethod, framed("")).headers["grpc-message"] ==
        "rate limit domain must not be empty");
}

TEST_CASE("a method that nobody knows is refused before its client has said all") {
  Connected one;
  const auto stream = one.client.open("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo");
  one.talk();
  const GrpcClient::Answer& answer = one.client.answers[stream];
  CHECK(answer.headers.at("grpc-status") == "12");
  CHECK(answer.headers.at("grpc-message") == "no such method");
}

TEST_CASE("HTTP/2 without gRPC is no success") {
  Connected one;
  const auto answer = one.call("/healthcheck", "", {{"content-type", "application/json"}});
  CHECK(answer.headers.at(":status") == "415");
  CHECK(answer.ended);
  CHECK(one.call(kMethod, framed(request())).headers.at("grpc-status") == "0");
}

TEST_CASE("a decision that comes later is sent then") {
  Connected one;
  one.decisions.parks = true;
  const GrpcClient::Answer& answer = one.call(kMethod, framed(request()));
  CHECK(answer.headers.empty());
  CHECK(one.server.busy());
  one.decisions.decide({.verdict = node::Verdict::kAdmitted});
  CHECK(one.answered == 1);
  one.talk();
  CHECK(answer.headers.at("grpc-status") == "0");
  CHECK(!one.server.busy());
}

TEST_CASE("a client is answered before it gives up") {
  Connected one;
  one.decisions.parks = true;
  const GrpcClient::Answer& answer =
      one.call(kMethod, framed(request()), {{"grpc-timeout", "30m"}});
  CHECK(one.server.next_deadline() == one.now + base::milliseconds(20));
  one.server.wake(one.now + base::milliseconds(19));
  CHECK(one.server.busy());
  one.server.wake(one.now + base::milliseconds(20));
  one.talk();
  CHECK(answer.headers.at("grpc-status") == "4");
  CHECK(one.server.next_deadline() == base::kNever);
}

TEST_CASE("what a client gives up is forgotten, however often") {
  Connected one;
  one.decisions.parks = true;
  for (int i = 0; i < 8000; ++i) {
    const std::int32_t stream =
        one.client.call(kMethod, framed(request()), {{"grpc-timeout", "20m"}});
    REQUIRE(one.talk());
    one.client.reset(stream);
  }
  REQUIRE(one.talk());
  CHECK(one.decisions.parked.empty());
  CHECK(one.server.held() == 0);
  CHECK(one.server.next_deadline() == base::kNever);
}

TEST_CASE("health is told to who asks, and to who watches when it changes") {
  Connected one;
  CHECK(one.call(kCheck, framed("")).body == framed("\x08\x01"));
  CHECK(one.call(kCheck, framed("\x0a\x09ratelimit")).body == framed("\x08\x01"));
  CHECK(one.call(kCheck, framed("\x0a\x05other")).headers["grpc-status"] == "5");
  const GrpcClient::Answer& watched = one.call(kWatch, framed(""));
  CHECK(watched.body == framed("\x08\x01"));
  one.decisions.is_ready = false;
  one.server.wake(one.now);
  one.server.wake(one.now);
  one.talk();
  CHECK(watched.body == framed("\x08\x01") + framed("\x08\x02"));
  CHECK(!watched.ended);
}

TEST_CASE("a stop sends clients elsewhere and answers what was asked") {
  Connected one;
  one.decisions.parks = true;
  const GrpcClient::Answer& answer = one.call(kMethod, framed(request()));
  one.server.shut_down();
  one.talk();
  CHECK(one.client.told_to_go);
  one.decisions.decide({.verdict = node::Verdict::kAdmitted});
  one.talk();
  CHECK(answer.headers.at("grpc-status") == "0");
}

// A field that no RateLimitRequest has, of this size.
std::string padding(std::size_t size) {
  std::string bytes;
  protozero::pbf_writer(bytes).add_string(15, std::string(size, 'x'));
  return bytes;
}

// "OK", "OVER_LIMIT", or that there is no such answer.
std::string code_of(const GrpcClient::Answer& answer) {
  return answer.body.size() < 7 ? "none" : answer.body[6] == 1 ? "OK" : "OVER_LIMIT";
}

TEST_CASE("long messages and headers are decided like any other") {
  Connected one;
  one.decisions.bursts["envoy/d/k:v"] = 3;
  CHECK(code_of(one.call(kMethod, framed(padding(4'000'000) + request()))) == "OK");
  CHECK(code_of(one.call(kMethod, framed(request()), {{"x", std::string(60'000, 'x')}})) == "OK");
  CHECK(code_of(one.call(kMethod, framed(request()), {{"x", " \x01\xff"}})) == "OK");
  CHECK(code_of(one.call(kMethod, framed(request()))) == "OVER_LIMIT");
  CHECK(one.decisions.turned_away.empty());
  CHECK(one.server.held() == 0);
}

TEST_CASE("what is too large to read is over the limit, counted and logged") {
  Connected one;
  std::string descriptors;
  for (std::size_t i = 0; i <= RateLimitRequest::kDescriptorsMax; ++i) {
    descriptors.append("\x12\x00", 2);
  }
  std::string entries;
  for (std::size_t i = 0; i <= RateLimitRequest::kEntriesMax; ++i) {
    entries.append("\x0a\x00", 2);
  }
  std::string descriptor;
  protozero::pbf_writer(descriptor).add_message(2, entries);
  for (const std::string& more : {padding(5'000'000), descriptors, descriptor}) {
    const GrpcClient::Answer& answer = one.call(kMethod, framed(request() + more));
    CHECK(code_of(answer) == "OVER_LIMIT");
    CHECK(answer.headers.at("grpc-status") == "0");
  }
  CHECK(one.decisions.turned_away.size() == 3);
  CHECK(one.service.metrics().back().name == "brigade_envoy_too_large_total");
  CHECK(one.service.metrics().back().samples.at(0).value == 3);
  CHECK(one.server.held() == 0);
  CHECK(code_of(one.call(kMethod, framed(request()))) == "OK");
}

TEST_CASE("while memory is short, long calls are refused and short ones decided") {
  Connected one;
  const std::int32_t begun = one.client.open(kMethod);
  one.client.send(begun, framed(padding(200'000) + request()).substr(0, 100'000));
  one.talk();
  CHECK(one.server.held() >= 100'000);
  one.server.set_short_of_memory(true);
  one.client.send(begun, "x");
  one.talk();
  CHECK(code_of(one.client.answers[begun]) == "OVER_LIMIT");
  CHECK(one.server.held() < 1000);
  CHECK(code_of(one.call(kMethod, framed(padding(100'000) + request()))) == "OVER_LIMIT");
  CHECK(code_of(one.call(kMethod, framed(request()))) == "OK");
}

TEST_CASE("what is not HTTP/2 ends the connection") {
  Connected one;
  CHECK(!one.server.receive("GET / HTTP/1.1\r\n\r\n and more than a preface", one.now));
}

TEST_CASE("timeouts are read as gRPC writes them") {
  CHECK(read_grpc_timeout("20m") == std::chrono::milliseconds(20));
  CHECK(read_grpc_timeout("99999999H") > std::chrono::hours(24 * 365));
  for (const char* text : {"", "m", "20", "20x", "-1m", "123456789m"}) {
    CHECK(!read_grpc_timeout(text));
  }
}

}  // namespace brigade::envoy::grpc_conversation_test
