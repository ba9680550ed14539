#include "api/http/http_explain.h"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "api/http/http_access.h"

namespace brigade::api::http_explain_test {

using base::Tokens;
using node::Explanation;
using node::Reason;

Explanation of_key() {
  bucket::LimitSpec policy{.name = "api", .burst = Tokens::whole(50), .per_key = true};
  policy.set_rate({.amount = Tokens::whole(10), .period = base::seconds(1)});
  return {.limit = "api",
          .key = "acme",
          .as_of_ms = 10'000,
          .terms = node::ExplainedTerms{.policy = policy, .plan = "gold"},
          .shard = 3,
          .leader = "n2"};
}

TEST_CASE("an explanation is asked for by limit and key, which the user must have") {
  const auto call = [](std::string_view query) {
    return explain_call({.method = "GET", .query = query}, "a%2Fb", 5);
  };
  node::AdminRequest request = std::get<AdminCall>(call("key=eu%3A1")).request;
  CHECK(std::get<node::Explain>(request).limit == "a/b");
  CHECK(std::get<node::Explain>(request).key == "eu:1");
  CHECK(std::get<HttpResponse>(call("key=")).status == 400);
  CHECK(std::get<HttpResponse>(call("key=" + std::string(1025, 'k'))).status == 400);

  access::User user;
  user.keys = {"eu:*"};
  CHECK_FALSE(authorize(user, request));
  user.keys = {"us:*"};
  CHECK(authorize(user, request));
  user.keys = {};
  user.limits = {"other"};
  CHECK(authorize(user, request));
}

TEST_CASE("an explanation has absolute times, and null for what is not known") {
  Explanation explanation = of_key();
  explanation.refusing = Reason::kBanned;
  explanation.ban_left = base::seconds(60);
  explanation.last_refusal = {
      .reason = Reason::kBanned, .cost = Tokens::whole(2), .ago = base::seconds(4)};
  auto json = explanation_json(explanation);
  CHECK(json["state"] == "banned");
  CHECK(json["kind"] == "in-memory");
  CHECK(json["terms"]["plan"] == "gold");
  CHECK(json["terms"]["rate"] == "10/s");
  CHECK(json["left"].is_null());
  CHECK(json["ban"]["ends_ms"] == 70'000);
  CHECK(json["last_refusal"]["at_ms"] == 6000);
}

TEST_CASE("without a leader, an explanation says so and claims no terms") {
  Explanation explanation = of_key();
  explanation.terms.reset();
  explanation.leader.clear();
  explanation.refusing = Reason::kUnavailable;
  auto json = explanation_json(explanation);
  CHECK(json["state"] == "unknown");
  CHECK(json["terms"].is_null());
  CHECK(json["summary"].get<std::string>().starts_with("No leader of shard 3 answers"));
}

}  // namespace brigade::api::http_explain_test
