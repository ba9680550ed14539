#include "api/config/limits_file.h"

#include <string>

#include <doctest/doctest.h>

#include "api/http/json_limits.h"

namespace brigade::api::limits_file_test {

std::string error_of(const std::string& text) {
  const auto limits = read_limits(text, "limits.yaml");
  return limits ? "" : limits.error().message;
}

TEST_CASE("a limits file says rate and burst, everything else has a default") {
  const auto limits = read_limits(R"(
limits:
  - name: api
    rate: 600/m
    burst: 2000
  - {name: per-user, per: key, rate: 90/30s, burst: 20, queue: {max_wait: 1.5s},
     priorities: {bulk: 0.25}, bucket: {threshold_high: 0.9}, shadow: true}
)",
                                  "limits.yaml");
  REQUIRE(limits.has_value());
  REQUIRE(limits->size() == 2);
  const bucket::LimitSpec& api = (*limits)[0];
  CHECK(api.rate == base::Rate::per_second(10));
  CHECK(api.burst == base::Tokens::whole(2000));
  CHECK(!api.per_key);
  CHECK(api.sizing.growth == 1500);
  const bucket::LimitSpec& user = (*limits)[1];
  CHECK(user.rate == base::Rate::per_second(3));
  CHECK(user.per_key);
  CHECK(user.shadow);
  CHECK(user.queue.max_wait == base::milliseconds(1500));
  CHECK(user.reserved("bulk") == 250);
  CHECK(user.sizing.threshold_high == 900);
}

TEST_CASE("JSON is a limits file too") {
  const auto limits = read_limits(R"({"limits":[{"name":"a","rate":"5/s","burst":7}]})", "body");
  REQUIRE(limits.has_value());
  CHECK(limits->front().burst == base::Tokens::whole(7));
}

TEST_CASE("what is wrong is named with its line and what was expected") {
  CHECK(error_of("limits:\n  - name: a\n    rate: fast\n    burst: 1\n") ==
        "limits.yaml:3: a: rate: expected a rate such as 1000/s, 600/m, 100/d or 90/30s, or 0 to "
        "block, got 'fast'");
  CHECK(error_of("limits:\n  - name: a\n    rate: 5e9/s\n    burst: 1\n")
            .find("expected at most 4.6e9 tokens per second") != std::string::npos);
  CHECK(error_of("limits:\n  - name: a\n    rate: 1/s\n    burst: 1\n    brust: 2\n")
            .starts_with("limits.yaml:5: a: unknown key 'brust'; expected one of "));
  CHECK(error_of("limits:\n  - name: a\n    rate: 1/s\n    brust: 2\n")
            .ends_with("; did you mean `burst`?"));
  CHECK(error_of("limits:\n  - name: a\n    rate: 1/s\n    burst: 1\n    burst: 2\n") ==
        "limits.yaml:5: a: 'burst' is given twice");
  CHECK(
      error_of("limits:\n  - {name: a, rate: 1/s, burst: 1}\n  - {name: a, rate: 1/s, burst: 1}") ==
      "limits.yaml:3: a: another limit has the same name");
  CHECK(error_of("limits:\n  - name: a\n    window: day\n") ==
        "limits.yaml:2: a: a limit needs a name, and a rate or a window with a burst: expected "
        "burst");
  CHECK(error_of("- 1") == "limits.yaml:1: expected fields such as `limits: [...]`, got a list");
  CHECK(error_of("") == "limits.yaml:1: expected fields such as `limits: [...]`, got nothing");
  CHECK(error_of("limits: api") == "limits.yaml:1: limits: expected a list, got 'api'");
  CHECK(error_of("limits:\n  - api\n") ==
        "limits.yaml:2: limit: expected fields such as `name: api`, got 'api'");
  CHECK(
      error_of("limits:\n  - {name: 'a b', rate: 1/s, burst: 1}\n").starts_with("limits.yaml:2:"));
}

TEST_CASE("a value that is wrong names its limit and field, the name may come last") {
  const auto with = [](const std::string& fields) {
    return error_of("limits:\n  - {rate: 1/s, burst: 1, " + fields + ", name: a}\n");
  };
  CHECK(with("mode: strickt") ==
        "limits.yaml:2: a: mode: expected shared or strict, got 'strickt'");
  CHECK(with("fairness: best") ==
        "limits.yaml:2: a: fairness: expected karma or maxmin or proportional, got 'best'");
  CHECK(with("shadow: 2") == "limits.yaml:2: a: shadow: expected true or false, got '2'");
  CHECK(
      with("queue: {max_wait: 5}") ==
      "limits.yaml:2: a: queue.max_wait: expected a duration such as 200ms, 5s or 1h30m, got '5'");
  CHECK(with("priorities: {bulk: lots}") ==
        "limits.yaml:2: a: priorities.bulk: expected a number such as 0.85 or 85%, got 'lots'");
  CHECK(with("lend: [1]") ==
        "limits.yaml:2: a: lend: expected fields such as `enabled: false`, got a list");
}

TEST_CASE("what is no YAML is told in words, with the line that it stands in") {
  CHECK(error_of("limits: [") ==
        "limits.yaml:1: expected `,` or `]`: a list in [ ] is not closed; the line is: limits: [");
  CHECK(error_of("limits:\n  - {name: a, rate: 1/s\n\n\n") ==
        "limits.yaml:2: expected `,` or `}`: fields in { } are not closed; the line is: - {name: "
        "a, rate: 1/s");
  CHECK(
      error_of("limits:\n  - name: a\n   rate: 1/s\n")
          .starts_with("limits.yaml:3: expected `- ` below the list's other entries, or a field"));
  CHECK(error_of("limits:\n\t- name: a\n") ==
        "limits.yaml:2: expected spaces in the indentation, not a tab; the line is: - name: a");
  CHECK(error_of("limits:\n  - name: a: b\n")
            .starts_with("limits.yaml:2: expected one `field: value`;"));
  CHECK(error_of("limits: }").starts_with("limits.yaml:1: this `]` or `}` closes nothing"));
  CHECK(error_of("limits: @x").starts_with("limits.yaml:1: expected quotes around a text"));
  CHECK(error_of("limits: *x").find("`*`") != std::string::npos);
  CHECK(error_of("limits: !<x").find("expected YAML or JSON") != std::string::npos);
}

TEST_CASE("settings under which sizes would flap are refused, with the numbers") {
  const auto with = [](const std::string& bucket) {
    return error_of("limits:\n  - {name: a, rate: 1/s, burst: 1, spread: true, bucket: {" + bucket +
                    "}}\n");
  };
  CHECK(with("growth: 2") ==
        "limits.yaml:2: a: bucket: sizes would flap: expected threshold_high >= growth * "
        "threshold_low, got 0.85 < 2 * 0.5");
  CHECK(with("shrink: 0.55") ==
        "limits.yaml:2: a: bucket: sizes would flap: expected threshold_low <= shrink * "
        "threshold_high, got 0.5 > 0.55 * 0.85");
  CHECK(with("threshold_low: 0.9").find("threshold_low < threshold_high") != std::string::npos);
  CHECK(with("growth: 1.7").empty());
}

TEST_CASE("a field that means nothing for this kind of limit is refused") {
  const auto with = [](const std::string& fields) {
    return error_of("limits:\n  - {name: a, rate: 1/s, burst: 10, " + fields + "}\n");
  };
  CHECK(with("spread: true, bucket: {min: 20}") ==
        "limits.yaml:2: a: bucket.min: expected at most the burst: no node can hold more of it");
  CHECK(with("spread: true, bucket: {min: 10}").empty());
  CHECK(with("spread: true, per: key").find("expected only without `per: key`") !=
        std::string::npos);
  CHECK(with("max_keys: 5") ==
        "limits.yaml:2: a: max_keys: expected only with `per: key`: this limit has one bucket for "
        "all");
  CHECK(with("max_keys: 5, per: key").empty());
  CHECK(with("overdraft: charge, per: key").empty());
  CHECK(with("overdraft: charge, spread: true").find("expected only without `overdraft: charge`") !=
        std::string::npos);
  const auto quota = [](const std::string& fields) {
    return error_of("limits:\n  - {name: a, burst: 10, " + fields + "}\n");
  };
  CHECK(quota("window: month").empty());
  CHECK(quota("window: month, rate: 1/s").find("rate: expected none with `window`") !=
        std::string::npos);
  CHECK(quota("window: day, spread: true").find("expected only without") != std::string::npos);
  CHECK(quota("window: minute").find("expected day or hour or month or quarter or week or year") !=
        std::string::npos);
  CHECK(with("overdraft: maybe").find("expected charge or free") != std::string::npos);
  for (const char* field :
       {"bucket: {min: 1}", "lend: {enabled: false}", "lend: {reserve: 3}", "fairness: maxmin"}) {
    CAPTURE(field);
    CHECK(with(std::string("spread: true, ") + field).empty());
    CHECK(with(std::string("spread: false, ") + field)
              .find("expected only where nodes have shares") != std::string::npos);
    CHECK(
        with(std::string("mode: strict, ") + field).find("expected only without `mode: strict`") !=
        std::string::npos);
  }
}

TEST_CASE("bucket, lend and fairness spread a limit that is too small or too slow for it") {
  const auto spread = [](const std::string& fields) {
    const auto limits = read_limits("limits: [{name: a, " + fields + "}]", "limits.yaml");
    REQUIRE(limits.has_value());
    return limits->front().spread;
  };
  CHECK(spread("rate: 50/s, burst: 50, bucket: {min: 1}") == bucket::Spread::kYes);
  CHECK(spread("rate: 1000/h, burst: 1000, lend: {enabled: false}") == bucket::Spread::kYes);
  CHECK(spread("rate: 1000/h, burst: 1000, fairness: maxmin") == bucket::Spread::kYes);
  CHECK(spread("rate: 1000/h, burst: 1000") == bucket::Spread::kBySize);
  CHECK(spread("rate: 100/s, burst: 100, fairness: maxmin") == bucket::Spread::kBySize);
  CHECK(spread("rate: 1/s, burst: 5, per: key, fairness: maxmin") == bucket::Spread::kBySize);
}

TEST_CASE("saved files of `limit get` apply, and their unused settings are skipped") {
  const auto shown = [](const char* text) {
    const auto limits = read_limits(text, "f");
    REQUIRE(limits.has_value());
    CHECK(*read_limits(limits_json(*limits), "body") == *limits);
    return limits_yaml(*limits);
  };
  CHECK(shown("limits:\n  - name: a\n    rate: 100/s\n    burst: 100\n    lend:\n"
              "      max_share: 0.25\n    fairness: karma\n    on_isolated: keep\n") ==
        "limits:\n  - name: a\n    rate: 100/s\n    burst: 100\n    fairness: maxmin\n");
  CHECK(shown(R"({"limits":[{"name":"a","mode":"strict","rate":"1/s","burst":1,
                  "lend":{"enabled":true,"max_share":0.5,"reserve":0},"on_isolated":"deny"}]})") ==
        "limits:\n  - name: a\n    mode: strict\n    rate: 1/s\n    burst: 1\n");
  CHECK(shown("limits: [{name: a, rate: 1/s, burst: 5, lend: {max_share: 0.25}}]") ==
        "limits:\n  - name: a\n    rate: 1/s\n    burst: 5\n    spread: true\n");
}

TEST_CASE("the unused values of a stored limit are not shown") {
  const auto declared = *read_limits("limits: [{name: a, rate: 100/s, fairness: maxmin}]", "f");
  auto stored = declared;
  stored.at(0).fairness = bucket::Fairness::kUnused;
  stored.at(0).lend.unused_share = 250;
  stored.at(0).unused_keep = true;
  CHECK(limits_json(stored) == limits_json(declared));
}

TEST_CASE("what is written out in full, defaults included, is read back") {
  for (const char* kind :
       {"mode: shared", "mode: strict", "per: key", "per: key, mode: strict", "overdraft: charge",
        "per: key, keys: {a b: {rate: 5/h, burst: 7}, '01': {rate: 0}, \"x:y\": {rate: 0/s}}"}) {
    CAPTURE(kind);
    const auto limits = read_limits(
        "limits: [{name: a, rate: 1/s, burst: 10, " + std::string(kind) + "}]", "limits.yaml");
    REQUIRE(limits.has_value());
    const auto again = read_limits(limits_json(*limits), "body");
    REQUIRE(again.has_value());
    CHECK(*again == *limits);
    const auto yaml = read_limits(limits_yaml(*limits), "body");
    REQUIRE(yaml.has_value());
    CHECK(*yaml == *limits);
  }
}

TEST_CASE("a quota of a calendar window is written without a rate, and read back") {
  const auto limits = read_limits("limits: [{name: a, window: month, burst: 10}]", "limits.yaml");
  REQUIRE(limits.has_value());
  CHECK(limits->front().window == bucket::Window::kMonth);
  CHECK(rate_text(limits->front()) == "10/month");
  CHECK(limits_yaml(*limits) ==
        "limits:\n  - name: a\n    mode: strict\n    window: month\n    burst: 10\n");
  CHECK(*read_limits(limits_json(*limits), "body") == *limits);
}

TEST_CASE("a quota is strict unless it says otherwise or cannot be, and is shown so") {
  struct Case {
    const char* fields;
    bucket::Mode mode;
  };
  using enum bucket::Mode;
  for (const Case& one :
       {Case{"shadow: true", kStrict}, Case{"mode: strict", kStrict}, Case{"mode: shared", kShared},
        Case{"keep_keys: false", kStrict}, Case{"match: [{prefix: a, burst: 5}]", kStrict},
        Case{"overdraft: charge, plans: {pro: {burst: 50}}, keys: {acme: pro}", kStrict},
        Case{"lend: {max_share: 0.25}", kStrict}, Case{"regional: true", kShared},
        Case{"in_flight: 2", kShared}, Case{"in_flight: 2, mode: shared", kShared},
        Case{"bucket: {min: 1}", kShared}, Case{"lend: {enabled: false}", kShared},
        Case{"fairness: maxmin", kShared},
        Case{"keep_keys: false, match: [{prefix: a, burst: 5}]", kShared}}) {
    const std::string fields = one.fields;
    CAPTURE(fields);
    const auto limits =
        read_limits("limits: [{name: a, per: key, window: day, burst: 9, " + fields + "}]", "f");
    REQUIRE(limits.has_value());
    CHECK(limits->front().mode == one.mode);
    CHECK(limits_yaml(*limits).contains(one.mode == kStrict ? "mode: strict" : "mode: shared"));
    CHECK(read_limits(limits_yaml(*limits), "body").value() == *limits);
    CHECK(read_limits(limits_json(*limits), "body").value() == *limits);
  }
  CHECK(error_of("limits: [{name: a, window: day, burst: 9, in_flight: 2, mode: strict}]")
            .contains("in_flight: expected only without `mode: strict`"));
}

TEST_CASE("keys with other limits are read in order, and senseless ones are told") {
  const auto limits = read_limits(
      "limits: [{name: a, rate: 1/s, burst: 10, per: key, "
      "keys: {b: {rate: 5/s, burst: 7}, a: {rate: 0, burst: 3}}}]",
      "limits.yaml");
  REQUIRE(limits.has_value());
  const auto& keys = limits->front().keys;
  REQUIRE(keys.size() == 2);
  CHECK(keys[0].key == "a");
  CHECK(keys[0].terms.blocked());
  CHECK(keys[1].terms.burst == base::Tokens::whole(7));
  const auto with = [](const std::string& fields) {
    return error_of("limits:\n  - {name: a, rate: 1/s, burst: 1, " + fields + "}\n");
  };
  CHECK(with("keys: {a: {rate: 0}}").find("keys: expected only with `per: key`") !=
        std::string::npos);
  CHECK(with("per: key, keys: {a: {burst: 5}}") ==
        "limits.yaml:2: a: keys.a: expected a rate, or in_flight, a plan or exempt");
  CHECK(with("per: key, keys: {a: {rate: 5/s, burst: 0.5}}").find("burst: expected between") !=
        std::string::npos);
  CHECK(with("per: key, keys: {'': {rate: 0}}").find("1 to 1024 bytes") != std::string::npos);
  CHECK(with("per: key, keys: {a: {rate: 0}, a: {rate: 0}}").find("given twice") !=
        std::string::npos);
}

TEST_CASE("rates and durations outside their ranges are refused") {
  for (const char* text :
       {"", "1", "/s", "-1/s", "0.0000001/s", "1/0s", "1/y", "nan/s", "1e30/s"}) {
    CAPTURE(text);
    CHECK(!read_rate(text).has_value());
  }
  CHECK(read_rate("10/1.5s").has_value());
  CHECK(read_rate("0")->amount == base::Tokens{});
  CHECK(read_rate("0/s")->amount == base::Tokens{});
  CHECK(*read_rate("100000/d") == bucket::DeclaredRate{.amount = base::Tokens::whole(100'000),
                                                       .period = base::seconds(86'400)});
}

}  // namespace brigade::api::limits_file_test
