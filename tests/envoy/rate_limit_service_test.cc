#include "envoy/rate_limit_service.h"

#include <doctest/doctest.h>

#include "envoy/call_response.h"
#include "envoy/json_messages.h"
#include "envoy/rules_files.h"
#include "tests/api/some_users.h"
#include "tests/envoy/counting_service.h"

namespace brigade::envoy::rate_limit_service_test {

constexpr const char* kRules = R"(
domain: d
descriptors:
  - {key: three, value: x, rate_limit: {unit: minute, requests_per_unit: 3, name: three}}
  - {key: two, rate_limit: {unit: hour, requests_per_unit: 2}}
  - {key: closed, value: x, rate_limit: {unit: day, requests_per_unit: 0}}
  - {key: free, value: x, rate_limit: {unlimited: true, replaces: [{name: three}]}}
  - {key: quiet, value: x, shadow_mode: true, rate_limit: {unit: day, requests_per_unit: 1}}
  - {key: quota, value: a, quota_mode: true, rate_limit: {unit: day, requests_per_unit: 1}}
  - {key: quota, value: b, quota_mode: true, rate_limit: {unit: day, requests_per_unit: 2}}
  - key: llm
    value: x
    metadata: {brigade: {charge: after}}
    rate_limit: {unit: day, requests_per_unit: 9}
  - {key: spread, value: x, rate_limit: {unit: second, requests_per_unit: 1000}}
  - {key: budget, metadata: {brigade: {charge: after}}}
  - {key: narrow, rate_limit: {unit: hour, requests_per_unit: 100}, metadata: {brigade: {burst: 5}}}
  - key: model
    rate_limit: {unit: hour, requests_per_unit: 1}
    metadata: {route: {name: "7", weights: [1, 2.5], spare: true}}
)";

struct Asking {
  explicit Asking(const RateLimitOptions& options = {})
      : service(decisions, options, [this] { ++undeclared; }) {
    const std::vector<RulesFile> files{{.name = "a.yaml", .text = kRules}};
    auto rules = std::make_shared<const Rules>(
        std::move(
            read_rules(files, {.quota = options.quota, .keep_metadata = options.dynamic_metadata}))
            .value());
    for (const bucket::LimitSpec& spec : rules->specs()) {
      decisions.bursts[spec.name] = spec.burst.floor();
      if (spec.shadow) {
        decisions.shadows.push_back(spec.name);
      }
    }
    service.use(rules);
  }

  static Descriptor one(std::string_view key, std::optional<std::uint64_t> hits = std::nullopt) {
    Descriptor descriptor;
    descriptor.entries = {{key, "x"}};
    descriptor.hits = hits;
    return descriptor;
  }
  // What became of it: "OK 2" is admitted with 2 left, "OVER 0,-" is refused; "-" has no limit.
  std::string ask(std::vector<Descriptor> descriptors, std::string_view domain = "d") {
    told.clear();
    ticket = service.ask({.domain = domain, .descriptors = std::move(descriptors)}, authorization,
                         [this](const RateLimitReply& reply) { tell(reply); });
    return told;
  }
  void tell(const RateLimitReply& reply) {
    CHECK(told.empty());
    if (const auto* failure = std::get_if<RateLimitFailure>(&reply)) {
      told = "error " + std::to_string(static_cast<int>(failure->status));
      return;
    }
    last = std::get<RateLimitResponse>(reply);
    told = last.code == Code::kOk ? "OK" : "OVER";
    char before = ' ';
    for (const DescriptorStatus& status : last.statuses) {
      told += before + std::string(status.code == Code::kOverLimit ? "!" : "") +
              (status.limit ? std::to_string(status.remaining) : "-");
      before = ',';
    }
  }

  std::string authorization;
  CountingService decisions;
  int undeclared = 0;
  std::string told;
  RateLimitResponse last;
  RateLimitService::Ticket ticket = 0;
  RateLimitService service;
};

TEST_CASE("a call that would take too long to match is over the limit") {
  std::string text = "domain: d\ndescriptors:\n";
  for (int i = 0; i < 100; ++i) {
    text += "- {key: path, value: '*/" + std::to_string(i) + "/*'}\n";
  }
  const std::vector<RulesFile> files{{.name = "a.yaml", .text = text}};
  Asking asking;
  asking.service.use(std::make_shared<const Rules>(std::move(read_rules(files)).value()));
  const std::string value(60'000, 'x');
  Descriptor path;
  path.entries = {{"path", value}};
  CHECK(asking.ask({path}) == "OK -");
  CHECK(asking.ask(std::vector(10, path)) == "OVER");
  CHECK(asking.decisions.turned_away.size() == 1);
}

TEST_CASE("a request is admitted until its limit is used up") {
  Asking asking;
  CHECK(asking.ask({Asking::one("three")}) == "OK 2");
  CHECK(asking.ask({Asking::one("three", 2)}) == "OK 0");
  CHECK(asking.ask({Asking::one("three", 0)}) == "OK 0");  // only looks
  CHECK(asking.ask({Asking::one("three")}) == "OVER !0");
  CHECK(asking.last.statuses[0].reset_s == 8);  // 7.4 s: whoever came after 7 would be refused
  CHECK(asking.last.statuses[0].limit->unit == Unit::kMinute);
  CHECK(asking.last.statuses[0].limit->name == "three");
  Descriptor back = Asking::one("three", 2);
  back.gives_back = true;
  CHECK(asking.ask({back}) == "OK 0");
}

TEST_CASE("who asks for more than a limit ever has is not told to come again at once") {
  Asking asking;
  CHECK(asking.ask({Asking::one("three", 4)}) == "OVER !3");
  CHECK(asking.last.statuses[0].reset_s == 60);
}

TEST_CASE("a key with terms of its own has these shown as its limit") {
  Asking asking;
  CHECK(asking.ask({Asking::one("two")}) == "OK 1");
  CHECK(asking.last.statuses[0].limit->requests_per_unit == 2);
  for (auto& [name, burst] : asking.decisions.bursts) {
    burst = name.ends_with("two") ? 50 : burst;
  }
  CHECK(asking.ask({Asking::one("two")}) == "OK 48");
  CHECK(asking.last.statuses[0].limit->requests_per_unit == 50);
}

TEST_CASE("what no rule is for is admitted without a limit") {
  Asking asking;
  CHECK(asking.ask({Asking::one("other")}) == "OK -");
  CHECK(asking.ask({Asking::one("three")}, "other") == "OK -");
  CHECK(asking.ask({Asking::one("free")}) == "OK -");
  CHECK(asking.last.statuses[0].remaining == 0xffff'ffffU);
}

TEST_CASE("several descriptors are charged together or not at all") {
  Asking asking;
  CHECK(asking.ask({Asking::one("three"), Asking::one("two")}) == "OK 2,1");
  CHECK(asking.ask({Asking::one("three"), Asking::one("two")}) == "OK 1,0");
  CHECK(asking.ask({Asking::one("three"), Asking::one("two")}) == "OVER 1,!0");
  CHECK(asking.ask({Asking::one("three")}) == "OK 0");
  CHECK(asking.ask({Asking::one("closed"), Asking::one("spread")}) == "OVER !0,1000");
  CHECK(asking.ask({Asking::one("spread")}) == "OK 999");
}

TEST_CASE("hits that are known after the response are charged, and refuse the next look") {
  Asking asking;
  CHECK(asking.ask({Asking::one("llm", 0), Asking::one("two")}) == "OK 9,1");
  CHECK(asking.ask({Asking::one("llm", 15)}) == "OVER !0");
  CHECK(asking.decisions.used.at("envoy/d/llm:x ") == 15);
  CHECK(asking.ask({Asking::one("llm", 0)}) == "OVER !0");
  CHECK(asking.ask({Asking::one("llm", 0), Asking::one("two")}) == "OVER !0,1");
  CHECK(asking.ask({Asking::one("llm", 1), Asking::one("two")}) == "OVER !0,1");
  CHECK(asking.decisions.used.at("envoy/d/llm:x ") == 16);
  CHECK(asking.ask({Asking::one("two")}) == "OK 0");
}

TEST_CASE("a limit that is replaced does not count") {
  Asking asking;
  CHECK(asking.ask({Asking::one("three", 9)}) == "OVER !3");
  CHECK(asking.ask({Asking::one("three", 9), Asking::one("free")}) == "OK -,-");
}

TEST_CASE("shadow mode never refuses, quota mode only when all of it is used up") {
  Asking asking;
  CHECK(asking.ask({Asking::one("quiet")}) == "OK 0");
  CHECK(asking.ask({Asking::one("quiet")}) == "OK 0");
  Descriptor a;
  a.entries = {{"quota", "a"}};
  Descriptor b;
  b.entries = {{"quota", "b"}};
  CHECK(asking.ask({a, b}) == "OK 0,1");
  CHECK(asking.ask({a, b}) == "OK !0,0");
  CHECK(asking.ask({a, b}) == "OVER !0,!0");
  CHECK(asking.ask({a, b, Asking::one("other")}) == "OVER !0,!0,-");
}

TEST_CASE("a limit that Envoy sends along decides alone") {
  Asking asking;
  Descriptor own = Asking::one("closed");
  own.limit = LimitOverride{.requests_per_unit = 2, .unit = Unit::kMinute, .multiplier = 3};
  CHECK(asking.ask({own}) == "OK 1");
  CHECK(asking.last.statuses[0].limit->multiplier == 3);
  CHECK(asking.ask({own, own}) == "OVER 0,!0");  // these are charged one by one
  CHECK(asking.decisions.bursts.contains("2/180s"));
  CHECK(asking.ask({own}, "other") == "OK -");
  own.limit->requests_per_unit = 0;
  CHECK(asking.ask({own}) == "OVER !0");
  own.limit->unit = Unit::kUnknown;
  CHECK(asking.ask({own}) == "error 3");
}

TEST_CASE("a limit sent along binds when its hits are known after the response") {
  Asking asking;
  Descriptor look = Asking::one("llm", 0);
  look.limit = LimitOverride{.requests_per_unit = 10, .unit = Unit::kMinute, .multiplier = 1};
  Descriptor used = look;
  used.hits = 6;
  CHECK(asking.ask({look}) == "OK 10");
  CHECK(asking.ask({used}) == "OK 4");
  CHECK(asking.ask({look}) == "OK 4");
  CHECK(asking.ask({used}) == "OVER !0");       // and charged: 2 in debt
  CHECK(asking.last.statuses[0].reset_s == 4);  // the debt and a token, at one a second
  CHECK(asking.ask({look}) == "OVER !0");
  used.hits = 1000;
  CHECK(asking.ask({Asking::one("closed"), used}) == "OVER !0,!0");
  CHECK(asking.decisions.used.at("10/60s 1:d3:llm1:x") == 20);  // at most one burst of debt
}

TEST_CASE("a limit sent along goes by its rule's settings, also where the rule has no limit") {
  Asking asking;
  const auto sent = [](std::string_view key, std::uint32_t count, std::uint64_t hits) {
    Descriptor descriptor = Asking::one(key, hits);
    descriptor.limit = LimitOverride{.requests_per_unit = count, .unit = Unit::kHour};
    return descriptor;
  };
  CHECK(asking.ask({sent("budget", 10, 15)}) == "OVER !0");
  CHECK(asking.ask({sent("budget", 10, 0)}) == "OVER !0");
  CHECK(asking.ask({sent("narrow", 200, 1)}) == "OK 4");
  CHECK(asking.last.statuses[0].limit->requests_per_unit == 200);
  CHECK(asking.ask({sent("narrow", 3, 1)}) == "OK 2");
}

TEST_CASE("every status of a refusal is true, whichever kind of limit refused") {
  Asking asking;
  Descriptor sent = Asking::one("other");
  sent.limit = LimitOverride{.requests_per_unit = 1, .unit = Unit::kMinute};
  CHECK(asking.ask({sent, Asking::one("two", 2), Asking::one("three")}) == "OK 0,0,2");
  CHECK(asking.ask({sent, Asking::one("two"), Asking::one("three")}) == "OVER !0,!0,2");
  CHECK(asking.ask({Asking::one("closed"), sent, Asking::one("two")}) == "OVER !0,!0,!0");
  CHECK(asking.ask({Asking::one("three", 3), Asking::one("two")}) == "OVER !2,!0");
  CHECK(asking.ask({Asking::one("three")}) == "OK 1");  // the looks took nothing
}

TEST_CASE("a refusal tells the longest wait, rounded up") {
  Asking asking({.shadow = false, .headers = {"L", "R", "T"}});
  asking.decisions.waits["envoy/d/two"] = base::seconds(1800) + base::Duration(1);
  asking.ask({Asking::one("three", 3), Asking::one("two", 2)});
  CHECK(asking.ask({Asking::one("three"), Asking::one("two")}) == "OVER !0,!0");
  CHECK(asking.last.statuses[0].reset_s == 8);
  CHECK(asking.last.statuses[1].reset_s == 1801);
  CHECK(asking.last.headers.at(2).value == "1801");
  CHECK(with_wait_where_envoy_reads_it(asking.last).statuses[0].reset_s == 1801);
}

TEST_CASE("more limits than the node takes at once are decided all the same") {
  Asking asking;
  std::vector<Descriptor> many(70, Asking::one("spread"));
  many.push_back(Asking::one("two", 2));
  CHECK(asking.ask(many).starts_with("OK 999,998,"));
  CHECK(asking.ask(many).starts_with("OVER "));
  CHECK(asking.told.ends_with(",!0"));
}

TEST_CASE("a limit that is used up wins over one that cannot be decided") {
  Asking asking;
  asking.ask({Asking::one("two", 2)});
  asking.decisions.bursts.erase("envoy/d/three:x");
  Descriptor charged = Asking::one("llm");
  asking.decisions.bursts.erase("envoy/d/llm:x");
  CHECK(asking.ask({charged, Asking::one("two")}) == "OVER -,!0");
  CHECK(asking.ask({charged, Asking::one("spread")}) == "error 14");
}

TEST_CASE("a limit that is not declared leaves the others in force") {
  Asking asking;
  asking.decisions.bursts.erase("envoy/d/three:x");
  asking.decisions.bursts.erase("envoy/d/llm:x");
  for (const char* unknown : {"three", "llm"}) {
    CHECK(asking.ask({Asking::one(unknown), Asking::one("two"), Asking::one("narrow")}) ==
          "error 14");
  }
  CHECK(asking.undeclared == 2);
  CHECK(asking.ask({Asking::one("three"), Asking::one("two"), Asking::one("narrow")}) ==
        "OVER -,!0,3");
}

TEST_CASE("in place of the reference, a refused call of several hits takes what is left") {
  Asking asking({.counts_refused = true});
  CHECK(asking.ask({Asking::one("three", 2)}) == "OK 1");
  CHECK(asking.ask({Asking::one("three", 2), Asking::one("narrow", 2)}) == "OVER !0,3");
  CHECK(asking.ask({Asking::one("three"), Asking::one("narrow")}) == "OVER !0,3");
  CHECK(asking.ask({Asking::one("three", 0)}) == "OVER !0");
  CHECK(asking.ask({Asking::one("narrow", 0)}) == "OK 3");
  CHECK(asking.ask({Asking::one("two", 50)}) == "OVER !0");
  CHECK(asking.ask({Asking::one("two")}) == "OVER !0");

  Asking sparing({.counts_refused = true, .spares_others = true});
  CHECK(sparing.ask({Asking::one("three", 4), Asking::one("narrow", 4)}) == "OVER !0,5");
}

TEST_CASE("QUOTA_MODE refuses only when every descriptor is used up") {
  Asking asking({.quota = true});
  const std::vector<Descriptor> both{Asking::one("two"), Asking::one("three")};
  CHECK(asking.ask(both) == "OK 1,2");
  CHECK(asking.ask(both) == "OK 0,1");
  CHECK(asking.ask(both) == "OK !0,0");
  CHECK(asking.ask(both) == "OVER !0,!0");
  CHECK(asking.ask({Asking::one("two"), Asking::one("free")}) == "OVER !0,-");
  CHECK(asking.ask({Asking::one("two"), Asking::one("other")}) == "OK !0,-");
}

TEST_CASE("dynamic metadata has the request, and what the admitting rules say") {
  Asking asking({.dynamic_metadata = true});
  Descriptor model;
  model.entries = {{"model", "a\xff"}};
  const std::string request =
      "\"dynamicMetadata\":{\"descriptors\":[{\"entries\":[\"model=a\xEF\xBF\xBD\"]}],\"domain\":"
      "\"d\"";
  asking.ask({model});
  CHECK(to_json(asking.last)
            .ends_with(request +
                       R"(,"metadata":{"route":{"name":"7","spare":true,"weights":[1,2.5]}}}})"));
  CHECK(encode(asking.last)
            .find("\x0a\x06"
                  "domain\x12\x03\x1a\x01"
                  "d") != std::string::npos);
  asking.ask({model});
  CHECK(to_json(asking.last).ends_with(request + "}}"));
  const std::string much(1'000'000, 'x');
  model.entries = {{"model", much}};
  asking.ask({model});
  CHECK(encode(asking.last).size() < 70'000);
}

TEST_CASE("without rules calls get errors, and health goes by the reference's variables") {
  const auto health = [](const RateLimitOptions& options) {
    CountingService decisions;
    RateLimitService service(decisions, options, [] {});
    std::string told = service.healthy() ? "+" : "-";
    service.ask({.domain = "d", .descriptors = {Asking::one("two")}}, {}, [&](const auto& reply) {
      told += std::holds_alternative<RateLimitFailure>(reply) ? "error " : "answer ";
    });
    for (const std::vector<RulesFile>& files :
         {std::vector<RulesFile>(), std::vector<RulesFile>{{.name = "a", .text = kRules}}}) {
      service.use(std::make_shared<const Rules>(std::move(read_rules(files)).value()));
      told += service.healthy() ? "+" : "-";
    }
    return told;
  };
  CHECK(health({}) == "-error ++");
  CHECK(health({.healthy_without_rules = true}) == "+error ++");
  CHECK(health({.healthy_without_rules = true, .healthy_needs_domain = true}) == "-error -+");
}

TEST_CASE("what cannot be decided is an error, never an answer") {
  Asking asking;
  CHECK(asking.ask({}) == "error 3");
  CHECK(asking.ask({Asking::one("three")}, "") == "error 3");
  asking.decisions.always = node::Verdict::kNoRights;
  CHECK(asking.ask({Asking::one("three")}) == "error 14");
  asking.decisions.always = node::Verdict::kTooManyWaiting;
  CHECK(asking.ask({Asking::one("three")}) == "OVER !0");
  asking.decisions.always = node::Verdict::kUnknownLimit;
  CHECK(asking.undeclared == 0);
  CHECK(asking.ask({Asking::one("three")}) == "error 14");
  CHECK(asking.undeclared == 1);
}

TEST_CASE("a late decision is answered once, and not to who has gone") {
  Asking asking;
  asking.decisions.parks = true;
  CHECK(asking.ask({Asking::one("three"), Asking::one("two")}) == "");
  asking.decisions.decide({.verdict = node::Verdict::kAdmitted});
  CHECK(asking.told.starts_with("OK"));
  asking.ask({Asking::one("three")});
  CHECK(asking.decisions.parked.size() == 1);
  asking.service.forget(asking.ticket);
  CHECK(asking.decisions.parked.empty());
}

TEST_CASE("who waits no longer is refused where tokens are short, else told nothing certain") {
  Asking asking;
  asking.decisions.parks = true;
  asking.ask({Asking::one("spread")});
  asking.service.hurry(asking.ticket);
  CHECK(asking.told == "error 4");
  asking.decisions.used["envoy/d/spread:x "] = 1000;
  asking.ask({Asking::one("three"), Asking::one("spread")});
  asking.service.hurry(asking.ticket);
  CHECK(asking.told == "OVER 3,!0");
  CHECK(asking.decisions.parked.empty());
}

TEST_CASE("with users, a call needs the token of one who may decide about its limits") {
  api::SomeUsers users;
  Asking asking;
  asking.decisions.users = &users.control;
  CHECK(asking.ask({Asking::one("three")}) == "error 16");
  asking.authorization = "Bearer " + users.tokens["read"];
  CHECK(asking.ask({Asking::one("three")}) == "error 7");
  CHECK_FALSE(asking.service.refusal(asking.authorization, access::Permission::kRead));
  asking.authorization = "Bearer " + users.tokens["decide-few"];  // of other limits
  CHECK(asking.ask({Asking::one("three")}) == "error 7");
  CHECK(asking.ask({Asking::one("other")}) == "OK -");
  asking.authorization = "Bearer " + users.tokens["decide"];
  CHECK(asking.ask({Asking::one("three")}) == "OK 2");
  const auto refusal = asking.service.refusal(asking.authorization, access::Permission::kMetrics);
  REQUIRE(refusal);
  CHECK(refusal->status == GrpcStatus::kPermissionDenied);
}

TEST_CASE("headers tell the tightest limit when they are asked for") {
  Asking asking({.shadow = false, .headers = {"L", "R", "T"}});
  CHECK(asking.ask({Asking::one("three"), Asking::one("two")}) == "OK 2,1");
  REQUIRE(asking.last.headers.size() == 3);
  CHECK(asking.last.headers[0].value == "2");
  CHECK(asking.last.headers[1].value == "1");
}

TEST_CASE("a refusal has a header with its reason, unless the bucket is merely empty") {
  Asking asking;
  asking.ask({Asking::one("two"), Asking::one("closed")});
  REQUIRE(asking.last.headers.size() == 1);
  CHECK(asking.last.headers[0].name == "Brigade-Reason");
  CHECK(asking.last.headers[0].value == "blocked");
  asking.ask({Asking::one("two", 3)});
  CHECK(asking.last.headers.at(0).value == "too_costly");
  asking.ask({Asking::one("two", 2)});
  CHECK(asking.ask({Asking::one("two")}).starts_with("OVER"));
  CHECK(asking.last.headers.empty());
}

TEST_CASE("metrics have the reference's names and the rules' labels") {
  Asking asking;
  asking.ask({Asking::one("three", 2)});
  asking.ask({Asking::one("three", 2)});
  const auto value = [&](const std::string& name, const std::string& key) {
    for (const api::SampledFamily& family : asking.service.metrics()) {
      for (const auto& sample : family.samples) {
        if (family.name == "ratelimit_service_rate_limit_" + name &&
            sample.labels[1].second == key) {
          return sample.value;
        }
      }
    }
    return -1.0;
  };
  CHECK(value("total_hits", "three_x") == 4);
  CHECK(value("over_limit", "three_x") == 2);
  CHECK(value("within_limit", "three_x") == 2);
  CHECK(value("total_hits", "two") == 0);
}

TEST_CASE("a pause, and a block that ends, tell their reason and their end") {
  for (const node::Reason reason : {node::Reason::kPaused, node::Reason::kBlocked}) {
    CallPart part;
    part.kind = CallPart::Kind::kSent;
    part.told.unit = Unit::kSecond;
    part.decision = node::Decision{.reason = reason, .retry_after = base::seconds(90)};
    part.decision->burst = node::Tokens::whole(reason == node::Reason::kPaused ? 5 : 0);
    const RateLimitResponse response = response_of({&part, 1}, {});
    CHECK(response.code == Code::kOverLimit);
    CHECK(response.wait_s == 90);
    REQUIRE_FALSE(response.headers.empty());
    CHECK(response.headers.back().value == std::string(to_text(reason)));
  }
}

}  // namespace brigade::envoy::rate_limit_service_test
