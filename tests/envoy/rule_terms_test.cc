// `plans`, `keys` and `match` in the metadata of rules.
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "envoy/rules_files.h"

namespace brigade::envoy::rule_terms_test {

constexpr const char* kRate = "rate_limit: {unit: minute, requests_per_unit: 5}, ";
constexpr const char* kRange = "match: [{range: 10.0.0.0/8, exempt: true}]";

std::string ours(const std::string& fields) {
  return "metadata: {brigade: {" + fields + "}}";
}

base::Result<Rules> rules_of(const std::string& descriptor) {
  const std::vector<RulesFile> files{
      {.name = "a.yaml", .text = "domain: d\ndescriptors:\n  - {" + descriptor + "}"}};
  return read_rules(files, {.keep_metadata = true});
}

std::string nested(const std::string& outer, const std::string& inner, const std::string& fields) {
  return "key: " + outer + ", descriptors: [{key: " + inner + ", " + kRate + ours(fields) + "}]";
}

bool matches(const std::string& descriptor, const std::vector<Entry>& entries) {
  const Rules rules = rules_of(descriptor).value();
  MatchBudget budget;
  const Rules::Match match = rules.match("d", entries, budget);
  return match.limit->spec->match.find(match.key) != nullptr;
}

TEST_CASE("a rule declares plans and keys, and keeps them out of its responses") {
  const Rules rules =
      rules_of("key: user, rate_limit: {unit: day, requests_per_unit: 5}, " +
               ours("plans: {gold: {burst: 50}}, keys: {acme: gold}, charge: after"))
          .value();
  const RuleLimit& limit = *rules.limits().front();
  CHECK(limit.spec->plans.find("gold")->burst == base::Tokens::whole(50));
  CHECK(limit.spec->keys.at(0).terms.plan == "gold");
  CHECK(limit.metadata->dump() == R"({"brigade":{"charge":"after"}})");
}

TEST_CASE("a rule's quota is strict unless it says otherwise or cannot be") {
  const std::string daily = "key: user, rate_limit: {unit: day, requests_per_unit: 5}, ";
  const auto is_strict = [](const std::string& descriptor) {
    return rules_of(descriptor).value().specs().at(0).mode == bucket::Mode::kStrict;
  };
  const std::string hashed = std::string("keep_keys: false, ") + kRange;
  for (const char* fields : {"", "mode: strict", "charge: after", "window: sliding", kRange}) {
    CHECK(is_strict(daily + ours(fields)));
  }
  for (const char* fields : {"mode: shared", "window: none", "burst: 2", "in_flight: 2",
                             "regional: true", hashed.c_str()}) {
    CHECK_FALSE(is_strict(daily + ours(fields)));
  }
  CHECK(is_strict(std::string("key: user, ") + kRate + ours("mode: strict")));
  CHECK_FALSE(rules_of(daily + ours("mode: exact")).has_value());
  CHECK_FALSE(rules_of(daily + ours("mode: strict, in_flight: 2")).has_value());
  CHECK_FALSE(rules_of(daily + ours("mode: strict, " + hashed)).has_value());
  CHECK_FALSE(rules_of(daily + ours("mode: shared, window: sliding")).has_value());
}

TEST_CASE("ranges apply to the client's address, whatever the other levels hold") {
  CHECK(matches(std::string("key: remote_address, ") + kRate + ours(kRange),
                {{"remote_address", "10.0.0.1"}}));
  CHECK(matches(std::string("key: masked_remote_address, ") + kRate + ours(kRange),
                {{"masked_remote_address", "10.1.0.0/16"}}));
  const std::string first = nested("remote_address", "user", kRange);
  CHECK(matches(first, {{"remote_address", "10.0.0.1"}, {"user", "192.0.2.1"}}));
  CHECK_FALSE(matches(first, {{"remote_address", "192.0.2.1"}, {"user", "10.0.0.1"}}));
  const std::string last = nested("user", "remote_address", kRange);
  CHECK(matches(last, {{"user", "ann"}, {"remote_address", "10.0.0.1"}}));
  CHECK_FALSE(matches(last, {{"user", "10.0.0.1"}, {"remote_address", "192.0.2.1"}}));
}

TEST_CASE("without an address the last level counts, or the one of match_part") {
  const std::vector<Entry> entries{{"tenant", "trial-7"}, {"user", "ann"}};
  const std::string prefix = "match: [{prefix: trial-, rate: 0}]";
  CHECK_FALSE(matches(nested("tenant", "user", prefix), entries));
  CHECK(matches(nested("tenant", "user", prefix + ", match_part: 1"), entries));
}

TEST_CASE("terms that a rule cannot have are mistakes") {
  const auto says = [](const std::string& descriptor, const char* part) {
    const auto rules = rules_of(descriptor);
    return !rules && rules.error().message.find(part) != std::string::npos;
  };
  CHECK(says(std::string("key: k, ") + kRate + ours("keys: {acme: gold}"), "a.yaml:3: keys.acme"));
  CHECK(says(std::string("key: k, value: v, ") + kRate + ours(kRange), "only with `per: key`"));
  CHECK(says("key: k, " + ours(kRange), "only beside a `rate_limit`"));
  CHECK(says(nested("a", "b", std::string(kRange) + ", match_part: 3"), "match_part"));
}

}  // namespace brigade::envoy::rule_terms_test
