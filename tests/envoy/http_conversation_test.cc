#include "envoy/http_conversation.h"

#include <doctest/doctest.h>

#include "envoy/rules_files.h"
#include "tests/api/some_users.h"
#include "tests/envoy/counting_service.h"

namespace brigade::envoy::http_conversation_test {

struct Connected {
  Connected() {
    decisions.bursts["envoy/d/k:v"] = 1;
    const std::vector<RulesFile> files{
        {.name = "a",
         .text = "domain: d\ndescriptors: [{key: k, value: v, rate_limit: {unit: day, "
                 "requests_per_unit: 1}}]"}};
    service.use(std::make_shared<const Rules>(std::move(read_rules(files)).value()));
  }
  // The status and the body.
  std::string say(const std::string& bytes) {
    server.receive(bytes, {});
    return take();
  }
  std::string take() {
    std::string out;
    server.take_output(out);
    const std::size_t body = out.find("\r\n\r\n");
    return body == std::string::npos ? out : out.substr(9, 3) + " " + out.substr(body + 4);
  }
  static std::string post(const std::string& body, const std::string& headers = "") {
    return "POST /json HTTP/1.1\r\nHost: x\r\n" + headers +
           "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
  }

  CountingService decisions;
  RateLimitService service{decisions, {}, [] {}};
  int answered = 0;
  HttpConversation server{service, [this] { ++answered; }};
};

constexpr const char* kAsk =
    R"({"domain":"d","descriptors":[{"entries":[{"key":"k","value":"v"}]}]})";

TEST_CASE("POST /json answers as the gRPC method does") {
  Connected one;
  CHECK(
      one.say(Connected::post(kAsk)).starts_with(R"(200 {"overallCode":"OK","statuses":[{"code)"));
  CHECK(one.say(Connected::post(kAsk)).starts_with(R"(429 {"overallCode":"OVER_LIMIT")"));
  CHECK(one.say(Connected::post("{}")) == "400 rate limit domain must not be empty\n");
  CHECK(one.say(Connected::post(R"({"domian":"d"})")) == "400 unknown field 'domian'\n");
  CHECK(one.say(Connected::post(kAsk, "Origin: http://evil\r\n")) == "403 not for web pages\n");
  one.decisions.always = node::Verdict::kNoRights;
  CHECK(one.say(Connected::post(kAsk)).starts_with("503 "));
}

TEST_CASE("POST /json is not parsed before its sender is known") {
  Connected one;
  api::SomeUsers users;
  one.decisions.users = &users.control;
  const std::string token = "Authorization: Bearer " + users.tokens["decide"] + "\r\n";
  CHECK(one.say(Connected::post("{")).starts_with("401 "));
  CHECK(one.say(Connected::post("{", token)).starts_with("400 "));
  CHECK(one.say(Connected::post(kAsk, token)).starts_with("200 "));
}

TEST_CASE("rules and metrics are not for users of some keys") {
  Connected one;
  access::User user{.name = "eu", .keys = {"eu:*"}};
  const std::string token = access::make_token({1});
  user.secrets = {access::hash_of(token)};
  user.may.add(access::Permission::kRead);
  const access::AccessControl control(std::move(access::Users::make({user}, {})).value());
  one.decisions.users = &control;
  const std::string rest = " HTTP/1.1\r\nAuthorization: Bearer " + token + "\r\n\r\n";
  CHECK(one.say("GET /rlconfig" + rest).starts_with("403 "));
  CHECK(one.say("GET /metrics" + rest).starts_with("403 "));
}

TEST_CASE("no value and no cost turns a refusal of POST /json into an error") {
  const auto with = [](const std::string& value, const std::string& hits = "1") {
    return Connected::post(R"({"domain":"d","descriptors":[{"entries":[{"key":"k","value":"v"}]},)"
                           R"({"entries":[{"key":"x","value":")" +
                           value + R"("}]}],"hitsAddend":)" + hits + "}");
  };
  Connected one;
  CHECK(one.say(with(std::string(1'000'000, ','))).starts_with("200 "));
  CHECK(one.server.held() < 100'000);
  for (const char* value : {"\xff\xc3", R"(\udc80)", R"(\ud800\\ud800 \ud83d\ude00)"}) {
    CHECK(one.say(with(value)).starts_with("429 "));
  }
  for (const char* hits : {"4294967296", "1e30", R"("99999999999999999999999")"}) {
    CHECK(one.say(with("a", hits)).starts_with("429 "));
  }
  CHECK(one.decisions.turned_away.empty());
}

TEST_CASE("a POST /json that is too large to read is over the limit") {
  std::string values = R"({"domain":"d","descriptors":[{})";
  for (int i = 0; i < 100'000; ++i) {
    values += ",{}";
  }
  for (const std::string& request :
       {Connected::post(std::string(5'000'000, ' ')), Connected::post(values + "]}"),
        Connected::post(R"({"domain":")" + std::string(1'500'000, '\xff') + R"("})"),
        Connected::post(kAsk, "tracestate: " + std::string(70'000, 'x') + "\r\n")}) {
    Connected one;
    CHECK(one.say(request).starts_with(R"(429 {"overallCode":"OVER_LIMIT")"));
    CHECK(one.decisions.turned_away.size() == 1);
  }
  Connected one;
  one.server.set_short_of_memory(true);
  CHECK(one.say(Connected::post(kAsk)).starts_with("200 "));
  CHECK(one.say(Connected::post(std::string(200'000, ' ')).substr(0, 100'000)).starts_with("429 "));
  CHECK(one.server.held() < 1000);
}

TEST_CASE("a decision that comes later is answered before the next request") {
  Connected one;
  one.decisions.parks = true;
  CHECK(one.say(Connected::post(kAsk) + "GET /healthcheck HTTP/1.1\r\nHost: x\r\n\r\n") == "");
  CHECK(one.server.busy());
  one.decisions.decide({.verdict = node::Verdict::kAdmitted});
  CHECK(one.answered == 1);
  const std::string both = one.take();
  CHECK(both.starts_with("200 {"));
  CHECK(both.ends_with("OK"));
}

TEST_CASE("health is 200 while the node is ready") {
  Connected one;
  const std::string ask = "GET /healthcheck HTTP/1.1\r\nHost: x\r\n\r\n";
  CHECK(one.say(ask) == "200 OK");
  one.decisions.is_ready = false;
  CHECK(one.say(ask).starts_with("500 "));
  one.decisions.is_ready = true;
  one.server.shut_down();
  CHECK(one.say(ask).starts_with("500 "));
}

TEST_CASE("people find the rules and the metrics") {
  Connected one;
  const auto get = [&](const std::string& path) {
    return one.say("GET " + path + " HTTP/1.1\r\nHost: x\r\n\r\n");
  };
  CHECK(get("/rlconfig").starts_with("200 d.k_v: unit=DAY requests_per_unit=1"));
  CHECK(get("/metrics") == "200 brigade_up 1\n");
  CHECK(get("/nosuch").starts_with("404 "));
  CHECK(get("/json").starts_with("405 "));
  CHECK(!one.server.over());
  CHECK(one.say("nonsense\r\n\r\n").starts_with("400 "));
  CHECK(one.server.over());
}

}  // namespace brigade::envoy::http_conversation_test
