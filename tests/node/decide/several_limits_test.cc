// Several limits in one request: all or nothing (protocol 6.10).
#include <optional>
#include <variant>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::several_limits_test {

TEST_CASE("several limits are taken all or not at all") {
  Alone alone;
  alone.declare({limit("a", 100), limit("b", 10)});
  const Decision both = alone.acquire_all({of("a", 50), of("b", 5)});
  CHECK(both.admitted());
  CHECK(both.each.size() == 2);
  const Tokens before = alone.remaining("a");
  const Decision refused = alone.acquire_all({of("a", 10), of("b", 9)});
  CHECK_FALSE(refused.admitted());
  CHECK(refused.refused_by == 1);
  CHECK(alone.remaining("a") >= before);  // what was taken came back
}

TEST_CASE("the costs of a spread limit that is named twice add up") {
  Alone alone;
  alone.declare({limit("a", 100)});
  CHECK(alone.acquire_all({of("a", 60), of("a", 60)}).verdict == Verdict::kNever);
  CHECK(alone.acquire_all({of("a", 60), of("a", 40)}).admitted());
  CHECK(alone.remaining("a") < Tokens::whole(10));
}

TEST_CASE("several limits wait no longer than each of them would alone") {
  Alone alone;
  bucket::LimitSpec patient = limit("patient", 100);
  patient.queue.max_wait = base::seconds(5);
  bucket::LimitSpec hasty = limit("hasty", 100);
  hasty.queue.max_wait = Duration::zero();
  alone.declare({patient, hasty});
  REQUIRE(alone.acquire(of("hasty", 100)).admitted());
  AcquireRequest waits = of("patient", 1);
  waits.wait = base::seconds(5);
  const auto refused = alone.node().acquire_all({{waits, of("hasty", 3)}}, 1000, alone.now());
  REQUIRE(refused);
  CHECK(refused->refused_by == 1);
  const auto view = std::get<StatusView>(alone.admin(GetStatus{})).limits.front();
  CHECK(view.buckets[0].report.totals.refused == Tokens::whole(3));
}

TEST_CASE("an acquire of several limits is one request's demand, however long it waits") {
  Alone alone;
  bucket::LimitSpec slow = limit("slow", 10);
  slow.queue.max_wait = base::seconds(60);
  alone.declare({slow, limit("other", 10)});
  REQUIRE(alone.acquire(of("slow", 10)).admitted());
  AcquireRequest waits = of("slow", 9);
  waits.wait = base::seconds(60);
  REQUIRE_FALSE(alone.node().acquire_all({{of("other", 1), waits}}, 1000, alone.now()));
  alone.run(500);
  CHECK(alone.node().bucket({.limit = "slow", .key = {}})->offered(alone.now()) <=
        Rate::per_second(40));
}

TEST_CASE("what was taken of one limit counts however long another one is waited for") {
  Alone alone;
  bucket::LimitSpec slow = owned_limit("slow", 5);
  slow.rate = Rate::per_second(1);
  slow.queue.max_wait = base::seconds(10);
  alone.declare({limit("quick", 1000), slow});
  REQUIRE(alone.acquire(of("slow", 5)).admitted());
  AcquireRequest waits = of("slow", 5);
  waits.wait = base::seconds(10);
  REQUIRE_FALSE(alone.node().acquire_all({{of("quick", 1), waits}}, 1000, alone.now()));
  alone.run(6000);  // longer than a session lasts
  const Decision decision = alone.decided(std::nullopt, 1000);
  CHECK(decision.admitted());
  CHECK(decision.valid_until > alone.now().fast);
}

}  // namespace brigade::node::several_limits_test
