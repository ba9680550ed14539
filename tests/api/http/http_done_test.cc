// /v1/check with an id, and /v1/done.
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "api/http/check_reader.h"
#include "api/http/http_session.h"
#include "api/http/repeated_ids.h"
#include "api/request_end.h"
#include "tests/api/scripted_desk.h"
#include "tests/api/some_users.h"

namespace brigade::api::http_done_test {

using Texts = std::vector<std::string>;

struct Limits final : ScriptedService {
  explicit Limits(const access::AccessControl* control) {
    users = control;
    next = node::Decision{.verdict = node::Verdict::kAdmitted};
    settled = node::SettleReply{.verdict = node::SettleVerdict::kSettled};
    per_key = {"pods"};
    specs["api"].in_flight = specs["pods"].in_flight = 4;
    specs["partner"].adapt.min_rate = {.amount = node::Tokens::whole(1),
                                       .period = base::seconds(1)};
    specs["plain"] = {};
    specs["near"].adapt.per_node = true;
    for (auto& [name, spec] : specs) {
      spec.name = name;
    }
  }
  [[nodiscard]] const bucket::LimitSpec* declared_limit(const std::string& name) const override {
    const auto found = specs.find(name);
    return found == specs.end() ? nullptr : &found->second;
  }
  bool report(std::string_view limit, std::span<const node::Completion> ended) override {
    const bool takes = specs.at(std::string(limit)).takes_reports();
    if (takes) {
      completions.insert(completions.end(), ended.begin(), ended.end());
    }
    return takes;
  }

  std::map<std::string, bucket::LimitSpec> specs;
  std::vector<node::Completion> completions;
};

struct Proxy {
  explicit Proxy(const access::AccessControl* users = nullptr) : service(users) {}

  // Status and body; empty while there is no answer.
  std::string ask(const std::string& target, const std::string& headers = "") {
    CheckReader reader;
    const auto fed = reader.feed("GET " + target + " HTTP/1.1\r\n" + headers + "\r\n");
    REQUIRE(fed.state == CheckReader::State::kWhole);
    answer.clear();
    session.handle(reader.request(), [this](const HttpResponse& response) {
      answer = std::to_string(response.status) + " " + response.body;
    });
    return answer;
  }

  Limits service;
  HttpSession session{service, service, [] { return 0; }};
  std::string answer;
};

TEST_CASE("a status gives an outcome") {
  using bucket::Outcome;
  for (const char* status : {"200", "204", "304"}) {
    CHECK(outcome_of_status(status) == Outcome::kOk);
  }
  for (const char* status : {"502", "503", "504"}) {
    CHECK(outcome_of_status(status) == Outcome::kOverload);
  }
  for (const char* status : {"101", "404", "429", "500"}) {
    CHECK(outcome_of_status(status) == Outcome::kIgnore);
  }
  for (const char* status : {"", "-", "0", "009", "499"}) {
    CHECK(outcome_of_status(status) == Outcome::kLeft);
  }
  for (const char* status : {"ok", "-1", "1000", "$status"}) {
    CHECK_FALSE(outcome_of_status(status));
  }
}

TEST_CASE("a check names its slots by the proxy's id, and done finds them under the same keys") {
  Proxy proxy;
  const std::string headers = "X-Pod: a\r\nCookie: " + std::string(100'000, 'c') + "\r\n";
  CHECK(proxy.ask("/v1/check/api,pods,plain&by=X-Pod&id=r%2F1", headers) == "200 ");
  CHECK(proxy.service.asked[1].slot_name == "r/1");
  CHECK(proxy.ask("/v1/done/api,pods,plain?by=X-Pod&id=r%2F1&status=503", headers) ==
        R"(200 {"settled":2,"reported":0})");
  CHECK(proxy.service.ends == Texts{"api||r/1|overload", "pods|a|r/1|overload"});
}

TEST_CASE("a check without an id of the proxy's own cannot hold a slot, and says so") {
  Proxy proxy;
  CHECK(proxy.ask("/v1/check/plain,api").starts_with("200 api: this limit has `in_flight`"));
  CHECK(proxy.ask("/v1/check/api?id=7", "X-Forwarded-Uri: /?id=7\r\n").starts_with("200 api: "));
  CHECK(proxy.service.unanswered_checks.size() == 2);
  CHECK(proxy.service.asked.size() == 1);  // for `plain`
}

TEST_CASE("done waits for every settlement; an unknown id is no error, a missing leader is") {
  Proxy proxy;
  proxy.service.settled.reset();
  CHECK(proxy.ask("/v1/done/api,pods&key=a&id=1").empty());
  proxy.session.settled(proxy.service.parked[0].token, {.verdict = node::SettleVerdict::kUnknown});
  CHECK(proxy.answer.empty());
  SUBCASE("settled") {
    proxy.session.settled(proxy.service.parked[1].token,
                          {.verdict = node::SettleVerdict::kSettled});
    CHECK(proxy.answer == R"(200 {"settled":1,"reported":0})");
  }
  SUBCASE("no leader") {
    proxy.session.settled(proxy.service.parked[1].token, {.verdict = node::SettleVerdict::kNoWay});
    CHECK(proxy.answer.starts_with("503 "));
  }
}

TEST_CASE("done reports to a rate that adapts, but not a request that was refused") {
  Proxy proxy;
  CHECK(proxy.ask("/v1/done/partner&status=200&outcome=&seconds=0.125") ==
        R"(200 {"settled":0,"reported":1})");
  proxy.ask("/v1/done/partner&status=429&seconds=0.000");
  proxy.ask("/v1/done/partner&outcome=overload&status=429&seconds=0.001");
  REQUIRE(proxy.service.completions.size() == 2);
  CHECK(proxy.service.completions[0].latency == base::milliseconds(125));
  CHECK(proxy.service.completions[1].outcome == bucket::Outcome::kOverload);
}

TEST_CASE("done tells a ceiling of every request that it admitted, and of no other") {
  Proxy proxy;
  for (const char* options :
       {"status=404", "outcome=ignore", "status=200&outcome=ignore", "status=503&outcome="}) {
    proxy.ask(std::string("/v1/done/near&seconds=1&") + options);
  }
  CHECK(proxy.service.completions.size() == 4);
  for (const char* options : {"status=429&outcome=ignore", "status=503&outcome=ignore",
                              "status=204&outcome=ignore", "status=200&remote=true"}) {
    CHECK(proxy.ask(std::string("/v1/done/near&seconds=1&") + options).starts_with("200 "));
  }
  CHECK(proxy.ask("/v1/done/near").starts_with("400 "));
  CHECK(proxy.service.completions.size() == 4);
  proxy.ask("/v1/done/partner&seconds=1&remote=true");
  CHECK(proxy.service.completions.size() == 5);
}

TEST_CASE("only the proxy can mark a check as remote") {
  Proxy proxy;
  proxy.ask("/v1/check/near&remote=true");
  proxy.ask("/v1/check/near?remote=true");
  proxy.ask("/v1/check/near?remote=true", "X-Forwarded-Uri: /?remote=true\r\n");
  proxy.ask("/v1/check/near");
  const auto& asked = proxy.service.asked;
  REQUIRE(asked.size() == 4);
  CHECK((asked[0].remote && asked[1].remote && !asked[2].remote && !asked[3].remote));
}

TEST_CASE("a wrong done is logged, and ends the request only in the limits that it fits") {
  Proxy proxy;
  for (const char* rest :
       {"api", "api&id=1&status=fine", "api&id=1&outcome=fine", "api&id=1&cots=1",
        "api,partner&id=1", "partner&seconds=", "partner&seconds=-1"}) {
    CHECK_MESSAGE(proxy.ask(std::string("/v1/done/") + rest).starts_with("400 "), rest);
  }
  CHECK(proxy.ask("/v1/done/api,nosuch&id=1").starts_with("404 "));
  CHECK(proxy.service.refused.size() == 8);
  CHECK(proxy.service.ends.size() == 2);  // `api`, beside `partner` and beside `nosuch`
  CHECK(proxy.service.completions.empty());
}

TEST_CASE("done needs the permission to decide, and settles only as the proxy's own user") {
  SomeUsers users;
  Proxy proxy(&users.control);
  const auto as = [&](const char* user) { return "Brigade-Token: " + users.tokens[user] + "\r\n"; };
  CHECK(proxy.ask("/v1/done/api&id=1").starts_with("403 "));
  CHECK(proxy.ask("/v1/done/api&id=1", as("read")).starts_with("403 "));
  CHECK(proxy.ask("/v1/done/partner&seconds=1", as("decide-few")).starts_with("403 "));
  CHECK(proxy.service.ends.empty());
  CHECK(proxy.service.completions.empty());

  proxy.ask("/v1/check/api&id=1", as("decide"));
  proxy.ask("/v1/done/api&id=1", as("decide"));
  proxy.ask("/v1/done/api&id=1", as("decide-few"));
  REQUIRE(proxy.service.settles.size() == 2);
  CHECK(proxy.service.asked.at(0).user != 0);
  CHECK(proxy.service.settles[0].first.user == proxy.service.asked[0].user);
  CHECK(proxy.service.settles[1].first.user != proxy.service.asked[0].user);
}

TEST_CASE("a check's class is for the limits with classes, and an unknown one is their lowest") {
  Proxy proxy;
  proxy.service.specs["near"].priorities = {{.name = "batch", .reserved = 500},
                                            {.name = "web", .reserved = 100}};
  for (const auto& [given, asked] : std::map<std::string, std::string>{
           {"web", "web"}, {"", ""}, {"vip", "batch"}, {"%", "batch"}}) {
    proxy.service.asked.clear();
    CHECK(proxy.ask("/v1/check/plain,near&priority=" + given) == "200 ");
    CHECK(proxy.service.asked.at(0).priority.empty());
    CHECK(proxy.service.asked.at(1).priority == asked);
  }
  CHECK(proxy.ask("/v1/check/near?priority=web&route=a",
                  "X-Forwarded-Uri: /?priority=web&route=a\r\n") == "200 ");
  CHECK(proxy.service.asked.at(2).priority.empty());
  CHECK_FALSE(proxy.service.asked.at(2).arrival.route.is_named());
}

TEST_CASE("a check and its end name the same route") {
  Proxy proxy;
  proxy.ask("/v1/check/near&priority=web&route=search");
  proxy.ask("/v1/done/near&priority=web&route=search&seconds=2");
  CHECK(proxy.service.asked.at(0).arrival.route == node::route_of("search"));
  CHECK(proxy.service.completions.at(0).route == node::route_of("search"));
  CHECK(proxy.service.completions.at(0).age == base::seconds(2));
}

TEST_CASE("the time that a proxy reports counts as a day at most") {
  Proxy proxy;
  proxy.ask("/v1/done/near&seconds=9000000");
  CHECK(proxy.service.completions.at(0).latency == node::Completion::kLatencyMax);
}

TEST_CASE("a check that a drain interrupts is asked again") {
  Proxy proxy;
  proxy.service.next.reset();
  CHECK(proxy.ask("/v1/check/plain").empty());
  proxy.session.decided(proxy.service.parked.at(0).token, {.verdict = node::Verdict::kDraining});
  CHECK(proxy.answer.empty());
  proxy.session.decided(proxy.service.parked.at(1).token, {.verdict = node::Verdict::kNever});
  CHECK(proxy.answer.starts_with("429"));
}

TEST_CASE("a proxy's burst of retries does not use up the free repeats of its id") {
  RepeatedIds ids;
  for (int ms = 0; ms < 1100; ++ms) {
    ids.note("7", base::TimePoint() + base::milliseconds(ms));
    CHECK(ids.is_overused("7") == (ms >= 975));
  }
}

}  // namespace brigade::api::http_done_test
