// `overdraft: charge`: costs that are known afterwards, for every kind of limit (protocol 6.12).
#include <cmath>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::charge_test {

struct Kind {
  const char* limit;
  const char* key;
  std::int64_t burst;  // and 1/s
  bool strict = false;
};
const std::vector<Kind> kKinds{{"few", "", 10},          {"slow", "", 1000},
                               {"key", "ann", 10},       {"slow-key", "ann", 1000},
                               {"strict", "", 10, true}, {"strict-key", "ann", 10, true}};

bucket::LimitSpec declared(const Kind& kind, std::int64_t burst) {
  bucket::LimitSpec spec = owned_limit(kind.limit, burst);
  spec.per_key = std::string(kind.key) != "";
  spec.mode = kind.strict ? bucket::Mode::kStrict : bucket::Mode::kShared;
  spec.charges = true;
  return spec;
}

struct Charging : Alone {
  Charging() {
    std::vector<bucket::LimitSpec> limits{keyed_limit("free", 10)};
    for (const Kind& kind : kKinds) {
      limits.push_back(declared(kind, kind.burst));
    }
    declare(limits);
  }
  Decision ask(const Kind& kind, std::int64_t cost) {
    return acquire(of_key(kind.limit, kind.key, cost));
  }
  Decision charge(const Kind& kind, std::int64_t cost) {
    AcquireRequest request = of_key(kind.limit, kind.key, cost);
    request.charge = true;
    return acquire(request);
  }
};

// A part of a second may pass until it is asked for.
bool near(Tokens amount, std::int64_t tokens) {
  return std::abs(amount.as_double() - static_cast<double>(tokens)) < 0.5;
}
bool near(base::Duration time, std::int64_t seconds) {
  return std::abs(std::chrono::duration<double>(time).count() - static_cast<double>(seconds)) < 0.5;
}

TEST_CASE("a cost that is known afterwards is taken in full, at most a burst below zero") {
  Charging alone;
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(alone.ask(kind, 0).admitted());
    const Decision fits = alone.charge(kind, 2);
    CHECK(fits.admitted());
    CHECK(fits.overdraft == Tokens{});
    const Decision over = alone.charge(kind, kind.burst + 3);
    CHECK(over.verdict == Verdict::kRefused);
    CHECK(over.overdraft == Tokens{});
    CHECK(near(over.remaining, -5));
    CHECK(near(over.retry_after, 5));
    for (const std::int64_t cost : {0, 1}) {
      const Decision refused = alone.ask(kind, cost);
      CHECK(refused.verdict == Verdict::kRefused);
      CHECK_FALSE(refused.overdraft);
      CHECK(near(refused.retry_after, 5 + cost));
    }
    const Decision deep = alone.charge(kind, 3 * kind.burst);
    CHECK(near(*deep.overdraft, 2 * kind.burst + 5));
    CHECK(near(deep.remaining, -kind.burst));
  }
  alone.pass(base::seconds(8));
  CHECK_FALSE(alone.ask(kKinds[0], 0).admitted());
  alone.pass(base::seconds(1010));
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    CHECK(alone.ask(kind, 0).admitted());
    CHECK(alone.ask(kind, 1).admitted());
  }
}

TEST_CASE("what is used above a reservation is charged") {
  Charging alone;
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    const Decision first = alone.acquire(reserving(of_key(kind.limit, kind.key, 4)));
    const Decision second = alone.acquire(reserving(of_key(kind.limit, kind.key, 1)));
    REQUIRE(second.admitted());
    const SettleReply settled = alone.settle(first.reservation, kind.burst);
    CHECK(settled.verdict == SettleVerdict::kSettled);
    CHECK(settled.overdraft == Tokens{});
    const Decision look = alone.ask(kind, 0);
    CHECK_FALSE(look.admitted());
    CHECK(near(look.remaining, -1));
    CHECK(alone.settle(first.reservation, kind.burst).verdict == SettleVerdict::kConflict);
    const SettleReply deep = alone.settle(second.reservation, 1 + 3 * kind.burst);
    CHECK(near(deep.overdraft, 2 * kind.burst + 1));
  }
}

TEST_CASE("debt stays when the limit changes, and ends with a reset") {
  Charging alone;
  for (const Kind& kind : kKinds) {
    CAPTURE(kind.limit);
    alone.charge(kind, kind.burst + 8);
    alone.declare({declared(kind, kind.burst + 2)});  // takes half a second
    alone.run(500);
    CHECK(near(alone.ask(kind, 0).remaining, -5));
    alone.declare({declared(kind, kind.burst)});
    alone.run(500);
    CHECK(near(alone.ask(kind, 0).remaining, -6));
    const auto reset = alone.admin(ResetBucket{.limit = kind.limit, .key = kind.key});
    CHECK(std::holds_alternative<Done>(reset));
    CHECK(near(alone.ask(kind, 0).remaining, kind.burst));
  }
}

TEST_CASE("a request for several limits takes nothing while one of them is in debt") {
  Charging alone;
  alone.charge(kKinds[2], 12);
  const Decision all = alone.acquire_all({of_key("free", "ann", 3), of_key("key", "ann", 0)});
  CHECK(all.verdict == Verdict::kRefused);
  CHECK(all.refused_by == 1);
  alone.run(100);
  CHECK(near(alone.acquire(of_key("free", "ann", 0)).remaining, 10));
}

TEST_CASE("only a limit that charges may be charged") {
  Charging alone;
  AcquireRequest request = of_key("free", "ann", 3);
  request.charge = true;
  CHECK(alone.acquire(request).verdict == Verdict::kChargeUnwanted);
}

}  // namespace brigade::node::charge_test
