#include "api/metrics/decision_metrics.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::api::decision_metrics_test {

using base::Duration;
using node::Source;
using node::Verdict;

bool has_line(const std::string& text, const std::string& line) {
  return ("\n" + text).find("\n" + line + "\n") != std::string::npos;
}

std::size_t count_of(const std::string& text, const std::string& part) {
  std::size_t count = 0;
  for (std::size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) {
    ++count;
  }
  return count;
}

DecisionMetrics busy() {
  DecisionMetrics metrics;
  for (int i = 0; i < 3; ++i) {
    metrics.decided(Protocol::kHttp, "api", {.verdict = Verdict::kAdmitted}, Duration(1500));
  }
  metrics.decided(Protocol::kRedis, "api",
                  {.verdict = Verdict::kRefused, .source = Source::kStrict}, base::milliseconds(2));
  return metrics;
}

std::vector<SampledFamily> tokens_of(std::size_t limits) {
  SampledFamily family{.name = "brigade_tokens", .help = "Tokens by kind."};
  for (std::size_t i = 0; i < limits; ++i) {
    family.samples.push_back(
        {.labels = {{"limit", "l" + std::to_string(i)}, {"kind", "level"}}, .value = 0.5});
  }
  return {family};
}

TEST_CASE("a pause of a node with clients counts as requests without a decision, for 5 s") {
  bool are_own = true;
  SUBCASE("its own clients") {}
  SUBCASE("those of other nodes") {
    are_own = false;
  }
  RecentFailures failures;
  std::uint64_t as_leader = 0;
  const auto after_second = [&](unsigned requests, double queue_ms) {
    as_leader += are_own ? 0 : requests;
    for (unsigned i = 0; are_own && i < requests; ++i) {
      failures.count("api", {.verdict = Verdict::kAdmitted});
    }
    node::LoadReport load;
    load.queue_ms = queue_ms;
    failures.report(load, as_leader);
    return load.undecided;
  };
  CHECK_FALSE(after_second(1, 500));
  for (int second = 0; second < 5; ++second) {
    CHECK_FALSE(after_second(30, 60));
  }
  CHECK(after_second(30, 500));
  for (int second = 1; second < 6; ++second) {
    CHECK(after_second(30, 0) == (second < 5));
  }
  CHECK(after_second(30, 200));
}

TEST_CASE("decisions are counted by limit, result and source") {
  const std::string text = busy().text({});
  CHECK(
      has_line(text, R"(brigade_decisions_total{limit="api",result="admitted",source="local"} 3)"));
  CHECK(
      has_line(text, R"(brigade_decisions_total{limit="api",result="refused",source="strict"} 1)"));
}

TEST_CASE("a declared limit is told before its first decision") {
  bucket::LimitSpec shared;
  shared.name = "shared";
  shared.burst = base::Tokens::whole(1000);
  shared.rate = base::Rate::per_second(1000);
  bucket::LimitSpec keyed = shared;
  keyed.name = "keyed";
  keyed.per_key = true;
  bucket::LimitSpec strict = shared;
  strict.name = "strict";
  strict.mode = bucket::Mode::kStrict;
  strict.shadow = true;
  DecisionMetrics metrics;
  for (const bucket::LimitSpec& spec : {shared, keyed, strict}) {
    metrics.declared(spec);
  }
  const std::string text = metrics.text({});
  for (const char* labels : {R"(limit="shared",result="admitted",source="local")",
                             R"(limit="shared",result="admitted",source="borrowed")",
                             R"(limit="shared",result="refused",source="local")",
                             R"(limit="keyed",result="admitted",source="home")",
                             R"(limit="keyed",result="refused",source="home")",
                             R"(limit="keyed",result="too_many_keys",source="home")",
                             R"(limit="keyed",result="overloaded",source="local")",
                             R"(limit="strict",result="uncertain",source="strict")",
                             R"(limit="shared",result="no_rights",source="local")",
                             R"(limit="",result="unknown_limit",source="local")",
                             R"(limit="strict",result="admitted",source="strict")",
                             R"(limit="strict",result="would_refuse",source="shadow")"}) {
    CHECK(has_line(text, std::string("brigade_decisions_total{") + labels + "} 0"));
  }
  CHECK(count_of(text, "brigade_decisions_total{") == 24);
}

TEST_CASE("tokens are counted by what became of them, refusals in shadow apart") {
  DecisionMetrics metrics;
  const auto decide = [&](Verdict verdict, Source source, std::int64_t cost) {
    metrics.decided(Protocol::kHttp, "api", {.verdict = verdict, .source = source}, Duration(1),
                    base::Tokens::whole(cost));
  };
  decide(Verdict::kAdmitted, Source::kLocal, 5);
  decide(Verdict::kAdmitted, Source::kBorrowed, 2);
  decide(Verdict::kAdmitted, Source::kShadow, 30);
  decide(Verdict::kRefused, Source::kHome, 100);
  decide(Verdict::kNoRights, Source::kHome, 1000);
  const std::string text = metrics.text({});
  CHECK(has_line(text, R"(brigade_tokens_total{limit="api",result="admitted"} 7)"));
  CHECK(has_line(text, R"(brigade_tokens_total{limit="api",result="would_refuse"} 30)"));
  CHECK(has_line(text, R"(brigade_tokens_total{limit="api",result="refused"} 100)"));
  CHECK(has_line(
      text, R"(brigade_decisions_total{limit="api",result="would_refuse",source="shadow"} 1)"));
}

TEST_CASE("every verdict is counted") {
  DecisionMetrics metrics(10);
  for (int one = 0; one <= static_cast<int>(Verdict::kIdUnwanted); ++one) {
    metrics.decided(Protocol::kHttp, "api", {.verdict = static_cast<Verdict>(one)}, Duration(1));
  }
  const std::string text = metrics.text({});
  for (const char* result : {"uncertain", "draining"}) {
    CHECK(has_line(text, std::string(R"(brigade_decisions_total{limit="api",result=")") + result +
                             R"(",source="local"} 1)"));
  }
}

TEST_CASE("latency is a cumulative histogram per door") {
  const std::string text = busy().text({});
  CHECK(has_line(text, R"(brigade_decision_seconds_bucket{door="http",le="8.192e-06"} 3)"));
  CHECK(has_line(text, R"(brigade_decision_seconds_bucket{door="redis",le="0.001048576"} 0)"));
  CHECK(has_line(text, R"(brigade_decision_seconds_bucket{door="redis",le="0.004194304"} 1)"));
  CHECK(has_line(text, R"(brigade_decision_seconds_bucket{door="http",le="+Inf"} 3)"));
  CHECK(has_line(text, R"(brigade_decision_seconds_count{door="redis"} 1)"));
  CHECK(has_line(text, R"(brigade_decision_seconds_sum{door="redis"} 0.002)"));
}

TEST_CASE("limits beyond the cap are counted together and none is lost") {
  DecisionMetrics metrics(10);
  for (int i = 0; i < 50; ++i) {
    metrics.decided(Protocol::kHttp, "limit-" + std::to_string(i), {.verdict = Verdict::kAdmitted},
                    Duration(1));
  }
  const std::string text = metrics.text({});
  CHECK(count_of(text, R"(result="admitted",source=)") == 11);
  CHECK(has_line(text,
                 R"(brigade_decisions_total{limit="other",result="admitted",source="local"} 40)"));
}

TEST_CASE("names that clients make up do not become labels") {
  DecisionMetrics metrics;
  for (int i = 0; i < 50; ++i) {
    metrics.decided(Protocol::kHttp, "guess-" + std::to_string(i),
                    {.verdict = Verdict::kUnknownLimit}, Duration(1));
  }
  const std::string text = metrics.text({});
  CHECK(count_of(text, "brigade_decisions_total{") == 1);
  CHECK(has_line(text,
                 R"(brigade_decisions_total{limit="",result="unknown_limit",source="local"} 50)"));
}

TEST_CASE("sampled families are written whole, but never more than the cap") {
  const std::string text = DecisionMetrics().text(tokens_of(DecisionMetrics::kSamplesMax + 5));
  CHECK(has_line(text, "# TYPE brigade_tokens gauge"));
  CHECK(has_line(text, R"(brigade_tokens{limit="l0",kind="level"} 0.5)"));
  CHECK(count_of(text, "brigade_tokens{") == DecisionMetrics::kSamplesMax);
  CHECK(has_line(text, "brigade_metrics_dropped_samples 5"));
}

TEST_CASE("odd label values are escaped") {
  MetricsText text;
  text.family("f", "gauge", "Help.");
  text.sample({{"l", "a\"b\\c\nd\xFF"}}, 1);
  CHECK(text.text() == "# HELP f Help.\n# TYPE f gauge\nf{l=\"a\\\"b\\\\c\\nd?\"} 1\n");
}

TEST_CASE("promtool finds nothing wrong with the exposition") {
  if (std::system("command -v promtool >/dev/null 2>&1") != 0) {
    MESSAGE("SKIPPED: the format of metrics: promtool is not installed");
    return;
  }
  FILE* tool = popen("promtool check metrics", "w");
  REQUIRE(tool != nullptr);
  const std::string text = busy().text(tokens_of(2));
  CHECK(std::fwrite(text.data(), 1, text.size(), tool) == text.size());
  CHECK(pclose(tool) == 0);
}

TEST_CASE("quantiles are never too small and at most a sixteenth too large") {
  base::Prng rng(3);
  Histogram histogram;
  std::vector<std::int64_t> values;
  for (int i = 0; i < 5000; ++i) {
    const auto value = static_cast<std::int64_t>(rng.below(1ULL << (4 + rng.below(36))));
    values.push_back(value);
    histogram.record(Duration(value));
  }
  std::sort(values.begin(), values.end());
  for (const unsigned permille : {1U, 500U, 900U, 990U, 999U, 1000U}) {
    const auto rank = std::max<std::size_t>(1, (values.size() * permille + 999) / 1000);
    const std::int64_t exact = values[rank - 1];
    const std::int64_t shown = histogram.quantile(permille).count();
    CHECK(shown >= exact);
    CHECK(shown <= exact + exact / 16 + 1);
  }
  for (unsigned exponent = 0; exponent <= Histogram::kExponents; ++exponent) {
    const auto bound = static_cast<std::int64_t>(1ULL << exponent);
    const auto exact = std::upper_bound(values.begin(), values.end(), bound) - values.begin();
    CHECK(histogram.up_to(exponent) == static_cast<std::uint64_t>(exact));
  }
}

TEST_CASE("an empty histogram has no quantile, a value out of range counts at its end") {
  Histogram histogram;
  CHECK(histogram.quantile(990) == Duration::zero());
  histogram.record(Duration::max());
  histogram.record(Duration(-5));
  CHECK(histogram.count() == 2);
  CHECK(histogram.up_to(0) == 1);
  CHECK(histogram.quantile(1000) == Duration(std::int64_t{1} << Histogram::kExponents));
}

TEST_CASE("the recent p99 starts anew each time it is taken") {
  DecisionMetrics metrics = busy();
  const DecisionMetrics::RequestTime time = metrics.take_p99();
  CHECK(time.all >= base::milliseconds(2));
  CHECK(std::max(time.redis, time.http) >= base::milliseconds(2));
  CHECK(metrics.take_p99().all == Duration::zero());
}

TEST_CASE("a limit that is gone frees its place for another one") {
  DecisionMetrics metrics(2);
  for (const char* limit : {"old", "kept"}) {
    metrics.decided(Protocol::kHttp, limit, {.verdict = Verdict::kAdmitted}, Duration(1500));
  }
  metrics.decided(Protocol::kHttp, "late", {.verdict = Verdict::kAdmitted}, Duration(1500));
  metrics.forget([](std::string_view limit) { return limit != "kept"; });
  metrics.decided(Protocol::kHttp, "new", {.verdict = Verdict::kAdmitted}, Duration(1500));
  metrics.decided(Protocol::kHttp, "kept", {.verdict = Verdict::kAdmitted}, Duration(1500));
  const std::string text = metrics.text({});
  CHECK(count_of(text, R"(limit="old")") == 0);
  const auto counted = [&](const std::string& limit, int times) {
    return has_line(text, R"(brigade_decisions_total{limit=")" + limit +
                              R"(",result="admitted",source="local"} )" + std::to_string(times));
  };
  CHECK(counted("new", 1));
  CHECK(counted("kept", 2));
  CHECK(counted("other", 1));
}

}  // namespace brigade::api::decision_metrics_test
