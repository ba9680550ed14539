// Requests of limits whose rate adapts (protocol 10.1), on a node that is a cluster of its own.
#include <chrono>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::prices_test {

// Its floor is a hundredth of its rate, so it starts at a factor of 0.05.
bucket::LimitSpec adapting(const char* name, std::int64_t rate, std::int64_t burst,
                           bucket::Spread spread = bucket::Spread::kNo) {
  bucket::LimitSpec spec = owned_limit(name, burst);
  spec.rate = Rate::per_second(rate);
  spec.spread = spread;
  spec.adapt.min_rate = {.amount = Tokens::whole(rate), .period = base::seconds(100)};
  return spec;
}

std::vector<bucket::LimitSpec> all_kinds() {
  return {adapting("spread", 200, 2000, bucket::Spread::kYes), adapting("memory", 200, 2000),
          adapting("slow", 10, 2000)};
}

// No real notice is newer.
void tell_rate(Alone& alone, const char* limit, double rate) {
  static std::uint64_t round = 0;
  const AdaptNotice notice{
      .limit = limit, .present = rate, .memory = {.term = 1000, .round = ++round}};
  alone.node().received(kSelf, AdaptNotices{.all = {notice}}, alone.now());
}

adapt::Status status_of(Alone& alone) {
  return alone.node().replicas().begin()->second->adapting(alone.now()).at(0).lowest;
}

TEST_CASE("a request pays its cost divided by the factor, and sees costs only") {
  Alone alone;
  alone.declare(all_kinds());
  alone.run(11'000);
  for (const bucket::LimitSpec& spec : all_kinds()) {
    CAPTURE(spec.name);
    const char* const name = spec.name.c_str();
    CHECK(alone.remaining(name).floor() == 100);
    const Decision first = alone.acquire(of(name, 40));
    CHECK(first.admitted());
    CHECK(first.wants_report);
    CHECK(first.remaining.floor() == 60);
    CHECK(first.burst == Tokens::whole(100));
    REQUIRE(alone.acquire(of(name, 40)).admitted());

    const Decision refused = alone.acquire(of(name, 40));
    CHECK(refused.verdict == Verdict::kRefused);
    CHECK_FALSE(refused.wants_report);
    const double expected = 20 / (0.05 * spec.rate.as_double());
    CHECK(adapt::to_seconds(refused.retry_after) == doctest::Approx(expected).epsilon(0.02));
    alone.pass(refused.retry_after);
    CHECK(alone.acquire(of(name, 40)).admitted());

    const Decision never = alone.acquire(of(name, 2001));
    CHECK(never.verdict == Verdict::kNever);
    CHECK(never.burst == spec.burst);
  }
  for (const BucketReport& report : alone.node().buckets(alone.now())) {
    CHECK(report.totals.admitted == Tokens::whole(120));
    CHECK(report.totals.refused == Tokens::whole(40));
  }
}

TEST_CASE("a refund is at the price that was paid") {
  Alone alone;
  alone.declare(all_kinds());
  alone.run(11'000);
  for (const bucket::LimitSpec& spec : all_kinds()) {
    CAPTURE(spec.name);
    const char* const name = spec.name.c_str();
    const Decision part = alone.acquire(reserving(of(name, 40)));
    const Decision more = alone.acquire(reserving(of(name, 10)));
    tell_rate(alone, name, spec.rate.as_double());
    CHECK(alone.settle(part.reservation, 10).refunded == Tokens::whole(30));
    const SettleReply over = alone.settle(more.reservation, 13);
    CHECK(over.refunded == Tokens{});
    CHECK(over.overdraft == Tokens{});
    CHECK(alone.remaining(name).as_double() == doctest::Approx(2000 - 20 * 20).epsilon(0.005));
  }
}

TEST_CASE("no notice takes the rate above its ceiling or below its floor") {
  Alone alone;
  alone.declare({adapting("api", 200, 2000)});
  tell_rate(alone, "api", 1e9);
  CHECK(alone.node().price(of("api", 3)) == Tokens::whole(3));
  tell_rate(alone, "api", 0);
  CHECK(alone.node().price(of("api", 3)).as_double() == doctest::Approx(300));
}

TEST_CASE("false outcomes reach the floor or the ceiling, and no further") {
  Alone alone;
  alone.declare({adapting("api", 200, 2000)});
  const auto flood = [&](bucket::Outcome outcome) {
    const std::vector<Completion> ended(1000,
                                        {.outcome = outcome, .latency = base::milliseconds(5)});
    for (int i = 0; i < 200; ++i) {
      REQUIRE(alone.node().report("api", ended, alone.now()));
      alone.pass(base::milliseconds(100));
    }
    return status_of(alone).limit;
  };
  CHECK(flood(bucket::Outcome::kOk) == doctest::Approx(200));
  CHECK(flood(bucket::Outcome::kLeft) == doctest::Approx(200));
  CHECK(flood(bucket::Outcome::kOverload) == doctest::Approx(2));
}

// Just after a report, so that the next one is far.
void report_errors(Alone& alone, const char* limit, std::size_t errors) {
  alone.pass(base::grid_before(alone.now().slow, base::milliseconds(100)) +
             base::milliseconds(110) - alone.now().slow);
  std::vector<Completion> ended(errors, {.outcome = bucket::Outcome::kOverload});
  ended.resize(10, {.outcome = bucket::Outcome::kOk, .latency = base::milliseconds(5)});
  REQUIRE(alone.node().report(limit, ended, alone.now()));
}

TEST_CASE("a node that sees overload admits less at once, until its next report") {
  Alone alone;
  alone.declare({adapting("api", 200, 2000)});
  tell_rate(alone, "api", 100);
  const auto price = [&] { return alone.node().price(of("api", 1)).as_double(); };
  report_errors(alone, "api", 5);
  CHECK(price() == doctest::Approx(8));
  tell_rate(alone, "api", 200);  // the leader knows nothing of it yet
  CHECK(price() == doctest::Approx(8));
  alone.run(100);
  CHECK(price() == doctest::Approx(1));

  tell_rate(alone, "api", 4);
  report_errors(alone, "api", 10);
  CHECK(price() == doctest::Approx(100));  // the floor
}

TEST_CASE("the leader hears of a hard brake before the next report") {
  Alone alone;
  alone.declare({adapting("api", 200, 2000)});
  report_errors(alone, "api", 5);
  alone.run(5);
  CHECK(status_of(alone).limit == doctest::Approx(2.5));
  CHECK(status_of(alone).reason == adapt::Reason::kOverload);
  CHECK_FALSE(status_of(alone).since_outcome);  // the report will count them, and only once
  alone.run(400);
  CHECK(status_of(alone).since_outcome);
  CHECK(status_of(alone).limit > 2.5);
}

TEST_CASE("a node does not brake under a pin") {
  Alone alone;
  alone.declare({adapting("api", 200, 2000)});
  const AdaptNotice pinned{
      .limit = "api", .present = 100, .reason = adapt::Reason::kOverride, .memory = {.term = 1000}};
  alone.node().received(kSelf, AdaptNotices{.all = {pinned}}, alone.now());
  report_errors(alone, "api", 10);
  CHECK(alone.node().price(of("api", 1)).as_double() == doctest::Approx(2));
}

TEST_CASE("only a limit whose rate adapts takes reports, and a settlement is one") {
  Alone alone;
  alone.declare({adapting("api", 200, 2000), limit("fixed", 100)});
  CHECK_FALSE(alone.node().report("fixed", {}, alone.now()));
  CHECK_FALSE(alone.node().report("nosuch", {}, alone.now()));
  CHECK_FALSE(alone.acquire(of("fixed", 1)).wants_report);
  CHECK_FALSE(status_of(alone).since_outcome);
  alone.settle(alone.acquire(reserving(of("api", 1))).reservation, 1);
  alone.run(300);
  CHECK(status_of(alone).since_outcome);
}

TEST_CASE("a limit whose burst cannot hold the price is paced") {
  Alone alone;
  bucket::LimitSpec spec = adapting("api", 200, 1);
  spec.queue.max_wait = base::seconds(1);
  alone.declare({spec});
  int admitted = 0;
  Decision last;
  for (const TimePoint end = alone.now().slow + base::seconds(5); alone.now().slow < end;) {
    last = alone.acquire(of("api", 1));
    admitted += last.admitted() ? 1 : 0;
    alone.run(7);
  }
  CHECK(admitted == doctest::Approx(51).epsilon(0.05));

  while (last.admitted()) {
    last = alone.acquire(of("api", 1));
  }
  alone.pass(last.retry_after);
  CHECK(alone.acquire(of("api", 1)).admitted());

  AcquireRequest patient = of("api", 1);
  patient.wait = base::seconds(1);
  const TimePoint before = alone.now().slow;
  for (int i = 0; i < 10; ++i) {
    CHECK(alone.acquire(patient).admitted());
  }
  CHECK(adapt::to_seconds(alone.now().slow - before) == doctest::Approx(1).epsilon(0.1));
}

TEST_CASE("in a request for several limits, only the adaptive one is priced") {
  Alone alone;
  alone.declare({adapting("api", 200, 2000), limit("fixed", 500)});
  alone.run(11'000);
  const Decision both = alone.acquire_all({reserving(of("api", 50)), of("fixed", 50)});
  REQUIRE(both.admitted());
  CHECK(both.remaining.floor() == 50);
  CHECK(both.each[0].wants_report);
  CHECK(both.each[1].remaining.floor() == 450);
  CHECK(alone.settle(both.each[0].reservation, 45).refunded == Tokens::whole(5));

  REQUIRE(alone.acquire(of("api", 30)).admitted());
  const Decision refused = alone.acquire_all({of("fixed", 1), of("api", 50)});
  CHECK(refused.refused_by == 1);
  CHECK(refused.remaining.floor() == 25);
}

TEST_CASE("without `adapt` the limit has its declared rate again, and its totals go on") {
  Alone alone;
  bucket::LimitSpec spec = adapting("api", 200, 2000, bucket::Spread::kYes);
  alone.declare({spec});
  REQUIRE(alone.acquire(of("api", 7)).admitted());
  spec.adapt = {};
  alone.declare({spec});
  CHECK(alone.node().price(of("api", 1)) == Tokens::whole(1));
  CHECK_FALSE(alone.acquire(of("api", 1)).wants_report);
  CHECK(alone.node().buckets(alone.now()).at(0).totals.admitted == Tokens::whole(8));
}

// ---- watch ----

struct Watched {
  Alone alone;

  Watched() {
    bucket::LimitSpec spec = adapting("api", 1000, 1000);
    spec.adapt.watch = "db";
    alone.declare({spec});
  }
  // Returns the rate after so long with 500 requests a second.
  double run(int seconds, const WatchSample& sample, std::span<const Completion> ended = {}) {
    for (int i = 0; i < 500 * seconds; ++i) {
      (void)alone.acquire(of("api", 1));
      if (i % 125 == 0) {
        alone.node().watched("db", sample, alone.now());
        alone.node().report("api", ended, alone.now());
      }
      alone.run(2);
    }
    return status_of(alone).limit;
  }
  WatchStatus watch() {
    return alone.node().replicas().begin()->second->watches(alone.now()).at(0);
  }
};

TEST_CASE("each signal of a watched service lowers the rate, and calm gives it back") {
  using Reason = adapt::Reason;
  Watched watched;
  for (const auto& [load, reason] : {std::pair(adapt::ServiceLoad{.cpu = 1}, Reason::kCpu),
                                     {{.memory = 0.92}, Reason::kMemory},
                                     {{.network = 0.99}, Reason::kNetwork},
                                     {{.stalls = 0.15}, Reason::kPressure}}) {
    CAPTURE(to_text(reason));
    CHECK(watched.run(8, {.problem = {}, .load = {.cpu = 0.2, .memory = 0.7, .stalls = 0.05}}) >
          500);
    CHECK(watched.run(3, {.problem = {}, .load = load}) < 150);
    CHECK(status_of(watched.alone).reason == reason);
  }
}

TEST_CASE("of outcomes and samples, the lower limit wins") {
  Watched watched;
  const WatchSample calm{.problem = {}, .load = {.cpu = 0.1}};
  const std::vector<Completion> fine(100, {.latency = base::milliseconds(5)});
  const std::vector<Completion> throttled(100, {.outcome = bucket::Outcome::kOverload});
  CHECK(watched.run(5, calm) > 500);
  CHECK(watched.run(3, calm, fine) > 500);
  CHECK(watched.run(4, {.problem = {}, .load = {.cpu = 1}}, fine) < 100);
  CHECK(watched.run(5, calm, fine) > 500);
  CHECK(watched.run(4, calm, throttled) < 100);
  CHECK(status_of(watched.alone).reason == adapt::Reason::kOverload);
}

TEST_CASE("a service that is missing, or that nobody watches, is told and holds the rate") {
  Watched watched;
  watched.alone.run(3000);
  CHECK(watched.watch().state == WatchStatus::State::kUnwatched);
  CHECK(watched.watch().problem.find("--watch db=") != std::string::npos);

  const double rate = watched.run(3, {.problem = {}, .load = {.cpu = 0.3}});
  CHECK(watched.watch().state == WatchStatus::State::kSampled);
  CHECK(watched.watch().load.cpu == 0.3);

  CHECK(watched.run(12, {.problem = "no such cgroup"}) == rate);
  CHECK(watched.watch().state == WatchStatus::State::kMissing);
  CHECK(watched.watch().problem == "the service db is missing: no such cgroup");
}

}  // namespace brigade::node::prices_test
