#include "envoy/rules.h"

#include <doctest/doctest.h>

#include "envoy/rules_files.h"

namespace brigade::envoy::rules_test {

// "limit" or "limit key", or "none".
std::string found(const Rules& rules, std::string_view domain, const std::vector<Entry>& entries) {
  MatchBudget budget;
  const Rules::Match match = rules.match(domain, entries, budget);
  if (match.limit == nullptr) {
    return "none";
  }
  return match.limit->limit.name + (match.key.empty() ? "" : " " + match.key);
}

Rules rules_of(const std::string& text) {
  const std::vector<RulesFile> files{{.name = "a.yaml", .text = text}};
  return std::move(read_rules(files)).value();
}

TEST_CASE("a descriptor means the limit at the level of its last entry") {
  const Rules rules = rules_of(R"(
domain: d
descriptors:
  - key: a
    value: one
    rate_limit: {unit: second, requests_per_unit: 1, name: exact}
    descriptors:
      - key: b
        rate_limit: {unit: second, requests_per_unit: 1, name: below}
  - key: a
    value: "o*"
    rate_limit: {unit: second, requests_per_unit: 1, name: pattern}
  - key: a
    value: "on*"
    rate_limit: {unit: second, requests_per_unit: 1, name: never}
  - key: a
    rate_limit: {unit: second, requests_per_unit: 1, name: any}
    descriptors:
      - key: c
        value: x
        rate_limit: {unit: second, requests_per_unit: 1, name: deep}
  - key: host
    value: "*.example.*"
    share_threshold: true
    rate_limit: {unit: second, requests_per_unit: 1, name: together}
  - key: through
)");
  const auto limit = [&](const std::vector<Entry>& entries) { return found(rules, "d", entries); };
  CHECK(limit({{"a", "one"}}) == "exact");
  CHECK(limit({{"a", "only"}}) == "pattern only");
  CHECK(limit({{"a", "two"}}) == "any two");
  CHECK(limit({{"a", ""}}) == "any 0:");
  CHECK(limit({{"a", "one"}, {"b", "x"}}) == "below x");
  CHECK(limit({{"a", "two"}, {"c", "x"}}) == "deep two");
  CHECK(limit({{"a", "one"}, {"c", "x"}}) == "none");              // no way back from a dead end
  CHECK(limit({{"a", "one"}, {"b", "x"}, {"c", "x"}}) == "none");  // more entries than levels
  CHECK(limit({{"c", "x"}}) == "none");
  CHECK(limit({{"through", "x"}}) == "none");
  CHECK(limit({{"host", "a.example.org"}}) == "together");
  CHECK(limit({{"host", "example.org"}}) == "none");
  CHECK(limit({}) == "none");
  CHECK(found(rules, "other", {{"a", "one"}}) == "none");
}

TEST_CASE("buckets of several open values cannot meet") {
  const Rules rules = rules_of(
      "domain: d\ndescriptors: [{key: a, descriptors: [{key: b, rate_limit: {unit: second, "
      "requests_per_unit: 1, name: n}}]}]");
  CHECK(found(rules, "d", {{"a", "x_y"}, {"b", "z"}}) !=
        found(rules, "d", {{"a", "x"}, {"b", "y_z"}}));
}

TEST_CASE("each star of a pattern stands for any characters, also none") {
  for (const auto& [pattern, text, fit] :
       std::vector<std::tuple<const char*, const char*, bool>>{{"*", "", true},
                                                               {"a*", "a", true},
                                                               {"a*", "ba", false},
                                                               {"*a", "ba", true},
                                                               {"a*b*c", "aXbYbZc", true},
                                                               {"a*b*c", "aXbYbZ", false},
                                                               {"a**", "a", true},
                                                               {"a", "ab", false},
                                                               {"ab*ba", "aba", false},
                                                               {"*b*b*", "ab", false},
                                                               {"*b*b", "ab", false},
                                                               {"*aab", "aaaab", true}}) {
    CAPTURE(pattern);
    CAPTURE(text);
    CHECK(fits(pattern, text) == fit);
  }
}

TEST_CASE("the first pattern of the file wins, and only those that begin alike cost anything") {
  const std::string limit = ", rate_limit: {unit: second, requests_per_unit: 1, name: ";
  std::string text = "domain: d\ndescriptors:\n- {key: a, value: 'p7/x*'" + limit + "first}}\n";
  for (int i = 0; i < 5000; ++i) {
    text += "- {key: a, value: 'p" + std::to_string(i) + "/*'}\n";
  }
  const Rules rules = rules_of(text + "- {key: a, value: '*z'" + limit + "last}}\n");
  CHECK(found(rules, "d", {{"a", "p7/xz"}}) == "first p7/xz");
  CHECK(found(rules, "d", {{"a", "p7/z"}}) == "none");
  const std::string value = std::string(500, 'p') + 'z';
  const std::vector<Entry> entries{{"a", value}};
  MatchBudget budget;
  for (std::size_t i = 0; i < RateLimitRequest::kEntriesMax; ++i) {
    REQUIRE(rules.match("d", entries, budget).limit != nullptr);
  }
  CHECK_FALSE(budget.is_exceeded());
}

TEST_CASE("limits have readable names that differ when rules differ") {
  using Path = std::vector<std::pair<std::string, std::string>>;
  const auto name = [](std::string_view domain, const Path& path) {
    return limit_name(domain, path);
  };
  CHECK(name("edge", {{"tenant", "acme"}, {"user", ""}}) == "envoy/edge/tenant:acme/user");
  CHECK(name("edge", {{"a", "b/c"}}) != name("edge", {{"a", "b"}, {"c", ""}}));
  CHECK(name("edge", {{"a", "\xc3\xa4"}}) != name("edge", {{"a", "\xc3\xb6"}}));
  CHECK(name("edge", {{"a", std::string(300, 'x')}}).size() == 128);
  CHECK(name("edge", {{"a", std::string(300, 'x')}}) !=
        name("edge", {{"a", std::string(301, 'x')}}));
}

TEST_CASE("a unit and its multiplier are a period of at most a hundred years") {
  CHECK(period_of(Unit::kMinute, 3) == base::seconds(180));
  CHECK(period_of(Unit::kYear, 100) == base::seconds(100LL * 365 * 86'400));
  CHECK(!period_of(Unit::kYear, 101));
  CHECK(!period_of(Unit::kSecond, 0));
  CHECK(!period_of(Unit::kUnknown, 1));
}

}  // namespace brigade::envoy::rules_test
