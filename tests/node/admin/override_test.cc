// What operators set wins over the algorithm, inside the guarantee.
#include <map>

#include <doctest/doctest.h>

#include "node/allocator/share_division.h"

namespace brigade::node::override_test {

constexpr std::int64_t kRate = 1000;
const Account kA(1);
const Account kB(2);
const Account kC(3);

bucket::LimitSpec limit(bucket::Fairness fairness = bucket::Fairness::kProportional) {
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.rate = Rate::per_second(kRate);
  spec.burst = Tokens::whole(kRate);
  spec.fairness = fairness;
  return spec;
}

// Each of three holds 200 tokens/s and 200 tokens.
Ledger ledger() {
  Ledger ledger(Rate::per_second(kRate), Tokens::whole(kRate),
                {.spent = Tokens::whole(kRate), .owed = {}}, ShardTime(0));
  for (const Account account : {kA, kB, kC}) {
    CHECK(ledger.grow({.ledger = {},
                       .account = account,
                       .more_rate = Rate::per_second(200),
                       .more_size = Tokens::whole(200)},
                      Epoch(1), ShardTime(0)));
  }
  return ledger;
}

Reported asks(std::int64_t per_second) {
  return {.load = Rate::per_second(per_second), .predicted = Rate::per_second(per_second)};
}

SharePlan plan(std::int64_t a, std::int64_t b, std::int64_t c,
               const std::map<Account, OverrideRule>& rules,
               bucket::Fairness fairness = bucket::Fairness::kProportional) {
  std::map<Account, Reported> reports{{kA, asks(a)}, {kB, asks(b)}, {kC, asks(c)}};
  for (const auto& [account, rule] : rules) {
    reports.at(account).rule = &rule;
  }
  const bucket::LimitSpec spec = limit(fairness);
  const Ledger shares = ledger();
  SharePlan plan = plan_shares({.spec = spec, .ledger = shares, .reports = reports});
  Rate rates;
  Tokens sizes;
  for (const auto& [account, target] : plan.targets) {
    rates += target.rate;
    sizes += target.size;
  }
  CHECK(rates <= Rate::per_second(kRate));
  CHECK(sizes <= Tokens::whole(kRate));
  return plan;
}

TEST_CASE("a pinned bucket has the pinned size and rate, whatever is asked of it") {
  for (const std::int64_t load : {0, 50, 5000}) {
    for (const std::int64_t pin : {1, 130, 700}) {
      CAPTURE(load);
      CAPTURE(pin);
      const auto made = plan(load, 100, 4000, {{kA, {.pin = Tokens::whole(pin)}}});
      CHECK(made.targets.at(kA).size == Tokens::whole(pin));
      CHECK(made.targets.at(kA).rate == Rate::per_second(pin));
    }
  }
}

TEST_CASE("a pin is met to the last token, below what else is worth a log entry") {
  const auto made = plan(100, 100, 100, {{kA, {.pin = Tokens::whole(203)}}});
  const auto steps = plan_steps({}, ledger(), ShardTime(0), made, {kB, kC});
  REQUIRE(steps.size() == 1);
  CHECK(std::get<GrowShare>(steps[0]).more_size == Tokens::whole(3));
}

TEST_CASE("a frozen bucket stays as it is") {
  const auto made = plan(5000, 10, 5000, {{kA, {.freeze = true}}, {kB, {.freeze = true}}});
  for (const Account account : {kA, kB}) {
    CHECK(made.targets.at(account).size == Tokens::whole(200));
    CHECK(made.targets.at(account).rate == Rate::per_second(200));
  }
  CHECK(plan_steps({}, ledger(), ShardTime(0), made, {kC}).empty());
}

TEST_CASE("a bucket stays within an operator's least and most") {
  const auto made =
      plan(0, 5000, 100, {{kA, {.min = Tokens::whole(400)}}, {kB, {.max = Tokens::whole(90)}}});
  CHECK(made.targets.at(kA).size >= Tokens::whole(400));
  CHECK(made.targets.at(kA).rate >= Rate::per_second(400));
  CHECK(made.targets.at(kB).size <= Tokens::whole(90));
  CHECK(made.targets.at(kB).rate <= Rate::per_second(90));
}

TEST_CASE("pins that together exceed the limit are cut, never the guarantee") {
  const auto made = plan(10, 10, 10,
                         {{kA, {.pin = Tokens::whole(900)}},
                          {kB, {.pin = Tokens::whole(900)}},
                          {kC, {.min = Tokens::whole(900)}}});
  CHECK(made.targets.at(kA).size == Tokens::whole(900));
  CHECK(made.targets.at(kB).size == Tokens::whole(100));
}

TEST_CASE("a pin beyond the whole limit is the whole limit") {
  const auto made = plan(10, 10, 10, {{kA, {.pin = Tokens::micro(Tokens::kMaxMicro)}}});
  CHECK(made.targets.at(kA).size == Tokens::whole(kRate));
}

TEST_CASE("while tokens are short, proportional cuts everybody by the same fraction") {
  const auto made = plan(400, 800, 1600, {});
  const auto a = made.targets.at(kA).rate.as_double();
  CHECK(made.targets.at(kB).rate.as_double() == doctest::Approx(2 * a).epsilon(0.01));
  CHECK(made.targets.at(kC).rate.as_double() == doctest::Approx(4 * a).epsilon(0.01));
}

TEST_CASE("while tokens are short, max-min serves the small ones first") {
  const auto made = plan(100, 800, 1600, {}, bucket::Fairness::kMaxMin);
  CHECK(made.targets.at(kA).rate >= Rate::per_second(100));
  CHECK(made.targets.at(kB).rate == made.targets.at(kC).rate);
}

}  // namespace brigade::node::override_test
