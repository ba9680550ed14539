// Requests of limits with `adapt: {per: node}` (protocol 10.4), on a node that is a cluster of its
// own.
#include <deque>
#include <optional>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::ceilings_test {

constexpr adapt::ServiceLoad kFull{.memory = 0.95};

bucket::LimitSpec with_ceilings(const char* name, bucket::Spread spread, std::int64_t rate = 1000) {
  bucket::LimitSpec spec = owned_limit(name, 1000);
  spec.rate = Rate::per_second(rate);
  spec.spread = spread;
  spec.adapt.per_node = true;
  return spec;
}

void load(Alone& alone, const adapt::ServiceLoad& server, int seconds) {
  for (int i = 0; i < 4 * seconds; ++i) {
    alone.pass(base::milliseconds(250));
    alone.node().sampled(server, alone.now());
  }
}

// Its client has had the time to send a first report.
void get_into_trouble(Alone& alone) {
  CHECK(alone.acquire(of("api", 1)).wants_report);
  load(alone, kFull, 3);
}

// Asks until it is refused, and returns how many were admitted.
int fill(Alone& alone, const AcquireRequest& request) {
  int admitted = 0;
  while (admitted < 100 && alone.acquire(request).admitted()) {
    ++admitted;
  }
  return admitted;
}

BucketReport report_of(Alone& alone, std::string_view name) {
  for (const BucketReport& report : alone.node().buckets(alone.now())) {
    if (report.ledger.limit == name) {
      return report;
    }
  }
  FAIL("no such limit");
  return {};
}

TEST_CASE("a ceiling holds for every kind of rate, and ends with the trouble") {
  bucket::LimitSpec keyed = with_ceilings("api", bucket::Spread::kBySize);
  keyed.per_key = true;
  for (const bucket::LimitSpec& spec :
       {with_ceilings("api", bucket::Spread::kYes), with_ceilings("api", bucket::Spread::kNo),
        with_ceilings("api", bucket::Spread::kNo, 10), keyed}) {
    Alone alone;
    alone.declare({spec});
    alone.run(2000);
    const AcquireRequest request = of_key("api", spec.per_key ? "a" : "", 1);
    CHECK(alone.acquire(request).wants_report);
    CHECK_FALSE(report_of(alone, "api").ceiling->status.rate);

    load(alone, kFull, 3);
    CHECK(fill(alone, request) < 10);
    const Decision refused = alone.acquire(request);
    CHECK(refused.why() == Reason::kServerBusy);
    CHECK(refused.retry_after > Duration::zero());
    CHECK_FALSE(refused.wants_report);
    const BucketReport report = report_of(alone, "api");
    CHECK(report.ceiling->status.cause == adapt::Reason::kMemory);
    CHECK(report.ceiling->refused == 2);
    CHECK(report.totals.refused == Tokens::whole(2));

    AcquireRequest remote = request;
    remote.remote = true;
    const Decision guest = alone.acquire(remote);
    CHECK(guest.admitted());
    CHECK_FALSE(guest.wants_report);

    load(alone, {}, 5);
    CHECK(fill(alone, request) == 100);
  }
}

TEST_CASE("a refusal by the ceiling takes nothing of any limit, and counts for no ban") {
  bucket::LimitSpec user = owned_limit("user", 50);
  user.per_key = true;
  user.ban = {.after = 1, .within = base::seconds(60), .lasts = base::seconds(60)};
  Alone alone;
  alone.declare({with_ceilings("api", bucket::Spread::kYes), user});
  get_into_trouble(alone);
  fill(alone, of("api", 1));
  const Decision refused = alone.acquire_all({of_key("user", "a", 50), of("api", 1)});
  CHECK(refused.why() == Reason::kServerBusy);
  CHECK(refused.refused_by == 1);
  CHECK(refused.each.at(0).had_enough());
  CHECK(alone.acquire(of_key("user", "a", 50)).admitted());

  CHECK(alone.acquire_all({of("api", 1), of("unknown", 1)}).verdict == Verdict::kUnknownLimit);
  CHECK(alone.acquire(of("api", 5000)).why() == Reason::kTooCostly);
}

TEST_CASE("what another limit refuses does not count against the ceiling") {
  Alone alone;
  alone.declare({with_ceilings("api", bucket::Spread::kYes), owned_limit("other", 5)});
  get_into_trouble(alone);
  REQUIRE(alone.acquire(of("other", 5)).admitted());
  for (int i = 0; i < 20; ++i) {
    CHECK(alone.acquire_all({of("api", 1), of("other", 5)}).why() == Reason::kEmpty);
  }
  CHECK(alone.acquire(of("api", 1)).admitted());
}

TEST_CASE("a lower class leaves a part of the ceiling to a higher one") {
  bucket::LimitSpec spec = with_ceilings("api", bucket::Spread::kYes);
  spec.priorities = {{.name = "batch", .reserved = 500}};
  spec.adapt.min_rate = {.amount = Tokens::whole(40), .period = base::seconds(1)};
  Alone alone;
  alone.declare({spec});
  get_into_trouble(alone);
  AcquireRequest batch = of("api", 1);
  batch.priority = "batch";
  CHECK(fill(alone, batch) < 15);
  CHECK(fill(alone, of("api", 1)) >= 5);
}

TEST_CASE("a shadow limit only says that its ceiling would refuse") {
  bucket::LimitSpec spec = with_ceilings("api", bucket::Spread::kYes);
  spec.shadow = true;
  Alone alone;
  alone.declare({spec});
  get_into_trouble(alone);
  CHECK(fill(alone, of("api", 1)) == 100);
  const Decision decision = alone.acquire(of("api", 1));
  CHECK(decision.source == Source::kShadow);
  CHECK(decision.why() == Reason::kServerBusy);
  CHECK(report_of(alone, "api").shadowed > Tokens::whole(90));
}

TEST_CASE("those who wait for tokens are sent away once the ceiling refuses") {
  for (const bucket::Spread spread : {bucket::Spread::kYes, bucket::Spread::kNo}) {
    for (const bool several : {false, true}) {
      CAPTURE(several);
      bucket::LimitSpec spec = with_ceilings("api", spread, 10);
      spec.queue.max_wait = base::seconds(100);
      Alone alone;
      alone.declare({spec, limit("other", 100)});
      REQUIRE(alone.acquire(of("api", 1000)).admitted());
      constexpr Ticket kWaiter = 1'000'000;
      AcquireRequest waiting = of("api", 500);
      waiting.wait = base::seconds(100);
      const std::vector<AcquireRequest> both{of("other", 1), waiting};
      const std::optional<Decision> at_once =
          several ? alone.node().acquire_all(both, kWaiter, alone.now())
                  : alone.node().acquire(waiting, kWaiter, alone.now());
      REQUIRE_FALSE(at_once);
      load(alone, kFull, 10);
      AcquireRequest small = of("api", 1);
      small.wait = waiting.wait;
      for (Ticket ticket = kWaiter + 1; ticket < kWaiter + 10; ++ticket) {
        (void)alone.node().acquire(small, ticket, alone.now());
      }
      CHECK(alone.decided(std::nullopt, kWaiter).why() == Reason::kServerBusy);
      CHECK(alone.remaining("other") == Tokens::whole(100));
    }
  }
}

TEST_CASE("a visitor's own queue sends away only that visitor's requests that wait for tokens") {
  bucket::LimitSpec scarce = owned_limit("scarce", 100);
  scarce.rate = Rate::per_second(1);
  scarce.queue.max_wait = base::seconds(100);
  Alone alone;
  alone.declare({with_ceilings("api", bucket::Spread::kYes), scarce});
  REQUIRE(alone.acquire(of("scarce", 100)).admitted());
  const auto from = [](const char* visitor) {
    AcquireRequest request = of("api", 1);
    request.arrival.route = route_of("cart", visitor);
    return request;
  };
  constexpr Ticket kAnn = 1'000'000;
  constexpr Ticket kBob = kAnn + 1;
  for (const Ticket ticket : {kAnn, kBob}) {
    std::vector both{from(ticket == kAnn ? "ann" : "bob"), of("scarce", 30)};
    both[0].wait = both[1].wait = scarce.queue.max_wait;
    REQUIRE_FALSE(alone.node().acquire_all(both, ticket, alone.now()));
  }
  // Ann's lock serves ten requests a second. She sends five, and then fifty.
  std::deque<int> began;
  for (int ms = 0; ms < 20'000; ms += 20) {
    alone.run(20);
    if (ms % 100 == 0 && !began.empty()) {
      const Duration took = base::milliseconds(ms - began.front());
      const Completion ended{.latency = took, .route = from("ann").arrival.route, .age = took};
      alone.node().report("api", {&ended, 1}, alone.now());
      began.pop_front();
    }
    if ((ms >= 10'000 || ms % 200 == 0) && alone.acquire(from("ann")).admitted()) {
      began.push_back(ms);
    }
  }
  CHECK(alone.decided(std::nullopt, kAnn).why() == Reason::kServerBusy);
  alone.run(12'000);
  CHECK(alone.decided(std::nullopt, kBob).admitted());
}

TEST_CASE("a settlement counts as a report") {
  Alone alone;
  alone.declare({with_ceilings("api", bucket::Spread::kYes, 1)});
  const Decision decision = alone.acquire(reserving(of("api", 10)));
  alone.run(200);
  CHECK(alone.settle(decision.reservation, 4).refunded == Tokens::whole(6));
  load(alone, {}, 1);
  CHECK(report_of(alone, "api").ceiling->status.latency == base::milliseconds(200));
}

TEST_CASE("with `watch`, a ceiling follows that service and not the machine") {
  bucket::LimitSpec spec = with_ceilings("api", bucket::Spread::kYes);
  spec.adapt.watch = "app";
  Alone alone;
  alone.declare({spec});
  load(alone, kFull, 3);
  CHECK(fill(alone, of("api", 1)) == 100);
  CHECK_FALSE(report_of(alone, "api").ceiling->problem.empty());
  for (int i = 0; i < 40; ++i) {
    alone.pass(base::milliseconds(250));
    alone.node().watched("app", {.problem = {}, .load = kFull}, alone.now());
  }
  CHECK(fill(alone, of("api", 1)) < 10);
  CHECK(report_of(alone, "api").ceiling->problem.empty());
}

TEST_CASE("proxies are assigned no more than the ceiling") {
  Alone alone;
  alone.declare({with_ceilings("api", bucket::Spread::kYes)});
  const auto assigned_under = [&](const adapt::ServiceLoad& server) {
    const ProxyUsage usage{
        .admitted = Tokens::whole(400), .refused = {}, .elapsed = base::seconds(1)};
    Rate rate;
    for (int i = 0; i < 25; ++i) {
      const auto reply =
          alone.node().assign({.limit = "api", .proxy = 1, .usage = usage}, alone.now());
      rate = reply.kind == AssignmentReply::Kind::kAssigned ? reply.assignment.rate : rate;
      load(alone, server, 1);
    }
    return rate.as_double();
  };
  CHECK(assigned_under({}) > 400);
  CHECK(assigned_under(kFull) == doctest::Approx(170).epsilon(0.15));
  CHECK(assigned_under({}) > 400);
}

TEST_CASE("a limit can lose its ceilings, and its totals stay") {
  bucket::LimitSpec spec = with_ceilings("api", bucket::Spread::kYes);
  Alone alone;
  alone.declare({spec});
  get_into_trouble(alone);
  fill(alone, of("api", 1));
  spec.adapt = {};
  alone.declare({spec});
  CHECK_FALSE(alone.node().has_ceilings());
  CHECK(fill(alone, of("api", 1)) == 100);
  CHECK_FALSE(report_of(alone, "api").ceiling);
  CHECK(report_of(alone, "api").totals.refused == Tokens::whole(1));
}

}  // namespace brigade::node::ceilings_test
