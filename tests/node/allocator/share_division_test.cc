#include "node/allocator/share_division.h"

#include <doctest/doctest.h>

namespace brigade::node::share_division_test {

constexpr std::int64_t kRate = 1000;
const Account kA(1);
const Account kB(2);
const Account kC(3);

bucket::LimitSpec limit() {
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.rate = Rate::per_second(kRate);
  spec.burst = Tokens::whole(kRate);
  return spec;
}

struct Holder {
  Account account;
  std::int64_t rate = 0;
  std::int64_t size = 0;
};

Ledger ledger_of(const std::vector<Holder>& holders) {
  Ledger ledger(Rate::per_second(kRate), Tokens::whole(kRate),
                {.spent = Tokens::whole(kRate), .owed = {}}, ShardTime(0));
  for (const Holder& one : holders) {
    CHECK(ledger.grow({.ledger = {},
                       .account = one.account,
                       .more_rate = Rate::per_second(one.rate),
                       .more_size = Tokens::whole(one.size)},
                      Epoch(1), ShardTime(0)));
  }
  return ledger;
}

Reported asks(std::int64_t per_second, bool pressed = false) {
  return {.pressed = pressed,
          .load = Rate::per_second(per_second),
          .predicted = Rate::per_second(per_second)};
}

using Reports = std::map<Account, Reported>;

SharePlan plan(const Ledger& ledger, const Reports& reports, Account leader = {}) {
  const bucket::LimitSpec spec = limit();
  const SharePlan plan =
      plan_shares({.spec = spec, .ledger = ledger, .reports = reports, .leader = leader});
  Rate rates;
  Tokens sizes;
  for (const auto& [account, target] : plan.targets) {
    rates += target.rate;
    sizes += target.size;
  }
  CHECK(rates <= ledger.rate());
  CHECK(sizes <= ledger.burst());
  return plan;
}

// The size that an account has once the steps are applied; pool: zero account.
Tokens after(const Ledger& ledger, const std::vector<ShareChange>& steps, Account account) {
  const auto share = ledger.shares().find(account);
  Tokens size = share == ledger.shares().end() ? Tokens{} : share->second.size;
  for (const ShareChange& step : steps) {
    if (const auto* grow = std::get_if<GrowShare>(&step); grow && grow->account == account) {
      size += grow->more_size;
    }
    if (const auto* shrink = std::get_if<ShrinkShare>(&step);
        shrink && shrink->account == account) {
      size = shrink->size;
    }
  }
  return size;
}

TEST_CASE("shares follow load, sizes follow rates") {
  const SharePlan one =
      plan(ledger_of({{kA, 500, 500}, {kB, 500, 500}}), {{kA, asks(700)}, {kB, asks(50)}});
  CHECK(one.targets.at(kA).rate > Rate::per_second(700));
  CHECK(one.targets.at(kA).lacks);
  CHECK(one.targets.at(kB).spares);
  CHECK(one.targets.at(kA).size.as_double() ==
        doctest::Approx(one.targets.at(kA).rate.as_double()).epsilon(0.001));
}

TEST_CASE("a stated factor bounds each step, but not from 0 or after a change") {
  bucket::LimitSpec spec = limit();
  spec.sizing.growth = 1100;
  Reports reports{{kA, asks(700)}, {kB, asks(50)}};
  const base::TimePoint now(base::seconds(10));
  const auto next = [&](std::int64_t of_a, bool settles = false) {
    const Ledger ledger = ledger_of({{kA, of_a, of_a}, {kB, kRate - of_a, kRate - of_a}});
    const PlanInput in{
        .spec = spec, .ledger = ledger, .reports = reports, .now = now, .settles = settles};
    SharePlan made = plan_shares(in);
    bound_steps(made, in);
    const Tokens of_b = after(ledger, plan_steps({}, ledger, ShardTime(0), made, {}), kB);
    return std::pair(made.targets.at(kA).size.floor(), of_b.floor());
  };
  CHECK(next(200) == std::pair(220L, 780L));
  CHECK(next(0) == std::pair(50L, 950L));
  CHECK(next(200, true).first >= 700);
  reports.at(kA).stepped = now - base::milliseconds(100);
  CHECK(next(200) == std::pair(200L, 800L));

  spec = limit();
  spec.stated.shrink = true;
  CHECK(next(200).second == 560);
}

TEST_CASE("one large request does not take all of a deep limit from the other nodes") {
  const auto idle_node_keeps = [](std::int64_t rate, std::int64_t burst, std::int64_t load) {
    bucket::LimitSpec spec = limit();
    spec.rate = Rate::per_second(rate);
    spec.burst = Tokens::whole(burst);
    Ledger ledger(spec.rate, spec.burst, {.spent = spec.burst, .owed = {}}, ShardTime(0));
    for (const Account account : {kA, kB, kC}) {
      CHECK(ledger.grow({.ledger = {},
                         .account = account,
                         .more_rate = spec.rate.scaled(1, 3),
                         .more_size = spec.burst.scaled(1, 3)},
                        Epoch(1), ShardTime(0)));
    }
    const Reports reports{{kA, asks(0)}, {kB, asks(load)}, {kC, asks(0)}};
    const SharePlan made =
        plan_shares({.spec = spec, .ledger = ledger, .reports = reports, .leader = kC});
    CHECK(made.targets.at(kB).rate > spec.rate.scaled(98, 100));
    return made.targets.at(kA).size;
  };
  CHECK(idle_node_keeps(30, 3000, 200) > Tokens::whole(4));
  CHECK(idle_node_keeps(3000, 3000, 20'000) == Tokens{});
  CHECK(idle_node_keeps(30, 300, 200) == Tokens{});  // half a token would serve nobody
}

TEST_CASE("what nobody needs goes to the leader's node, to the last token") {
  const Ledger ledger = ledger_of({{kA, 300, 300}, {kB, 300, 300}});
  const SharePlan one = plan(ledger, {{kA, asks(100)}, {kB, asks(100)}}, kB);
  CHECK(one.rest == kB);
  const auto steps = plan_steps({}, ledger, ShardTime(0), one, {});
  REQUIRE(steps.size() == 1);
  CHECK(after(ledger, steps, kB) == Tokens::whole(700));
}

TEST_CASE("bounds in tokens become bounds in rates at the limit's own ratio") {
  bucket::LimitSpec spec = limit();
  const Ledger ledger(Rate::per_second(kRate), Tokens::whole(100), {}, ShardTime(0));
  const auto planned = [&](const Reports& reports) {
    return plan_shares({.spec = spec, .ledger = ledger, .reports = reports}).targets;
  };
  spec.sizing.min = Tokens::whole(10);
  CHECK(planned({{kA, asks(990)}}).at(kA).rate == Rate::per_second(1000));
  spec.sizing.max = Tokens::whole(50);
  const auto both = planned({{kA, asks(700)}, {kB, asks(0)}});
  CHECK(both.at(kA).rate == Rate::per_second(500));
  CHECK(both.at(kB).rate == Rate::per_second(100));
}

TEST_CASE("an operator's bounds hold for what nobody needs, too") {
  const Ledger ledger = ledger_of({{kA, 100, 100}, {kB, 900, 900}});
  const OverrideRule rule{.max = Tokens::whole(60)};
  Reports reports{{kA, asks(50)}, {kB, asks(800)}};
  reports.at(kB).rule = &rule;
  const SharePlan one = plan(ledger, reports, kB);
  CHECK(one.rest == kA);
  CHECK(one.targets.at(kB).size <= Tokens::whole(60));
  CHECK(after(ledger, plan_steps({}, ledger, ShardTime(0), one, {}), kB) <= Tokens::whole(60));
}

TEST_CASE("silence moves no share, and a new node gets an even one") {
  const Ledger ledger = ledger_of({{kA, 900, 900}, {kB, 100, 100}});
  const Reports silent{{kA, asks(1)}, {kB, asks(0)}};
  CHECK(plan_steps({}, ledger, ShardTime(0), plan(ledger, silent, kA), {}).empty());
  Reports grown = silent;
  grown.emplace(kC, asks(0));
  const SharePlan one = plan(ledger, grown, kA);
  CHECK(one.targets.at(kC).lacks);
  CHECK(one.targets.at(kC).rate > Rate::per_second(200));
  CHECK_FALSE(plan_steps({}, ledger, ShardTime(0), one, {}).empty());
}

TEST_CASE("in silence, the pool fills up small shares before the leader gets the rest") {
  const Ledger ledger = ledger_of({{kA, 250, 250}, {kB, 80, 80}, {kC, 250, 250}});
  const SharePlan one = plan(ledger, {{kA, asks(0)}, {kB, asks(0)}, {kC, asks(0)}}, kC);
  const auto steps = plan_steps({}, ledger, ShardTime(0), one, {});
  for (const Account account : {kA, kB, kC}) {
    CHECK(after(ledger, steps, account) > Tokens::whole(332));
  }
}

TEST_CASE("in silence, a new node's share does not fill up other small ones") {
  const Ledger ledger = ledger_of({{kA, 990, 990}, {kB, 10, 10}});
  const SharePlan one = plan(ledger, {{kA, asks(0)}, {kB, asks(0)}, {kC, asks(0)}}, kA);
  CHECK(one.targets.at(kC).lacks);
  CHECK_FALSE(one.targets.at(kB).lacks);
}

TEST_CASE("in silence, who has less than it is asked for gets an even share") {
  const Ledger ledger = ledger_of({{kA, 995, 995}, {kB, 5, 5}});
  const SharePlan one = plan(ledger, {{kA, asks(0)}, {kB, asks(15)}}, kA);
  CHECK(one.silent);
  CHECK(one.targets.at(kB).lacks);
  CHECK(one.targets.at(kB).rate > Rate::per_second(300));
  CHECK_FALSE(plan_steps({}, ledger, ShardTime(0), one, {}).empty());
}

TEST_CASE("a frozen share is no larger than the limit, and one that is new is not frozen yet") {
  const OverrideRule rule{.freeze = true};
  Reports reports{{kA, asks(0)}, {kB, asks(0)}};
  reports.at(kA).rule = &rule;
  Ledger ledger = ledger_of({{kA, 500, 500}, {kB, 500, 500}});
  ledger.configure(Rate::per_second(100), Tokens::whole(kRate), ShardTime(0));
  const SharePlan lowered = plan(ledger, reports);
  CHECK(lowered.targets.at(kA).rate == Rate::per_second(100));
  CHECK(lowered.targets.at(kA).spares);
  const SharePlan fresh = plan(ledger_of({{kB, 1000, 1000}}), reports, kB);
  CHECK(fresh.targets.at(kA).rate > Rate::per_second(300));
}

TEST_CASE("shares of the largest limits follow load as well") {
  constexpr std::int64_t kMost = 4'000'000'000;
  const Ledger ledger(Rate::per_second(kMost), Tokens::whole(kMost),
                      {.spent = Tokens::whole(kMost), .owed = {}}, ShardTime(0));
  const SharePlan one = plan(ledger, {{kA, asks(kMost)}, {kB, asks(kMost)}, {kC, asks(kMost)}});
  CHECK(one.overloaded);
  CHECK_FALSE(one.silent);
}

TEST_CASE("room that came back too late for its rate follows, also in silence") {
  const Ledger ledger = ledger_of({{kA, 900, 400}, {kB, 100, 600}});
  const auto steps =
      plan_steps({}, ledger, ShardTime(0), plan(ledger, {{kA, asks(0)}, {kB, asks(0)}}), {});
  REQUIRE(steps.size() == 1);
  CHECK(after(ledger, steps, kB) == Tokens::whole(100));
}

TEST_CASE("room without a rate to fill it goes to the share that has the rate, however little") {
  const Reports reports{{kA, asks(2000)}, {kB, asks(0)}, {kC, asks(0)}};
  const Ledger kept = ledger_of({{kA, 995, 975}, {kB, 0, 20}, {kC, 5, 5}});
  auto steps = plan_steps({}, kept, ShardTime(0), plan(kept, reports, kC), {});
  CHECK(after(kept, steps, kB) == Tokens{});
  const Ledger freed = ledger_of({{kA, 995, 975}, {kC, 5, 5}});
  steps = plan_steps({}, freed, ShardTime(0), plan(freed, reports, kC), {});
  CHECK(after(freed, steps, kA) == Tokens::whole(995));
}

TEST_CASE("a share shrinks only when somebody lacks it") {
  const Ledger ledger = ledger_of({{kA, 500, 500}, {kB, 500, 500}});
  CHECK(plan_steps({}, ledger, ShardTime(0), plan(ledger, {{kA, asks(300)}, {kB, asks(20)}}), {})
            .empty());
  const auto steps =
      plan_steps({}, ledger, ShardTime(0), plan(ledger, {{kA, asks(800)}, {kB, asks(20)}}), {});
  REQUIRE(steps.size() == 1);
  // Not all at once: nobody could spend it meanwhile.
  CHECK(after(ledger, steps, kB) == Tokens::whole(200));
  // What moves already is left alone.
  CHECK(plan_steps({}, ledger, ShardTime(0), plan(ledger, {{kA, asks(800)}, {kB, asks(20)}}), {kB})
            .empty());
}

TEST_CASE("noise of the load moves nothing") {
  const Ledger ledger = ledger_of({{kA, 500, 500}, {kB, 500, 500}});
  const Reports noisy{{kA, asks(480)}, {kB, asks(420)}};
  CHECK(plan_steps({}, ledger, ShardTime(0), plan(ledger, noisy), {}).empty());
}

TEST_CASE("a small surplus is given up only to who lacks much") {
  const Ledger ledger = ledger_of({{kA, 560, 560}, {kB, 400, 400}, {kC, 40, 40}});
  const Reports little{{kA, asks(480)}, {kB, asks(400)}, {kC, asks(44)}};
  CHECK(plan_steps({}, ledger, ShardTime(0), plan(ledger, little), {}).empty());
  const Reports much{{kA, asks(440)}, {kB, asks(400)}, {kC, asks(100)}};
  const auto steps = plan_steps({}, ledger, ShardTime(0), plan(ledger, much), {});
  REQUIRE(steps.size() == 1);
  CHECK(after(ledger, steps, kA) < Tokens::whole(520));
}

TEST_CASE("who lacks most gets its share whole, not everybody a little") {
  const Ledger ledger = ledger_of({{kA, 500, 500}, {kB, 300, 300}, {kC, 20, 20}});
  const Reports reports{{kA, asks(600)}, {kB, asks(360)}, {kC, asks(200)}};
  const SharePlan one = plan(ledger, reports);
  const auto steps = plan_steps({}, ledger, ShardTime(0), one, {});
  REQUIRE(steps.size() == 1);
  CHECK(std::get<GrowShare>(steps[0]).account == kC);
}

TEST_CASE("a limit that is lowered wants all back that is above it") {
  Ledger ledger = ledger_of({{kA, 500, 500}, {kB, 500, 500}});
  ledger.configure(Rate::per_second(980), Tokens::whole(980), ShardTime(0));
  const auto steps =
      plan_steps({}, ledger, ShardTime(0), plan(ledger, {{kA, asks(0)}, {kB, asks(0)}}), {});
  CHECK(after(ledger, steps, kA) + after(ledger, steps, kB) <= Tokens::whole(980));
}

TEST_CASE("of a burst that is lowered, rooms without tokens come back first") {
  struct Case {
    std::int64_t burst, a, b;
  };
  for (const Case& one : {Case{700, 250, 450}, Case{300, 0, 300}}) {
    CAPTURE(one.burst);
    Ledger ledger = ledger_of({{kA, 500, 500}, {kB, 500, 500}});
    Reports reports{{kA, asks(0)}, {kB, asks(0)}};
    reports[kB].own.level = Tokens::whole(400);
    ledger.configure(Rate::per_second(kRate), Tokens::whole(one.burst), ShardTime(0));
    const auto steps = plan_steps({}, ledger, ShardTime(0), plan(ledger, reports), {});
    const Tokens a = after(ledger, steps, kA);
    const Tokens b = after(ledger, steps, kB);
    CHECK(a + b <= Tokens::whole(one.burst));
    CHECK(a + Tokens::micro(1000) >= Tokens::whole(one.a));
    CHECK(b + Tokens::micro(1000) >= Tokens::whole(one.b));
  }
}

TEST_CASE("a node under pressure does not grow while another could") {
  const Ledger ledger = ledger_of({{kA, 300, 300}, {kB, 300, 300}});
  CHECK(plan(ledger, {{kA, asks(700, true)}, {kB, asks(50)}}).targets.at(kA).rate <=
        Rate::per_second(300));
  // Pressure everywhere forbids nobody to grow.
  CHECK(plan(ledger, {{kA, asks(700, true)}, {kB, asks(50, true)}}).targets.at(kA).rate >
        Rate::per_second(600));
  // What keeps it alive it may always have.
  const Ledger other = ledger_of({{kB, 300, 300}});
  CHECK(plan(other, {{kA, asks(700, true)}, {kB, asks(50)}}).targets.at(kA).rate ==
        Rate::per_second(kRate / 4));
}

TEST_CASE("in overload nodes with room get their loads first, and a pressed one the rest") {
  const Ledger ledger = ledger_of({{kA, 800, 800}, {kB, 100, 100}, {kC, 100, 100}});
  const auto pressed_gets = [&](std::int64_t load, std::int64_t others) {
    const Reports reports{{kA, asks(load, true)}, {kB, asks(others)}, {kC, asks(others)}};
    return plan(ledger, reports, kA).targets.at(kA).rate.as_double();
  };
  CHECK(pressed_gets(4000, 200) == doctest::Approx(495));
  CHECK(pressed_gets(4000, 600) == doctest::Approx(kRate / 6.0));
  CHECK(pressed_gets(50, 3000) == doctest::Approx(50));
}

TEST_CASE("what is assured to a pressed node does not cut an operator's minimum") {
  const OverrideRule rule{.min = Tokens::whole(950)};
  Reports reports{{kA, asks(2000, true)}, {kB, asks(2000)}};
  reports.at(kB).rule = &rule;
  CHECK(plan(ledger_of({{kA, 500, 500}, {kB, 500, 500}}), reports).targets.at(kB).size >=
        Tokens::whole(950));
}

TEST_CASE("what nobody needs goes to a pressed node only if no other can lend it") {
  const Ledger ledger = ledger_of({{kA, 300, 300}, {kB, 300, 300}});
  Reports reports{{kA, asks(100, true)}, {kB, asks(100)}};
  CHECK(plan(ledger, reports, kA).rest == kB);
  reports.at(kB).for_proxies = true;
  CHECK(plan(ledger, reports, kA).rest == kA);
  CHECK(plan(ledger, {{kA, asks(100, true)}, {kB, asks(100, true)}}, kB).rest == kB);
}

TEST_CASE("a share well above its ceiling shrinks although nobody lacks it") {
  const Ledger ledger = ledger_of({{kA, 500, 500}, {kB, 500, 500}});
  const auto size_under = [&](std::int64_t ceiling, std::int64_t load, const OverrideRule& rule) {
    Reports reports{{kA, asks(load, true)}, {kB, asks(load)}};
    reports.at(kA).ceiling = Rate::per_second(ceiling);
    reports.at(kA).rule = &rule;
    const SharePlan one = plan(ledger, reports, kA);
    CHECK(one.rest == kB);
    return after(ledger, plan_steps({}, ledger, ShardTime(0), one, {}), kA);
  };
  CHECK(size_under(250, 0, {}) == Tokens::whole(250));
  CHECK(size_under(250, 250, {}) == Tokens::whole(250));
  CHECK(size_under(450, 250, {}) == Tokens::whole(500));
  CHECK(size_under(50, 50, {.min = Tokens::whole(300)}) == Tokens::whole(300));
  CHECK(size_under(50, 50, {.pin = Tokens::whole(500)}) == Tokens::whole(500));
}

TEST_CASE("what nobody needs does not lift a share above its ceiling") {
  const Ledger ledger = ledger_of({{kA, 100, 100}, {kB, 100, 100}});
  Reports reports{{kA, asks(90)}, {kB, asks(90)}};
  for (const std::int64_t ceiling : {200, 880}) {
    reports.at(kA).ceiling = reports.at(kB).ceiling = Rate::per_second(ceiling);
    const auto steps = plan_steps({}, ledger, ShardTime(0), plan(ledger, reports, kA), {});
    CHECK(after(ledger, steps, kA) <= Tokens::whole(ceiling));
  }
}

TEST_CASE("everything comes back of a limit that has no shares any more") {
  const Ledger ledger = ledger_of({{kA, 500, 500}, {kB, 0, 1}});
  const auto steps = plan_steps({}, ledger, ShardTime(0), plan_return(ledger), {});
  CHECK(steps.size() == 2);
  CHECK(after(ledger, steps, kA) == Tokens{});
}

TEST_CASE("load is smoothed, and followed at once when it jumps") {
  Reported one;
  const auto at = [](std::int64_t ms) { return base::TimePoint(base::milliseconds(ms)); };
  const auto hears = [&](std::int64_t demand, std::int64_t ms) {
    note(one, {.demand = Rate::per_second(demand)}, Rate::per_second(1000), at(ms));
    return one.load;
  };
  CHECK(hears(100, 1) == Rate::per_second(100));
  CHECK(hears(150, 2) == Rate::per_second(115));
  CHECK(one.jumped == at(1));
  CHECK(hears(400, 3) == Rate::per_second(400));
  CHECK(hears(0, 4) == Rate{});
  CHECK(one.jumped == at(4));
}

}  // namespace brigade::node::share_division_test
