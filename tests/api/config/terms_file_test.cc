// `plans`, `keys` and `match` in limits files, in `limit get`, in diffs and for restricted users.
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "api/config/limits_file.h"
#include "api/http/http_access.h"
#include "api/http/json_limits.h"
#include "api/http/key_warnings.h"
#include "api/limit_changes.h"
#include "bucket/key_policy.h"

namespace brigade::api::terms_file_test {

using base::Tokens;
using bucket::LimitSpec;

std::string file_with(const std::string& fields) {
  return "limits:\n- {name: a, per: key, rate: 1/s, burst: 2,\n   " + fields + "}";
}

LimitSpec limit_in(const std::string& text) {
  const auto limits = read_limits(text, "f");
  REQUIRE((limits ? "" : limits.error().message) == "");
  return limits->at(0);
}
LimitSpec with(const std::string& fields) {
  return limit_in(file_with(fields));
}

std::string mistake(const std::string& fields) {
  const auto limits = read_limits(file_with(fields), "f");
  return limits ? "" : limits.error().message;
}

std::string changes(const LimitSpec& before, const LimitSpec& after) {
  std::string text;
  for (const FieldChange& one : changed_fields(&before, &after)) {
    text += one.field + ": " + one.from + " > " + one.to + "\n";
  }
  return text;
}

constexpr const char* kAll = R"(in_flight: 3,
   plans: {gold: {rate: 100/s, burst: 200, in_flight: 9}, "off": {rate: 0}, staff: {exempt: true}},
   keys: {acme: gold, "null": {plan: "off"}, me: {exempt: yes}, own: {rate: 5/m, burst: 5}},
   match: [{prefix: "a, b: {c", plan: gold}, {range: "2001:DB8::/32", rate: 0},
           {range: 10.0.0.1, exempt: true}, {prefix: "7", in_flight: 1}])";

TEST_CASE("plans and patterns give keys their policies") {
  const LimitSpec limit = with(kAll);
  const LimitSpec gold = bucket::policy_for(limit.keys.at(0).terms, limit);
  CHECK(gold.burst == Tokens::whole(200));
  CHECK(gold.in_flight == 9);
  CHECK((gold.plans.empty() && gold.match.empty() && gold.keys.empty()));
  CHECK(bucket::policy_for({.plan = "off"}, limit).blocked());
  CHECK(bucket::policy_for({.plan = "staff"}, limit).exempt);
  CHECK(bucket::policy_for({.plan = "gone"}, limit).burst == limit.burst);
  CHECK(limit.match.terms_of(*limit.match.find("2001:db8:1::/64")).blocked());
  CHECK(limit.needs_key_text());
}

TEST_CASE("what limit get prints of plans and patterns is read back") {
  const std::vector<LimitSpec> limits{with(kAll), limit_in(R"(limits:
- {name: q, per: key, window: month, burst: 9, plans: {pro: {burst: 50}, none: {burst: 0}},
   match_part: 2, match: [{prefix: x, burst: 7}]})")};
  CHECK(read_limits(limits_yaml(limits), "f").value() == limits);
  CHECK(read_limits(limits_json(limits), "f").value() == limits);
  CHECK(limits_yaml(limits).find("      acme: gold\n") != std::string::npos);
  CHECK(limits_yaml(limits).find("      - {prefix: x, burst: 7}\n") != std::string::npos);
}

TEST_CASE("mistakes in plans and patterns are told with their line") {
  CHECK(mistake("plans: {gold: {rate: 0}}, keys: {acme: gould}") ==
        "f:3: a: keys.acme: no plan is named gould: the limit has gold; did you mean `gold`?");
  CHECK(mistake("match: [{prefix: a, rate: 0}], mode: strict, keep_keys: false, "
                "ban: {after: 1, within: 1s, for: 1s}")
            .find("writes the key of every request to the log") != std::string::npos);
  CHECK(mistake("match: [{prefix: a, plan: b}]") ==
        "f:3: a: match: no plan is named b: the limit has no `plans`");
  CHECK(
      mistake("match: [{range: 10.0.0.0/8, rate: 0},\n {range: '::ffff:10.0.0.0/104', rate: 0}]") ==
      "f:4: a: match: range 10.0.0.0/8 is given twice");
  const auto says = [](const std::string& fields, const char* part) {
    return mistake(fields).find(part) != std::string::npos;
  };
  CHECK(says("match: [{range: 10.0.0.1/8, rate: 0}]", "write 10.0.0.0/8 for the network"));
  CHECK(says("match: [{range: 10.0.0.0/8, prefix: a, rate: 0}]", "either range or prefix"));
  CHECK(says("match: [{rate: 0}]", "either range or prefix"));
  CHECK(says("match: [{prefix: '', rate: 0}]", "expected 1 to 1024 bytes"));
  CHECK(says("match: [{prefix: a}]", "expected a rate"));
  CHECK(says("match: [{prefix: a, exempt: false}]", "expected a rate"));
  CHECK(says("match: [{prefix: a, exempt: true, rate: 0}]", "no other terms"));
  CHECK(says("match: [{prefix: a, in_flight: 1}]", "only if the limit has `in_flight`"));
  CHECK(says("match: {prefix: a}", "expected a list"));
  CHECK(says("match_part: 1", "only with `match`"));
  CHECK(says("plans: {a: {rate: 0}}, keys: {k: {plan: a, burst: 1}}", "no other terms"));
  CHECK(says("plans: {a: {plan: b}}", "unknown key 'plan'"));
  CHECK(says("plans: {a b: {rate: 0}}", "expected a name"));
  CHECK(says("plans: {a: {in_flight: 1}}", "only if the limit has `in_flight`"));
  CHECK_FALSE(read_limits("limits: [{name: a, rate: 1/s, burst: 1, plans: {a: {rate: 0}}}]", "f"));
  CHECK(read_served_limits(file_with("keys: {acme: gone}"), "f").has_value());
}

TEST_CASE("a limit has a bounded number of keys and patterns") {
  LimitSpec limit = with("plans: {gold: {rate: 0}}");
  limit.keys.assign(bucket::kPlanKeysMax, {.key = "k", .terms = {.plan = "gold"}});
  limit.keys.resize(limit.keys.size() + bucket::kKeyTermsMax,
                    {.key = "k", .terms = {.exempt = true}});
  CHECK(bucket::meaningful(limit).has_value());
  for (const bucket::NamedKeyTerms& one_more : {limit.keys.front(), limit.keys.back()}) {
    limit.keys.push_back(one_more);
    CHECK_FALSE(bucket::meaningful(limit).has_value());
    limit.keys.pop_back();
  }
  std::vector<bucket::Pattern> patterns;
  patterns.reserve(bucket::kPatternsMax);
  for (std::uint64_t i = 0; i < bucket::kPatternsMax; ++i) {
    patterns.push_back({.range = {.high = i << 32U, .length = 32}});
  }
  limit.match = bucket::Patterns(patterns, {{.exempt = true}});
  CHECK(bucket::validate(limit).has_value());
  patterns.back() = {.prefix = "a"};
  limit.match = bucket::Patterns(patterns, {{.exempt = true}});
  CHECK_FALSE(bucket::validate(limit).has_value());
}

TEST_CASE("a diff names the plans, keys and patterns that change") {
  const std::string plans = "plans: {a: {rate: 0}, b: {rate: 1/s, burst: ";
  CHECK(
      changes(with(plans + "1}}, keys: {j: a, k: a}, match: [{range: 10.0.0.0/8, plan: a}, "
                           "{prefix: s, rate: 0}, {prefix: t, rate: 0}]"),
              with(plans + "5}}, keys: {j: a, k: b}, match: [{prefix: s, rate: 0}, "
                           "{range: 10.0.0.0/8, plan: b}]")) ==
      "plans.b.burst: 1 > 5\nmatch[10.0.0.0/8].plan: a > b\nkeys.k: a > b\nmatch[t*].rate: 0 > \n");
  CHECK(changes(with("match: [{prefix: s, rate: 0}]"),
                with("match: [{prefix: s, rate: 0}], match_part: 2")) == "match_part:  > 2\n");
}

TEST_CASE("the audit event of very many keys names some and counts the others") {
  node::ChangedLimit change{.before = with("plans: {gold: {rate: 0}}")};
  change.after = change.before;
  for (int i = 10'000; i < 15'000; ++i) {
    change.after->keys.push_back({.key = std::to_string(i), .terms = {.plan = "gold"}});
  }
  const auto events = limit_events(node::Done{.changed = {.listed = {change}}});
  CHECK(events.at(0).to.starts_with("keys.10000 gold, keys.10001 gold"));
  CHECK(events.at(0).to.ends_with(" and 4980 more"));
}

TEST_CASE("a user with some keys sees the plans, and only the prefixes within those keys") {
  node::StatusView status;
  status.limits.push_back({.spec = with("plans: {a: {rate: 0}}, match: [{prefix: 'eu:t', plan: a}, "
                                        "{prefix: 'us:', rate: 0}, {range: '::/0', rate: 0}]")});
  const auto seen = std::get<node::StatusView>(seen_by({.name = "eu", .keys = {"eu:*"}}, status));
  CHECK(seen.limits.at(0).spec ==
        with("plans: {a: {rate: 0}}, match: [{prefix: 'eu:t', plan: a}]"));
}

TEST_CASE("patterns that would reach nobody get a warning") {
  const auto warnings = [](const std::string& pattern) {
    return key_warnings(std::vector{with("match: [{" + pattern + ", rate: 0}]")}, nullptr).size();
  };
  CHECK(warnings("range: '2001:db8::/64'") + warnings("range: 10.0.0.1") + warnings("prefix: a") ==
        0);
  CHECK(warnings("range: '2001:db8::1'") == 1);
  CHECK(warnings("prefix: 'trial-*'") == 1);
  CHECK(warnings("prefix: 10.0.0.0/8") == 1);
}

}  // namespace brigade::api::terms_file_test
