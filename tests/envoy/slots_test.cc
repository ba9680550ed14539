// Rules with `in_flight` and `adapt`, and descriptors with the entries `brigade.*`.
#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "envoy/grpc_conversation.h"
#include "envoy/json_messages.h"
#include "envoy/rate_limit_service.h"
#include "envoy/rules_files.h"
#include "tests/api/scripted_desk.h"
#include "tests/api/some_users.h"
#include "tests/envoy/grpc_client.h"

namespace brigade::envoy::slots_test {

using Texts = std::vector<std::string>;

base::Result<Rules> rules_of(const std::string& rules) {
  const std::vector<RulesFile> files{
      {.name = "a.yaml", .text = "domain: d\ndescriptors:\n" + rules}};
  return read_rules(files, {});
}

constexpr const char* kRules = R"(
  - {key: all, value: x, metadata: {brigade: {in_flight: 400, hold: 1m, adapt: {min: 4}}}}
  - {key: pod, metadata: {brigade: {in_flight: 2}}, rate_limit: {unit: hour, requests_per_unit: 9}}
  - {key: tenant, metadata: {brigade: {in_flight: 8, fairness: maxmin}}}
  - key: partner
    value: x
    rate_limit: {unit: day, requests_per_unit: 864000}
    metadata: {brigade: {adapt: {min: 1/s, latency: 2s, watch: db}}}
  - {key: llm, rate_limit: {unit: day, requests_per_unit: 9}, metadata: {brigade: {charge: after}}}
  - {key: soft, value: x, quota_mode: true, rate_limit: {unit: day, requests_per_unit: 0}}
  - key: near
    rate_limit: {unit: day, requests_per_unit: 9}
    metadata: {brigade: {adapt: {per: node}}}
)";
constexpr node::ReservationId kSlot{
    .node = 1, .boot = 2, .sequence = node::ReservationId::kSlot | 3, .secret = 4};

struct Reported final : api::ScriptedService {
  bool report(std::string_view /*limit*/, std::span<const node::Completion> ended) override {
    completions.insert(completions.end(), ended.begin(), ended.end());
    return true;
  }
  std::optional<node::Decision> throttle(api::Protocol protocol,
                                         const node::ThrottleRequest& request,
                                         api::DecisionReceiver& receiver,
                                         std::uint64_t token) override {
    charged_throttles += request.peek ? 0 : 1;
    return ScriptedService::throttle(protocol, request, receiver, token);
  }
  std::vector<node::Completion> completions;
  int charged_throttles = 0;
};

struct Calling {
  Calling() {
    decisions.next = node::Decision{.verdict = node::Verdict::kAdmitted};
    service.use(std::make_shared<const Rules>(std::move(rules_of(kRules)).value()));
  }
  // "OK", "OVER", an error's message, or empty while it waits.
  std::string call(std::vector<Entry> entries) {
    return call_all({{.entries = std::move(entries)}});
  }
  std::string call_all(std::vector<Descriptor> descriptors) {
    told.clear();
    saved.clear();
    service.ask({.domain = "d", .descriptors = std::move(descriptors)}, authorization,
                [this](const RateLimitReply& reply) {
                  const auto* const response = std::get_if<RateLimitResponse>(&reply);
                  if (response != nullptr && response->dynamic_metadata) {
                    saved = response->dynamic_metadata->at("field").get<std::string>();
                  }
                  last = response != nullptr ? *response : RateLimitResponse();
                  told = response == nullptr           ? std::get<RateLimitFailure>(reply).message
                         : response->code == Code::kOk ? "OK"
                                                       : "OVER";
                });
    return told;
  }

  Reported decisions;
  RateLimitService service{decisions, {}, [] {}};
  std::string authorization;
  std::string told;
  RateLimitResponse last;
  std::string saved;  // in the last answer's metadata, as `field`
};

TEST_CASE("a rule's metadata declares slots, tenants and adapt") {
  const std::vector<bucket::LimitSpec> specs = rules_of(kRules)->specs();
  REQUIRE(specs.size() == 6);
  CHECK(specs[0].has_only_slots());
  CHECK(specs[0].hold == base::seconds(60));
  CHECK(specs[0].adapt.min_slots == 4);
  CHECK((specs[1].per_key && specs[1].in_flight == 2 && !specs[1].has_only_slots()));
  CHECK(specs[2].has_tenants());
  CHECK((specs[3].adapts_rate() && !specs[3].has_windows() && specs[3].adapt.watch == "db"));
  CHECK((specs[5].has_ceilings() && specs[5].per_key && !specs[5].has_windows()));
}

TEST_CASE("wrong settings for slots are refused with file and line") {
  for (const char* settings :
       {"in_flight: 0", "in_flight: [1]", "hold: 5s", "in_flight: 4, hold: 1h",
        "in_flight: 4, hold: 30", "in_flight: 4, adapt: {min: 5}",
        "in_flight: 4, adapt: {min: 1/s}", "in_flight: 4, adapt: {}",
        "in_flight: 4, adapt: {mni: 1}", "adapt: {min: 1/s}", "in_flight: 4, burst: 4",
        "in_flight: 4, charge: after", "in_flight: 4, fairness: maxmin",
        "in_flight: 4, fairness: even", "adapt: {per: key}", "in_flight: 4, adapt: {per: node}"}) {
    const auto rules =
        rules_of(std::string("  - {key: k, value: v, metadata: {brigade: {") + settings + "}}}\n");
    REQUIRE_MESSAGE(!rules, settings);
    CHECK_MESSAGE(rules.error().message.starts_with("a.yaml:3: "), rules.error().message);
  }
}

TEST_CASE("a rule that only protects servers needs no rate, and has no keys") {
  const std::string adapt = "metadata: {brigade: {adapt: {per: node}}}}\n";
  CHECK_FALSE(rules_of("  - {key: k, " + adapt));
  auto rules = rules_of("  - {key: k, value: v, " + adapt);
  REQUIRE(rules);
  Calling envoy;
  envoy.service.use(std::make_shared<const Rules>(std::move(rules).value()));
  CHECK(envoy.call({{"k", "v"}}) == "OK");
  CHECK(envoy.decisions.asked.size() == 1);
}

TEST_CASE("the first call names the slot, and the second settles it and takes nothing") {
  Calling envoy;
  CHECK(envoy.call({{"pod", "a"}, {"brigade.id", "r1"}}) == "OK");
  CHECK(envoy.decisions.asked.at(0).slot_name == "r1");
  const std::vector<Entry> done{{"pod", "a"}, {"brigade.id", "r1"}, {"brigade.done", "true"}};
  for (const std::vector<Entry>& more : std::vector<std::vector<Entry>>{
           {{"brigade.status", "200"}},
           {{"brigade.status", "504"}},
           {},
           {{"brigade.status", "soon"}},
           {{"brigade.outcome", "overload"}, {"brigade.status", "429"}}}) {
    std::vector<Entry> entries = done;
    entries.insert(entries.end(), more.begin(), more.end());
    CHECK(envoy.call(entries) == "OK");
  }
  CHECK(envoy.decisions.ends == Texts{"envoy/d/pod|a|r1|ok", "envoy/d/pod|a|r1|overload",
                                      "envoy/d/pod|a|r1|left", "envoy/d/pod|a|r1|ignore",
                                      "envoy/d/pod|a|r1|overload"});
  CHECK(envoy.decisions.asked.size() == 1);

  envoy.decisions.settled.reset();
  CHECK(envoy.call(done).empty());
  const auto waiting = envoy.decisions.parked.at(0);
  waiting.receiver->settled(waiting.token, {.verdict = node::SettleVerdict::kUnknown});
  CHECK(envoy.told == "OK");
}

TEST_CASE("the second call reports to a rate that adapts") {
  Calling envoy;
  CHECK(envoy.call({{"partner", "x"}}) == "OK");
  CHECK(envoy.call({{"partner", "x"},
                    {"brigade.done", "true"},
                    {"brigade.status", "200"},
                    {"brigade.duration", "1m2.5s"}}) == "OK");
  REQUIRE(envoy.decisions.completions.size() == 1);
  CHECK(envoy.decisions.completions[0].latency == base::milliseconds(62'500));
}

TEST_CASE("both calls may name a route and a visitor") {
  Calling envoy;
  const Entry route{"brigade.route", "search"};
  CHECK(envoy.call({{"near", "a"}, route}) == "OK");
  CHECK(envoy.call({{"near", "a"}, route, {"brigade.done", "true"}, {"brigade.duration", "1s"}}) ==
        "OK");
  CHECK(envoy.decisions.asked.at(0).arrival.route == node::route_of("search"));
  CHECK(envoy.decisions.completions.at(0).route == node::route_of("search"));
  CHECK(envoy.call({{"near", "a"}, {"brigade.visitor", "forged, 10.0.0.1"}, route}) == "OK");
  CHECK(envoy.decisions.asked.at(1).arrival.route == node::route_of("search@10.0.0.1"));
}

TEST_CASE("a call that a drain interrupts is asked again") {
  Calling envoy;
  envoy.decisions.next.reset();
  CHECK(envoy.call({{"near", "a"}}).empty());
  envoy.decisions.next = node::Decision{.verdict = node::Verdict::kAdmitted};
  const auto waiting = envoy.decisions.parked.at(0);
  waiting.receiver->decided(waiting.token, {.verdict = node::Verdict::kDraining});
  CHECK(envoy.told == "OK");
}

TEST_CASE("a ceiling's refusal has its reason, and tells of no quota") {
  Calling envoy;
  envoy.decisions.next = node::Decision{.verdict = node::Verdict::kRefused,
                                        .reason = node::Reason::kServerBusy,
                                        .retry_after = base::milliseconds(50),
                                        .burst = node::Tokens::whole(9)};
  CHECK(envoy.call({{"near", "a"}}) == "OVER");
  REQUIRE(envoy.last.headers.size() == 1);
  CHECK(envoy.last.headers[0].value == "server_busy");
  CHECK_FALSE(envoy.last.statuses.at(0).limit);
}

TEST_CASE("a ceiling's refusal takes nothing of a limit that Envoy sends along") {
  Calling envoy;
  const std::vector<Descriptor> both{
      {.entries = {{"other", "a"}},
       .limit = LimitOverride{.requests_per_unit = 5, .unit = Unit::kSecond}},
      {.entries = {{"near", "a"}}}};
  CHECK(envoy.call_all(both) == "OK");
  CHECK(envoy.decisions.charged_throttles == 1);
  envoy.decisions.next = node::Decision{.verdict = node::Verdict::kRefused,
                                        .reason = node::Reason::kServerBusy,
                                        .retry_after = base::milliseconds(50)};
  CHECK(envoy.call_all(both) == "OVER");
  CHECK(envoy.decisions.charged_throttles == 1);
}

TEST_CASE("the second call tells a ceiling of every request that it admitted, and of no other") {
  Calling envoy;
  const auto end = [&](Entry rule, const char* status, const char* details) {
    CHECK(envoy.call({rule,
                      {"brigade.done", "true"},
                      {"brigade.status", status},
                      {"brigade.details", details},
                      {"brigade.duration", "1s"}}) == "OK");
    return envoy.decisions.completions.size();
  };
  CHECK(end({"near", "a"}, "404", "via_upstream") == 1);
  CHECK(end({"near", "a"}, "503", "request_rate_limited") == 1);
  CHECK(envoy.call({{"near", "a"}, {"brigade.save", "field"}}) == "OK");
  const std::string saved = envoy.saved;
  CHECK(end({"brigade.saved", saved}, "429", "local_rate_limited") == 2);
}

TEST_CASE("a descriptor that lacks what its rule needs gets an error, which is logged") {
  Calling envoy;
  CHECK(envoy.call({{"all", "x"}}).starts_with("a descriptor needs the entry brigade.id"));
  CHECK(envoy.call({{"all", "x"}, {"brigade.done", "true"}}).find("brigade.id") !=
        std::string::npos);
  CHECK(envoy.call({{"partner", "x"}, {"brigade.done", "true"}}).find("brigade.duration") !=
        std::string::npos);
  CHECK(envoy.decisions.refused.size() == 3);
  CHECK(envoy.decisions.asked.empty());
}

TEST_CASE("only a user who may use a rule's limit can end its requests") {
  api::SomeUsers users;
  Calling envoy;
  envoy.decisions.users = &users.control;
  const std::vector<Entry> done{{"all", "x"}, {"brigade.id", "r1"}, {"brigade.done", "true"}};
  envoy.authorization = "Bearer " + users.tokens["decide-few"];
  CHECK(envoy.call(done) != "OK");
  CHECK(envoy.decisions.ends.empty());

  envoy.authorization = "Bearer " + users.tokens["decide"];
  envoy.call({done[0], done[1]});
  envoy.call(done);
  CHECK(envoy.decisions.asked.at(0).user != 0);
  CHECK(envoy.decisions.settles.at(0).first.user == envoy.decisions.asked[0].user);
}

TEST_CASE("a saved descriptor settles its own slot, and a refusal saves nothing") {
  Calling envoy;
  envoy.decisions.next->reservation = kSlot;
  REQUIRE(envoy.call({{"pod", "a"}, {"brigade.save", "field"}}) == "OK");
  const std::string saved = envoy.saved;
  CHECK(envoy.decisions.settles.empty());
  SUBCASE("under the same rules") {}
  SUBCASE("after its rule has gone") {
    envoy.service.use(std::make_shared<const Rules>(std::move(rules_of("  - key: k")).value()));
  }
  CHECK(envoy.call({{"brigade.saved", saved}, {"brigade.done", "true"}}) == "OK");
  REQUIRE(envoy.decisions.settles.size() == 1);
  CHECK(envoy.decisions.settles[0].first == kSlot);

  envoy.decisions.next = node::Decision{.verdict = node::Verdict::kRefused};
  envoy.call({{"pod", "a"}, {"brigade.save", "field"}});
  CHECK(envoy.saved.empty());
}

TEST_CASE("a saved descriptor is charged under its first value, whatever its bytes") {
  Calling envoy;
  const std::string tenant("a&b=%\xff\0c", 8);
  envoy.call_all({{.entries = {{"llm", tenant}, {"brigade.save", "field"}}, .hits = 0}});
  const std::string saved = envoy.saved;
  CHECK(saved == "&llm=a%26b%3d%25%ff%00c");
  envoy.call_all({{.entries = {{"llm", "rewritten"}, {"brigade.saved", saved}}, .hits = 7}});
  const auto charge = envoy.decisions.asked.at(1);
  CHECK((charge.key == tenant && charge.charge && charge.cost == node::Tokens::whole(7)));
}

TEST_CASE("wrong uses of saved descriptors get an error") {
  Calling envoy;
  for (const char* text : {"", "pod", "1-2-3-4&pod=a", "x&pod=a", "&pod=%f"}) {
    CHECK_MESSAGE(envoy.call({{"brigade.saved", text}}).starts_with("brigade.saved: "), text);
  }
  const Descriptor saving{.entries = {{"pod", "a"}, {"brigade.save", "field"}}};
  CHECK(envoy.decisions.asked.empty());
  envoy.decisions.next->reservation = kSlot;
  CHECK(envoy.call_all({saving, saving}).starts_with("brigade.save: "));
  CHECK(envoy.decisions.settles.size() == 1);  // the first descriptor's slot is called off
}

TEST_CASE("a slot is called off when another part refuses its request") {
  Calling envoy;
  envoy.decisions.next->reservation = kSlot;
  CHECK(envoy.call_all({{.entries = {{"pod", "a"}, {"brigade.save", "field"}}},
                        {.entries = {{"soft", "x"}}}}) == "OVER");
  REQUIRE(envoy.decisions.settles.size() == 1);
  CHECK(envoy.decisions.settles[0].first == kSlot);
}

TEST_CASE("a slot is called off when the reset of its call crosses the answer") {
  Calling envoy;
  envoy.decisions.next->reservation = kSlot;
  GrpcConversation server(envoy.service, [] {});
  GrpcClient client;
  const std::string message = framed(std::move(rate_limit_request_of_json(R"({"domain":"d",
      "descriptors":[{"entries":[{"key":"pod","value":"a"},{"key":"brigade.id","value":"r"}]}]})"))
                                         .value());
  const char* const method = "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit";
  client.call(method, message);
  const std::int32_t given_up = client.call(method, message);
  REQUIRE(server.receive(client.take_output(), {}));
  std::string answers;
  server.take_output(answers);
  REQUIRE(envoy.decisions.asked.size() == 2);

  client.reset(given_up);
  REQUIRE(server.receive(client.take_output(), {}));
  client.receive(answers);
  REQUIRE(server.receive(client.take_output(), {}));
  REQUIRE(envoy.decisions.settles.size() == 1);
  CHECK(envoy.decisions.settles[0].first == kSlot);
  CHECK(envoy.decisions.settles[0].second == node::Tokens());
}

TEST_CASE("Envoy's details and gRPC's status correct the outcome of a status") {
  struct Case {
    const char* status;
    const char* details;
    const char* grpc;
    const char* outcome;
  };
  for (const Case& one : std::vector<Case>{
           {"200", "via_upstream", "0", "ok"},
           {"200", "via_upstream", "14", "overload"},
           {"200", "via_upstream", "5", "ignore"},
           {"200", "response_timeout", "", "overload"},
           {"200", "no_healthy_upstream", "", "overload"},
           {"200", "upstream_reset_before_response_started{overflow}", "", "overload"},
           {"200", "downstream_remote_disconnect", "", "left"},
           {"200", "ext_authz_denied", "14", "ignore"},
           {"503", "local_rate_limited", "", "ignore"},
           {"503", "via_upstream", "", "overload"}}) {
    Calling envoy;
    envoy.call({{"all", "x"},
                {"brigade.id", "r"},
                {"brigade.done", "true"},
                {"brigade.status", one.status},
                {"brigade.details", one.details},
                {"brigade.grpc_status", one.grpc}});
    CHECK(envoy.decisions.ends == Texts{std::string("envoy/d/all:x||r|") + one.outcome});
  }
}

}  // namespace brigade::envoy::slots_test
