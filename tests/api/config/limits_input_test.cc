// Limits files as people and tools write them, and the way back from `limit get`.
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "api/config/limits_file.h"
#include "api/http/json_limits.h"
#include "api/http/json_text.h"
#include "base/prng.h"

namespace brigade::api::limits_input_test {

using bucket::LimitSpec;

std::vector<LimitSpec> limits_of(const std::string& text) {
  auto limits = read_limits(text, "f");
  const std::string error = limits ? "" : limits.error().message;
  REQUIRE(error == "");
  return std::move(limits).value();
}

std::string mistakes_of(const std::string& text) {
  const auto limits = read_limits(text, "f");
  return limits ? "" : limits.error().message;
}

TEST_CASE("every field reads the common grammar") {
  CHECK(limits_of(R"(
limits:
  - {name: p, per: Key, rate: 2k per hour, burst: 1_200, shadow: Yes, max_keys: 2M,
     queue: {max_wait: 2m15s, max_waiting: 1.5k}, priorities: {low: 25%}, mode: STRICT}
  - {name: q, rate: 30r/s, burst: 1,000,000, spread: On, lend: {enabled: FALSE}}
  - {name: r, in_flight: 1k, hold: 1 minute, adapt: {min: 1_0, latency: 0.25 sec}}
  - {name: s, rate: 90 rps, burst: 90, adapt: {min: 5 per second}, queue: {max_wait: 0}}
)") == limits_of(R"(
limits:
  - {name: p, per: key, rate: 2000/h, burst: 1200, shadow: true, max_keys: 2000000,
     queue: {max_wait: 135s, max_waiting: 1500}, priorities: {low: 0.25}, mode: strict}
  - {name: q, rate: 30/s, burst: 1000000, spread: true, lend: {enabled: false}}
  - {name: r, in_flight: 1000, hold: 60s, adapt: {min: 10, latency: 250ms}}
  - {name: s, rate: 90/s, burst: 90, adapt: {min: 5/s}}
)"));
}

TEST_CASE("documents, anchors, annotations and empty sections leave the same limits") {
  CHECK(limits_of(R"(---
$schema: limits.schema.json
x-tiers:
  gold: &gold {rate: 70/s, burst: 70, description: pays most}
  usual: &usual {per: key, rate: 7/s, burst: 7}
limits:
  - {<<: *usual, name: shop, keys: {initech: *gold, x-ray: {<<: *gold, burst: 9}}}
---
limits:
---
description: the second team
limits:
  - name: mail
    description: outgoing
    rate: 1/s
    burst: 2
    window: null
    keys:
    queue:
    priorities:
    adapt:
)") == limits_of(R"(
limits:
  - {name: shop, per: key, rate: 7/s, burst: 7,
     keys: {initech: {rate: 70/s, burst: 70}, x-ray: {rate: 70/s, burst: 9}}}
  - {name: mail, rate: 1/s, burst: 2}
)"));
  const std::string one = "limits: [{name: a, rate: 1/s, burst: 1}]\n";
  CHECK(mistakes_of(one + "---\n" + one) == "f:3: a: another limit has the same name");
  CHECK(mistakes_of(one + "---\nleft over\n").starts_with("f:3: expected fields such as"));
  CHECK(mistakes_of("limits:\n- name: a\n  per:\n  rate: 1/s\n  burst: 1\n") ==
        "f:3: a: per: expected key, got nothing");
}

TEST_CASE("all mistakes are told at once, each once") {
  CHECK(mistakes_of(R"(limits:
  - {name: a, rate: 3,000/s, burst: 1}
  - name: b
    rate: 1/s
    burst: [1]
    shadow: "may\nbe"
  - {name: c, rate: 1/s, burst: 1, max_keys: 5}
  - {name: d, burst: 1}
)") == "f:2: a: rate: '3,000' is ambiguous: write 3000 if the comma separates thousands, or 3.000 "
       "if it is a decimal comma\n"
       "f:5: b: burst: expected a number of tokens, got a list\n"
       "f:6: b: shadow: expected true or false, got 'may\\nbe'\n"
       "f:7: c: max_keys: expected only with `per: key`: this limit has one bucket for all\n"
       "f:8: d: a limit needs a name, and a rate or a window with a burst: expected rate");
  std::string many = "limits:\n";
  for (int i = 0; i < 500; ++i) {
    many += "- wrong\n";
  }
  CHECK(mistakes_of(many).ends_with("f: stopped after 100 mistakes"));
}

TEST_CASE("a mistake that aliases repeat ends the reading") {
  std::string text = "x-a: &a {nmae: a}\nlimits: [*a";
  for (int i = 0; i < 5000; ++i) {
    text += ",*a";
  }
  CHECK(mistakes_of(text + "]").ends_with("f: stopped after 1000 mistakes"));
  CHECK(mistakes_of("%TAG ! " + std::string(2000, 'x') + "\n---\nlimits: !a []") ==
        "f:3: expected a tag of at most 1024 bytes");
}

TEST_CASE("a key's quota is its burst alone, and rate 0 beside it is refused") {
  const auto with = [](const std::string& terms) {
    return "limits: [{name: plan, per: key, keys: {hooli: {" + terms +
           "}}, window: week, burst: 20}]";
  };
  const bucket::KeyTerms terms = limits_of(with("burst: 900")).at(0).keys.at(0).terms;
  CHECK(terms.burst == base::Tokens::whole(900));
  CHECK_FALSE(terms.blocked());
  CHECK(limits_of(with("rate: 0")).at(0).keys.at(0).terms.blocked());
  CHECK(mistakes_of(with("rate: 0/m, burst: 900"))
            .starts_with("f:1: plan: keys.hooli: rate 0 with a burst is ambiguous"));
}

TEST_CASE("more limits than a cluster holds are refused at the first one too many") {
  std::string text = "limits:\n";
  for (int i = 0; i < 10'005; ++i) {
    text += "- x\n";
  }
  CHECK(mistakes_of(text) == "f:10002: expected at most 10000 limits");
}

// Writes limits files with odd values in every field. Some of them are senseless.
class RandomLimits {
 public:
  explicit RandomLimits(std::uint64_t seed) : prng_(seed) {}

  std::string next() {
    std::string text = "{\"limits\": [{\"name\": " +
                       quoted(pick({"a", "007", "no", "1e3", "a/b:c", "null", "-", "1/s"}));
    const bool quota = one_in(4);
    const bool slots = !quota && one_in(4);
    const bool per_key = one_in(2);
    if (quota) {
      text += field("window", pick({"day", "week", "month", "year"})) + field("burst", amount());
    } else if (!slots || one_in(2)) {
      text += field("rate", rate()) + field("burst", amount());
    }
    if (slots) {
      text += field("in_flight", "50") + maybe(field("hold", duration()));
    }
    if (one_in(6)) {
      text += R"(, "adapt": {"min": )" + quoted(slots ? "2" : "1/7d") +
              maybe(field("latency", duration())) + maybe(field("watch", pick({"db", "on"}))) + "}";
    }
    text +=
        per_key ? field("per", "key") + maybe(field("max_keys", "77")) + keys(quota, slots) : "";
    text += maybe(field("mode", "strict")) + maybe(field("overdraft", "charge"));
    text += maybe(field("shadow", "true"));
    text += maybe(field("spread", pick({"true", "false"})));
    text += maybe(field("fairness", pick({"maxmin", "proportional"})));
    text += maybe(R"(, "queue": {"max_waiting": 3)" + field("max_wait", duration()) + "}");
    text += maybe(R"(, "priorities": {"z": 0.125, )" + quoted(odd_text(4)) + ": 0}");
    text += maybe(R"(, "lend": {"enabled": false)" + field("reserve", amount()) + "}");
    text += maybe(R"(, "bucket": {"min": 0.000001, "growth": 1.001, "max": 9.5})");
    return text + "}]}";
  }

 private:
  bool one_in(std::uint64_t count) { return prng_.below(count) == 0; }
  std::string maybe(const std::string& text) { return one_in(6) ? text : ""; }
  std::string pick(const std::vector<std::string>& texts) {
    return texts[prng_.below(texts.size())];
  }
  static std::string quoted(const std::string& text) {
    std::string json;
    append_json_string(json, text);
    return json;
  }
  static std::string field(const std::string& name, const std::string& value) {
    return ", " + quoted(name) + ": " + quoted(value);
  }

  std::string amount() {
    const std::string whole = std::to_string(1 + prng_.below(std::uint64_t{1} << prng_.below(41)));
    return one_in(2) ? whole : whole + "." + std::to_string(prng_.below(1'000'000));
  }
  std::string duration() {
    return std::to_string(1 + prng_.below(500)) + pick({"ms", "s", ".25ms", "s1ns", "ms7us"});
  }
  std::string rate() {
    return one_in(20) ? "0"
                      : amount() + "/" + (one_in(2) ? duration() : pick({"s", "h", "2w", "1h30m"}));
  }
  std::string odd_text(std::uint64_t most) {
    const std::vector<std::string> parts{"a",
                                         "7",
                                         " ",
                                         "<<",
                                         "~",
                                         "null",
                                         "yes",
                                         ": ",
                                         " #",
                                         "\"",
                                         "'",
                                         "\\",
                                         "\\_",
                                         "\\ud83d\\ude80",
                                         "\n",
                                         "\r",
                                         "\t",
                                         "\x1b",
                                         std::string(1, '\0'),
                                         "\4",
                                         "\x7f",
                                         "\xC2\x85",
                                         "\xC2\x9B",
                                         "\u00a0",
                                         "\u2028",
                                         "\uFEFF",
                                         "\u00f7",
                                         "\U0001F680",
                                         "- ",
                                         "? ",
                                         "*",
                                         "&",
                                         "{",
                                         ",",
                                         "/",
                                         "---",
                                         "x-",
                                         "description",
                                         "1,000"};
    std::string text;
    for (std::uint64_t count = 1 + prng_.below(most); count > 0; --count) {
      text += pick(parts);
    }
    return text;
  }
  std::string keys(bool quota, bool slots) {
    std::string text =
        R"(, "keys": {)" + quoted(std::string(990 + prng_.below(35), 'k')) + R"(: {"rate": 0})";
    for (std::uint64_t count = prng_.below(4); count > 0; --count) {
      const std::string rate_field = quota && one_in(2) ? "" : field("rate", rate());
      const std::string terms =
          slots && one_in(2) ? field("in_flight", "3") : rate_field + field("burst", amount());
      text += ", " + quoted(odd_text(one_in(10) ? 300 : 3)) + ": {" + terms.substr(2) + "}";
    }
    return text + "}";
  }

  base::Prng prng_;
};

TEST_CASE("whatever `limit get` writes reads back as the same limits") {
  RandomLimits random(36);
  int valid = 0;
  for (int i = 0; i < 2000; ++i) {
    const auto limits = read_limits(random.next(), "f");
    if (!limits) {
      continue;
    }
    ++valid;
    for (const std::string& text : {limits_yaml(*limits), limits_json(*limits)}) {
      CAPTURE(text);
      REQUIRE(limits_of(text) == *limits);
    }
  }
  CHECK(valid > 500);
}

TEST_CASE("a stored key that is not UTF-8 survives `limit get`") {
  auto stored = limits_of("limits: [{name: a, per: key, rate: 1/s, keys: {g: {rate: 0}}}]");
  stored.at(0).keys.at(0).key = "G\xF6tz";
  CHECK(limits_of(limits_yaml(stored)) == stored);
}

}  // namespace brigade::api::limits_input_test
