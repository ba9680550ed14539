#include "envoy/differing_limits.h"

#include <doctest/doctest.h>

#include "bucket/limit_defaults.h"
#include "envoy/rules_files.h"
#include "tests/api/scripted_desk.h"

namespace brigade::envoy::differing_limits_test {

struct OneLimit final : api::ScriptedService {
  [[nodiscard]] const bucket::LimitSpec* declared_limit(
      const std::string& /*name*/) const override {
    return &spec;
  }
  bucket::LimitSpec spec;
};

struct Comparing {
  Comparing() { follow_rule(); }
  void follow_rule() {
    cluster.spec = rules.specs().at(0);
    cluster.spec.keys.clear();
  }
  // What is done after so many more seconds.
  std::string after(std::int64_t seconds) {
    now += base::seconds(seconds);
    const DifferingLimits::Found found = limits.compare(rules, cluster, now);
    return std::string(found.to_warn_of.empty() ? "" : "warn") +
           (found.to_declare.empty() ? "" : "declare");
  }

  std::vector<RulesFile> files{{.name = "a", .text = R"(
domain: d
descriptors:
  - key: k
    rate_limit: {unit: hour, requests_per_unit: 5}
    metadata: {brigade: {keys: {mallory: {rate: 0}}}}
)"}};
  Rules rules = std::move(read_rules(files)).value();
  OneLimit cluster;
  DifferingLimits limits;
  base::TimePoint now{};
};

TEST_CASE("a limit does not differ from its rule by the defaults that it has got") {
  Comparing node;
  bucket::resolve_defaults(node.cluster.spec, true);
  REQUIRE(node.cluster.spec.slow_below_one);
  CHECK(node.after(10).empty());
  CHECK(node.after(1000).empty());
}

TEST_CASE("a limit that follows its rule is left alone, also with keys") {
  Comparing node;
  CHECK(node.after(10).empty());
  CHECK(node.after(1000).empty());
}

TEST_CASE("a limit that stays different is declared again, once for each foreign form") {
  Comparing node;
  node.cluster.spec.shadow = true;
  CHECK(node.after(10).empty());
  CHECK(node.after(10) == "warn");
  CHECK(node.after(280).empty());
  CHECK(node.after(10) == "declare");

  node.follow_rule();
  CHECK(node.after(10).empty());
  node.cluster.spec.shadow = true;
  CHECK(node.after(10) == "warn");
  CHECK(node.after(1000).empty());

  node.cluster.spec.max_keys = 7;
  CHECK(node.after(10).empty());
  CHECK(node.after(300) == "declare");
}

TEST_CASE("a difference that ends in time is forgotten") {
  Comparing node;
  node.cluster.spec.shadow = true;
  CHECK(node.after(10).empty());
  node.follow_rule();
  CHECK(node.after(10).empty());
  node.cluster.spec.shadow = true;
  CHECK(node.after(1000).empty());
}

TEST_CASE("a quota that another node declares as shared is made strict once, without a warning") {
  Comparing node;
  node.files[0].text =
      "{domain: d, descriptors: [{key: k, rate_limit: {unit: day, requests_per_unit: 5}}]}";
  node.rules = read_rules(node.files).value();
  for (const char* expected : {"declare", ""}) {
    node.follow_rule();
    CHECK(node.after(10).empty());
    node.cluster.spec.mode = bucket::Mode::kShared;
    CHECK(node.after(10).empty());
    CHECK(node.after(10).empty());
    CHECK(node.after(300) == expected);
  }
}

}  // namespace brigade::envoy::differing_limits_test
