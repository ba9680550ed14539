#include "envoy/rules_files.h"

#include <doctest/doctest.h>

namespace brigade::envoy::rules_files_test {

std::string error_of(const std::string& text, const RulesOptions& options = {}) {
  const std::vector<RulesFile> files{{.name = "a.yaml", .text = text}};
  const auto rules = read_rules(files, options);
  return rules ? "" : rules.error().message;
}

// A file with one rule that says this.
std::string rule(const std::string& fields) {
  return "domain: d\ndescriptors:\n  - {key: k, " + fields + "}\n";
}
std::string limit(const std::string& fields) {
  return rule("rate_limit: {" + fields + "}");
}

struct Row {
  const char* what;
  std::string text;
};

TEST_CASE("what the reference loads is loaded") {
  const std::vector<Row> rows{
      {"a domain alone", "domain: d\n"},
      {"a domain without descriptors", "domain: d\ndescriptors:\n"},
      {"units in any case", limit("unit: MiNuTe, requests_per_unit: 5")},
      {"a week", limit("unit: week, requests_per_unit: 5")},
      {"nothing at all is admitted", limit("unit: second, requests_per_unit: 0")},
      {"no count is a count of 0", limit("unit: second")},
      {"unlimited", limit("unlimited: true")},
      {"a rule that only lets through", rule("value: v")},
      {"a value that looks like a number",
       rule("value: 404, rate_limit: {unit: day, requests_per_unit: 1}")},
      {"replaces another limit",
       limit("unit: hour, requests_per_unit: 1, name: a, replaces: [{name: b}]")},
      {"metadata of any kind", rule("metadata: {a: [1, {b: c}], 5: 6}")},
      {"everything that a rule may say",
       rule("value: 'v*', shadow_mode: true, quota_mode: false, detailed_metric: true, "
            "value_to_metric: true, share_threshold: true, descriptors: [{key: below}]")},
      {"the same key with another value",
       "domain: d\ndescriptors: [{key: k}, {key: k, value: a}, {key: k, value: 'a*'}]"},
      {"merge keys",
       "domain: d\ndescriptors:\n"
       "  - &a {key: k, value: a, rate_limit: {unit: day, requests_per_unit: 1}}\n"
       "  - {<<: *a, value: b}\n"
       "  - {<<: [{value: c}, *a]}\n"},
      {"a burst of its own",
       rule("rate_limit: {unit: day, requests_per_unit: 100}, metadata: {brigade: {burst: 5}}")},
      {"windows of any length", limit("unit: second, unit_multiplier: 30, requests_per_unit: 5")}};
  for (const Row& row : rows) {
    CAPTURE(row.what);
    CHECK(error_of(row.text) == "");
  }
}

TEST_CASE("what is wrong is told with file, line and what was expected") {
  const std::vector<std::pair<std::string, std::string>> rows{
      {"", "a.yaml:1: expected fields such as `domain: ...`, got nothing"},
      {"descriptors: []", "a.yaml:1: expected `domain: NAME`, as Envoy's filter names it"},
      {"domain: d\ndescriptor: []",
       "a.yaml:2: unknown key 'descriptor' here; expected one of domain, descriptors; did you mean "
       "`descriptors`?"},
      {"domain: d\ndomain: e", "a.yaml:2: 'domain' is given twice"},
      {"domain: d\ndescriptors: {key: a}", "a.yaml:2: expected a list, got fields"},
      {"domain: d\ndescriptors:\n  - a\n", "a.yaml:3: expected fields such as `key: ...`, got 'a'"},
      {"domain: d\ndescriptors:\n  - value: a\n",
       "a.yaml:3: expected `key: NAME`, as Envoy's descriptor names it"},
      {"domain: d\ndescriptors:\n  - key: a\n    value: b\n  - {key: a, value: b}\n",
       "a.yaml:5: another descriptor of this list has the same key 'a' and value 'b'"},
      {"domain: d\ndescriptors:\n  - key: a\n    5: b\n",
       "a.yaml:4: unknown key '5' here; expected one of key, value, rate_limit, descriptors, "
       "shadow_mode, quota_mode, detailed_metric, value_to_metric, share_threshold, metadata"},
      {rule("descriptors: [{key: a, rate_limit: {unit: minut}}]"),
       "a.yaml:3: expected second, minute, hour, day, week, month or year, got 'minut'"},
      {limit("requests_per_unit: 5"),
       "a.yaml:3: expected a unit: second, minute, hour, day, week, month or year"},
      {limit("unit: day, requests_per_unit: -1"),
       "a.yaml:3: expected a whole number from 0 to 4294967295, got '-1'"},
      {limit("unit: day, requests_per_unit: 1.5"),
       "a.yaml:3: expected a whole number from 0 to 4294967295, got '1.5'"},
      {limit("unit: day, unlimited: true"), "a.yaml:3: expected no unit: the limit is unlimited"},
      {limit("unit: day, unlimited: perhaps"), "a.yaml:3: expected true or false, got 'perhaps'"},
      {limit("unit: day, name: a, replaces: [{name: a}]"),
       "a.yaml:3: replaces: expected the name of another limit, not its own"},
      {limit("unit: day, replaces: [{name: }]"),
       "a.yaml:3: replaces: expected `name:` and the name of another limit"},
      {limit("unit: year, requests_per_unit: 1, unit_multiplier: 101"),
       "a.yaml:3: unit_multiplier: expected at most a hundred years"},
      {rule("value: v, share_threshold: true"),
       "a.yaml:3: share_threshold: expected only with `*` in the value"},
      {rule("metadata: {brigade: {charge: before}}"),
       "a.yaml:3: expected `charge: after`, got 'before'"},
      {rule("metadata: {brigade: {window: day}}"),
       "a.yaml:3: expected `window: none` or `window: sliding`, got 'day'"},
      {rule(
           "rate_limit: {unit: hour, requests_per_unit: 1}, metadata: {brigade: {time_zone: CET}}"),
       "a.yaml:3: time_zone: expected only with a calendar `window`"},
      {rule("rate_limit: {unit: hour, requests_per_unit: 1}, metadata: {brigade: {ban: {after: "
            "1}}}"),
       "a.yaml:3: ban: expected three values above 0, as in {after: 20, within: 1m, for: 15m}"},
      {rule("value: v, rate_limit: {unit: hour, requests_per_unit: 1}, metadata: {brigade: "
            "{regional: true}}"),
       "a.yaml:3: regional: expected a level without a `value`: its values are the keys"},
      {rule("rate_limit: {unit: hour, requests_per_unit: 1}, metadata: {brigade: {regional: true, "
            "charge: after}}"),
       "a.yaml:3: regional: expected only without `overdraft: charge`, which needs a key's owner "
       "to "
       "see every request"},
      {rule("metadata: {brigade: {brust: 5}}"),
       "a.yaml:3: unknown key 'brust' here; expected one of burst, charge, window, in_flight, "
       "hold, adapt, fairness, plans, keys, match, match_part, time_zone, starts_on, ban, "
       "keep_keys, overage, notify_at, mode, count_all, regional, keep_in_memory; did you mean "
       "`burst`?"}};
  for (const auto& [text, expected] : rows) {
    CAPTURE(text);
    CHECK(error_of(text) == expected);
  }
  CHECK(error_of("domain: [").starts_with("a.yaml:1: "));
}

TEST_CASE("merge keys that name themselves, or each other many times, are refused") {
  CHECK(error_of("domain: d\ndescriptors:\n  - &a {key: k, <<: *a}\n") ==
        "a.yaml:3: expected no alias inside the value of its own anchor");
  std::string many = "domain: d\ndescriptors:\n  - &a0 {key: k}\n";
  for (int i = 1; i < 30; ++i) {
    const std::string below = "*a" + std::to_string(i - 1);
    many += "  - &a" + std::to_string(i) + " {value: v" + std::to_string(i) + ", <<: [" + below +
            ", " + below + "]}\n";
  }
  CHECK(error_of(many).find("aliases and merge keys that add at most") != std::string::npos);
}

TEST_CASE("a rule that all values share is another limit than one with a bucket for each") {
  const auto name = [](const char* more) {
    const std::vector<RulesFile> files{
        {.name = "a.yaml",
         .text = rule(std::string("value: 'v*', rate_limit: {unit: day, requests_per_unit: 1}") +
                      more)}};
    return read_rules(files, {})->specs().at(0).name;
  };
  CHECK(name("") == name(", share_threshold: false"));
  CHECK(name("") != name(", share_threshold: true"));
}

TEST_CASE("anchors make no more rules than there may be") {
  std::string text = "domain: d\ndescriptors:\n- key: a\n  descriptors: &l0 [{key: x}, {key: y}]\n";
  for (int i = 1; i < 15; ++i) {
    const std::string below = "*l" + std::to_string(i - 1);
    text += "- key: b" + std::to_string(i) + "\n  descriptors: &l" + std::to_string(i) +
            " [{key: x, descriptors: " + below + "}, {key: y, descriptors: " + below + "}]\n";
  }
  CHECK(error_of(text).ends_with("expected at most 32 levels and 100000 descriptors"));
}

TEST_CASE("who has no place for metadata names the limits whose hits are known afterwards") {
  const std::string text =
      "domain: d\ndescriptors:\n  - {key: llm, value: big, rate_limit: {unit: hour, "
      "requests_per_unit: 5}}\n  - {key: web, rate_limit: {unit: hour, "
      "requests_per_unit: 5}}\n";
  const std::vector<RulesFile> files{{.name = "a.yaml", .text = text}};
  const auto rules = read_rules(files, {.charge_after = {"nothing", "*.llm_*"}});
  REQUIRE(rules);
  REQUIRE(rules.value().limits().size() == 2);
  CHECK(rules.value().limits()[0]->spec->charges);
  CHECK_FALSE(rules.value().limits()[1]->spec->charges);
}

TEST_CASE("a domain belongs to one file unless domains are merged") {
  const std::vector<RulesFile> files{{.name = "a", .text = "domain: d\ndescriptors: [{key: a}]"},
                                     {.name = "b", .text = "domain: d\ndescriptors: [{key: b}]"}};
  CHECK(read_rules(files).error().message == "b:1: another file has the same domain 'd'");
  CHECK(read_rules(files, {.merge_domains = true}).has_value());
  const std::vector<RulesFile> doubled{files[0], {.name = "b", .text = files[0].text}};
  CHECK(read_rules(doubled, {.merge_domains = true}).error().message ==
        "b:2: another descriptor of this list has the same key 'a' and value ''");
}

TEST_CASE("each document of a file is a domain, and values follow the common grammar") {
  const std::vector<RulesFile> files{
      {.name = "a.yaml",
       .text = limit("unit: s, requests_per_unit: 1") +
               "---\nx-usual: &usual {unit: Mins, requests_per_unit: 2k}\ndomain: e\n"
               "descriptors: [{key: k, description: all, shadow_mode: 1, rate_limit: *usual}]\n"}};
  const auto rules = read_rules(files);
  REQUIRE(rules);
  const auto specs = rules->specs();
  REQUIRE(specs.size() == 2);
  CHECK(specs[1].name == "envoy/e/k");
  CHECK(specs[1].declared == bucket::DeclaredRate{base::Tokens::whole(2000), base::seconds(60)});
  CHECK(specs[1].shadow);
}

TEST_CASE("the mistakes of all rules and files are told at once") {
  const std::vector<RulesFile> files{
      {.name = "a", .text = "domain: d\ndescriptors:\n- value: v\n  descriptors:\n  - key: [k]\n"},
      {.name = "b", .text = "domain: e\n---\ndomain: e\n"}};
  CHECK(read_rules(files).error().message ==
        "a:3: expected `key: NAME`, as Envoy's descriptor names it\n"
        "a:5: expected a key, got a list\n"
        "b:3: another file or document has the same domain 'e'");
}

TEST_CASE("a rule becomes a limit of so many tokens that are minted over its unit") {
  const std::vector<RulesFile> files{{.name = "a.yaml", .text = R"(
domain: edge
descriptors:
  - key: path
    value: /login
    rate_limit: {unit: minute, requests_per_unit: 30}
  - key: user
    rate_limit: {unit: second, unit_multiplier: 30, requests_per_unit: 90}
    metadata: {brigade: {burst: 10}}
  - {key: quiet, value: a, shadow_mode: true, rate_limit: {unit: day, requests_per_unit: 1}}
  - {key: closed, value: a, rate_limit: {unit: day, requests_per_unit: 0}}
  - {key: open, value: a, rate_limit: {unlimited: true}}
)"}};
  const auto rules = read_rules(files);
  REQUIRE(rules.has_value());
  const auto specs = rules->specs();
  REQUIRE(specs.size() == 3);
  CHECK(specs[0].name.starts_with("envoy/edge/path:/login."));
  CHECK(specs[0].declared.amount == base::Tokens::whole(30));
  CHECK(specs[0].declared.period == base::seconds(60));
  CHECK(specs[0].burst == base::Tokens::whole(30));
  CHECK(!specs[0].per_key);
  CHECK(specs[1].name == "envoy/edge/user");
  CHECK(specs[1].rate == base::Rate::per_second(3));
  CHECK(specs[1].burst == base::Tokens::whole(10));
  CHECK(specs[1].per_key);
  CHECK(specs[2].shadow);
  CHECK(specs[2].window == bucket::Window::kDay);  // a quota, as bills mean it
  CHECK(specs[0].window == bucket::Window::kNone);
  CHECK(rules->text().starts_with(
      "edge.path_/login: unit=MINUTE requests_per_unit=30, shadow_mode: false, quota_mode: false"));
  CHECK(read_rules(files, {.shadow = true})->specs()[0].shadow);
}

TEST_CASE("a long name above many rules is refused") {
  std::string text = R"({"domain":")" + std::string(1'000'000, 'd') + R"(","descriptors":[)";
  for (int i = 0; i < 300; ++i) {
    text += R"({"key":"k)" + std::to_string(i) + R"("},)";
  }
  CHECK(error_of(text + R"({"key":"k"}]})") ==
        "a.yaml:1: expected shorter names above so many descriptors");
}

}  // namespace brigade::envoy::rules_files_test
