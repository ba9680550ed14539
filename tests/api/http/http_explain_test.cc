#include "api/http/http_explain.h"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "api/http/explanation_text.h"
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

TEST_CASE("an explanation names a busy server, but hides its load from a user of some limits") {
  Explanation explanation = of_key();
  explanation.view = node::LimitView{.spec = explanation.terms->policy};
  explanation.view->spec.adapt.per_node = true;
  const auto add = [&](const char* name, std::optional<double> rate) {
    const node::CeilingReport ceiling{
        .status = {.rate = rate, .cause = adapt::Reason::kMemory, .load = {.memory = 0.95}}};
    explanation.view->buckets.push_back({.node = name, .report = {.ceiling = ceiling}});
  };
  add("n1", 80);
  add("n2", 45);
  add("n3", std::nullopt);
  auto json = explanation_json(explanation);
  CHECK(json["summary"] ==
        "A request of cost 1 is admitted now. But the server of n2 is busy (memory at 95%), so "
        "that node refuses what exceeds 45/s. In all, 2 nodes have a ceiling.");
  CHECK(json["ceilings"][2]["why"] == "memory at 95%; sheds no load, as all servers are busy");

  access::User user;
  user.limits = {"api"};
  json = explanation_json(std::get<Explanation>(seen_by(user, explanation)));
  CHECK(json["ceilings"][1]["why"] == "memory too high");
  CHECK(json["ceilings"][1]["server"]["memory"] == 0);
}

TEST_CASE("the share of a busy node says what makes it busy") {
  Explanation explanation = of_key();
  explanation.shares.push_back(
      {.node = "n1",
       .planned = node::PlannedShare{.cause = node::ShareCause::kPressed},
       .load = node::LoadReport{.cpu = 0.2, .server = {.cpu = 0.3, .network = 0.97}}});
  CHECK(explanation_json(explanation)["shares"][0]["why"] ==
        "The node is busy: network at 97%. While the limit is used up, nodes with room get its "
        "tokens first.");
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

Explanation of_share(std::int64_t size, node::ShareCause cause, std::int64_t planned) {
  Explanation explanation = of_key();
  explanation.view.emplace().spec.sizing = {.min = Tokens::whole(20), .max = Tokens::whole(80)};
  explanation.shares = {
      {.node = "n1",
       .size = Tokens::whole(size),
       .planned = node::PlannedShare{.cause = cause, .size = Tokens::whole(planned)}}};
  return explanation;
}

TEST_CASE("a share is said to be at a bound only if it is") {
  using node::ShareCause;
  const auto why = [](std::int64_t size, ShareCause cause, std::int64_t planned) {
    return explanation_json(of_share(size, cause, planned))["shares"][0]["why"].get<std::string>();
  };
  CHECK(why(20, ShareCause::kLimitMin, 20) == "The share is at the limit's bucket.min.");
  CHECK(why(80, ShareCause::kLimitMax, 80) == "The share is at the limit's bucket.max.");
  CHECK(why(25, ShareCause::kLimitMin, 20)
            .starts_with("The plan is the limit's bucket.min, 20. The node keeps more"));
  CHECK(why(75, ShareCause::kLimitMax, 80)
            .starts_with("The plan is the limit's bucket.max, 80. The node has less"));
  CHECK(why(15, ShareCause::kLimitMin, 15).starts_with("The limit has too little"));
  CHECK(why(50, ShareCause::kPriority, 50).ends_with("a higher priority gets its demand first."));
}

TEST_CASE("a share has its node's forecast and load, and its last resize") {
  Explanation explanation = of_share(60, node::ShareCause::kPriority, 60);
  const auto told = [](const Explanation& one) { return explanation_json(one)["shares"][0]; };
  for (const char* missing : {"forecast", "load", "last_resize"}) {
    CHECK(told(explanation).at(missing).is_null());
  }
  node::ExplainedShare& share = explanation.shares[0];
  share.planned->forecast = base::Rate::per_second(70);
  share.load = node::LoadReport{.net_in_bps = 8000};
  share.resize = node::ShareResize{.trigger = node::ResizeTrigger::kAboveHigh,
                                   .from = Tokens::whole(30),
                                   .to = Tokens::whole(60),
                                   .rate = base::Rate::per_second(100).scaled(1, 3),
                                   .demand = base::Rate::per_second(1250),
                                   .threshold = 850,
                                   .ago = base::seconds(4),
                                   .rule = bucket::SizingRule::kGrowth,
                                   .factor = 2500,
                                   .wanted = Tokens::whole(75)};
  auto json = told(explanation);
  CHECK(json["cause"] == "priority");
  CHECK(json["forecast"] == 70);
  CHECK(json["load"]["net_in_bps"] == 8000);
  CHECK(json["last_resize"].dump() ==
        R"({"at_ms":6000,"from":30.0,"to":60.0,"reason":"threshold_high","why":"its peak demand, )"
        R"-(1250/s, was above 85% of its rate, 33.3/s (bucket.threshold_high)","wanted":75.0,)-"
        R"-("why_wanted":"75: 30 x 2.5 (bucket.growth)"})-");
  share.resize->from = Tokens::whole(12);
  CHECK(told(explanation)["last_resize"]["why_wanted"] ==
        "75 in its last step: 30 x 2.5 (bucket.growth)");
  share.resize->factor = 0;  // the limit states none
  CHECK(told(explanation)["last_resize"]["why_wanted"].is_null());

  // The load follows the traffic of all limits.
  const auto seen = std::get<Explanation>(seen_by({.name = "a", .limits = {"api"}}, explanation));
  CHECK(told(seen).at("load").is_null());
  CHECK(told(seen).at("last_resize").is_object());
}

TEST_CASE("a share's sentence does not deny the overload that the table shows") {
  Explanation explanation{.limit = "api", .view = node::LimitView{}};
  explanation.view->spec.rate = base::Rate::per_second(100);
  explanation.shares.resize(2);
  const auto sentence_at = [&](std::int64_t each) {
    for (node::ExplainedShare& share : explanation.shares) {
      share.offered = base::Rate::per_second(each);
      share.planned = node::PlannedShare{};
    }
    return share_sentence(explanation.shares[0], explanation);
  };
  CHECK(sentence_at(40).starts_with("The limit has enough for all"));
  CHECK(sentence_at(60).starts_with("Demand has just dropped below the limit"));
}

}  // namespace brigade::api::http_explain_test
