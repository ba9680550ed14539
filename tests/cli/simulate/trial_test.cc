#include "cli/simulate/trial.h"

#include <sstream>

#include <doctest/doctest.h>

#include "api/config/limits_file.h"
#include "cli/simulate/caveats.h"

namespace brigade::simulate::trial_test {

Traffic traffic_of(const std::string& log) {
  recording::ReadOptions options;
  options.priorities = {"batch"};
  std::istringstream in(log);
  auto trace = recording::read_trace(in, "log", options);
  REQUIRE_MESSAGE(trace.has_value(), (trace ? "" : trace.error().message));
  return {std::move(*trace), options.priorities, {}};
}

std::vector<bucket::LimitSpec> limits_of(const std::string& list) {
  const auto limits = api::read_limits("limits: [" + list + "]", "limits");
  REQUIRE_MESSAGE(limits.has_value(), (limits ? "" : limits.error().message));
  return *limits;
}

// One word for each request: "ok", or the reason of its refusal.
std::string answers(const std::string& fields, const std::string& log) {
  const Traffic traffic = traffic_of(log);
  const bucket::LimitSpec spec = limits_of("{name: a, " + fields + "}").front();
  TrialLimit limit(traffic, spec);
  std::string words;
  for (const Request& request : traffic.requests()) {
    const Reason reason = limit.decide(request);
    words += words.empty() ? "" : " ";
    words += reason == Reason::kNone ? "ok" : node::to_text(reason);
  }
  return words;
}

TEST_CASE("trial: a token is there at the very moment that it is due") {
  CHECK(answers("rate: 10/m, burst: 1", "0\n6\n11.999\n12\n18\n") == "ok ok empty ok ok");
  CHECK(answers("rate: 1/365d, burst: 1", "0\n31535990\n31536000\n") == "ok empty ok");
}

TEST_CASE("trial: a cost of zero is refused only by a blocked limit") {
  CHECK(answers("rate: 1/s, burst: 2", "0,a,3\n0,a,2\n0,a,0\n") == "too_costly ok ok");
  CHECK(answers("rate: 0, burst: 1", "0,a,0\n") == "blocked");
}

TEST_CASE("trial: a key's entry wins over a pattern, and each key has its own bucket") {
  const std::string fields =
      "per: key, rate: 1/h, burst: 1, plans: {gold: {rate: 1/h, burst: 2}}, "
      "keys: {acme: gold, 10.0.0.1: {rate: 0}}, "
      "match: [{range: 10.0.0.0/8, exempt: true}, {prefix: vip-, plan: gold}]";
  CHECK(answers(fields, "0,bob\n0,bob\n") == "ok empty");
  CHECK(answers(fields, "0,acme\n0,vip-1\n0,acme\n0,vip-1\n0,acme\n") == "ok ok ok ok empty");
  CHECK(answers(fields, "0,10.0.0.1\n0,10.0.0.2,50\n0,10.0.0.2\n") == "blocked ok ok");
}

TEST_CASE("trial: a quota returns when a window begins in its time zone") {
  const std::string log =
      "2026-07-01T21:59:00Z\n2026-07-01T21:59:59Z\n2026-07-01T22:00:00Z\n2026-07-02T00:00:00Z\n";
  CHECK(answers("window: day, burst: 1", log) == "ok empty empty ok");
  CHECK(answers("window: day, burst: 1, time_zone: Europe/Berlin", log) == "ok empty ok empty");
  CHECK(answers("window: month, burst: 1, starts_on: 2", log) == "ok empty empty ok");
}

TEST_CASE("trial: a charge goes into debt, by at most one burst") {
  const std::string fields = "burst: 10, overdraft: charge, ";
  CHECK(answers(fields + "rate: 1/s", "0,a,99\n10,a,1\n11,a,5\n12,a,0\n") == "ok empty ok empty");
  CHECK(answers(fields + "window: day", "2026-07-01,a,20\n2026-07-02,a,1\n") == "ok empty");
  CHECK(answers(fields + "window: day", "2026-07-01,a,20\n2026-07-03,a,1\n") == "ok ok");
}

TEST_CASE("trial: a class leaves its part of the bucket") {
  const std::string fields = "rate: 1/h, burst: 2, priorities: {batch: 0.5}";
  CHECK(answers(fields, "t_s,priority\n0,batch\n0,batch\n0,other\n") == "ok empty ok");
  CHECK(answers(fields, R"({"ts":0,"priority":"batch"}
{"ts":0,"priority":"batch"}
{"ts":0})") == "ok empty ok");
}

TEST_CASE("trial: a ban outlasts the refill, and ends") {
  CHECK(answers("per: key, rate: 1/s, burst: 1, ban: {after: 2, within: 5s, for: 1m}",
                "0,a\n0,a\n10,a\n10,a\n10,a\n20,b\n69,a\n70,a\n") ==
        "ok empty ok empty banned ok banned ok");
}

TEST_CASE("trial: a repeated ban grows up to its maximum, and is short again after a pause") {
  CHECK(
      answers(
          "per: key, rate: 1/s, burst: 1, ban: {after: 1, within: 5s, for: 10s, grow: 2, max: 30s}",
          "0,a\n0,a\n10,a\n10,a\n29,a\n30,a\n30,a\n59,a\n60,a\n90,a\n90,a\n100,a\n") ==
      "ok banned ok banned banned ok banned banned ok ok banned ok");
}

TEST_CASE("trial: limits that are asked together charge nothing for a refused request") {
  const Traffic traffic = traffic_of("0,a\n0,a\n0,a\n0,b\n");
  const auto limits = limits_of(
      "{name: site, rate: 1/h, burst: 2}, {name: each, per: key, rate: 1/h, burst: 1}, "
      "{name: trial, rate: 1/h, burst: 1, shadow: true}");
  CHECK(try_limit(traffic, limits[0], 5).all.count == 2);
  const std::vector<Refusals> together = try_together(traffic, limits, 5);
  REQUIRE(together.size() == 4);
  CHECK(together[0].all.count == 0);
  CHECK(together[1].all.count == 2);
  CHECK(together[2].all.count == 3);
  CHECK(together[3].all.count == 2);
}

TEST_CASE("trial: a peak is the most in any period, and not in a period of the clock") {
  const std::vector<Peak> peaks =
      peaks_of(traffic_of("0,a\n59.5,b\n59.6,c\n60,b\n60.5,a\n200,c,2.5\n"));
  REQUIRE(peaks.size() == 2);
  CHECK(peaks[0].of_all.cost == Tokens::whole(3));
  CHECK(peaks[0].of_all.ends == base::seconds(60));
  CHECK(peaks[1].of_all.cost == Tokens::whole(4));
  CHECK(peaks[1].of_one_key.cost == Tokens::micro(2'500'000));
  CHECK(peaks[1].key == 2);
}

TEST_CASE("a note tells when a log's times are too coarse for the limit") {
  const auto note = [](const std::string& fields, const std::string& log, bool is_searched) {
    const bucket::LimitSpec spec = limits_of("{name: a, " + fields + "}").front();
    return resolution_caveat(spec, traffic_of(log), is_searched).value_or("");
  };
  const std::string four = "0\n0\n0\n0\n";
  CHECK(note("rate: 4/s, burst: 1", four, false).ends_with("refuses 0, not 3"));
  CHECK(note("rate: 2/s, burst: 1", four, false).ends_with("refuses 2, not 3"));
  CHECK(note("rate: 1/m, burst: 1", four, false).empty());
  CHECK(note("rate: 4/s, burst: 1", four + "0.5\n", false).empty());
  CHECK(note("rate: 4/s, burst: 4", four, false).empty());
  CHECK(note("rate: 4/s, burst: 4", four, true).ends_with("a smaller burst may do"));
  CHECK(note("rate: 4/m, burst: 4", four, true).empty());
  CHECK(note("rate: 2/m, burst: 1", "time\n2027-03-03 08:15\n2027-03-03 08:15\n", false)
            .starts_with("the log's times are whole minutes"));
}

}  // namespace brigade::simulate::trial_test
