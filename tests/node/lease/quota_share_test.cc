#include "node/lease/quota_share.h"

#include <doctest/doctest.h>

#include "node/types/injected_bugs.h"

namespace brigade::node::quota_share_test {

constexpr Account kAccount(7);
const LedgerId kApi{.limit = "api", .key = {}};

Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}

// 100/s and room for 100, full; renewed all the time.
struct Fixture {
  explicit Fixture(Bug bug = Bug::kNone) : quota(kApi, {.bug = bug}) { open(kAccount); }

  [[nodiscard]] Instant now() const { return {.slow = time, .fast = time}; }
  void open(Account account) {
    quota.share().open(account, time);
    epoch = 0;
    told(100, 100);
  }
  void told(std::int64_t size, std::int64_t granted) {
    quota.share().renew(time + base::seconds(3));
    quota.share().adopt(quota.share().account(),
                        {.ledger = kApi,
                         .rate = Rate::per_second(size),
                         .size = whole(size),
                         .granted = whole(granted),
                         .epoch = Epoch(++epoch)},
                        now(), {});
  }
  void pass(std::int64_t seconds) {
    time += base::seconds(seconds);
    quota.share().renew(time + base::seconds(3));
  }
  // A report every 5 s, and what is answered.
  std::optional<Assignment> report(ProxyId proxy, std::int64_t admitted, std::int64_t refused = 0,
                                   std::int64_t elapsed = 5) {
    quota.report(
        proxy,
        {.admitted = whole(admitted), .refused = whole(refused), .elapsed = base::seconds(elapsed)},
        Rate::per_second(300), now());
    const auto given = quota.assign(proxy, true, now());
    quota.check_invariants();
    return given;
  }

  QuotaShare quota;
  TimePoint time{base::seconds(100)};
  std::uint64_t epoch = 0;
};

TEST_CASE("the first proxy gets most of the share, and a bucket full of tokens taken from it") {
  Fixture one;
  const auto given = one.report(1, 0, 1, 0);
  REQUIRE(given);
  CHECK(given->size == whole(96));
  CHECK(given->rate <= Rate::per_second(96).derated({}));
  CHECK(given->rate > Rate::per_second(95));
  CHECK(one.quota.share().bucket().level() == whole(4));
  CHECK(one.quota.share().bucket().held() == whole(96));
}

TEST_CASE("what a proxy has is told again with its reports, and only then") {
  Fixture one;
  const auto given = one.report(1, 0, 1, 0);
  CHECK_FALSE(one.quota.assign(1, false, one.now()));
  one.pass(5);
  CHECK(one.report(1, 300) == given);
}

TEST_CASE("a proxy that refuses requests gets a small raise with its next report") {
  Fixture one;
  const auto given = one.report(1, 0, 1, 0);
  REQUIRE(given);
  one.told(110, 100);
  CHECK_FALSE(one.quota.assign(1, false, one.now()));
  one.pass(5);
  CHECK(one.report(1, 400) == given);
  one.pass(5);
  const auto raised = one.report(1, 480, 500);
  REQUIRE(raised);
  CHECK(raised->rate > Rate::per_second(104));
  CHECK(raised->size == given->size);
}

TEST_CASE("small raises under noisy demand leave a part for the next proxy") {
  Fixture one;
  const auto report_both = [&](std::int64_t first, std::int64_t second) {
    one.pass(5);
    one.report(1, 1, first);
    one.report(2, 1, second);
  };
  for (int round = 0; round < 8; ++round) {
    report_both(1000, 1000);
  }
  for (int round = 0; round < 4; ++round) {
    report_both(1100, 1000);
    report_both(1100, 1000);
    report_both(1000, 1100);
    report_both(1000, 1100);
  }
  const auto next = one.report(3, 0, 1, 0);
  REQUIRE(next);
  CHECK(next->rate > Rate::per_second(1));
}

TEST_CASE("what is taken from one proxy is there for others when its time is over") {
  Fixture one;
  const auto first = one.report(1, 0, 1, 0);
  REQUIRE(first);
  one.pass(5);
  const auto most = one.report(1, 500);
  REQUIRE(most);
  // Both want as much: the first has less as soon as that is known, the second waits for it.
  const auto rate_of_second = [&] {
    one.pass(5);
    const auto second = one.report(2, 100, 500);
    return second ? second->rate : Rate{};
  };
  REQUIRE(one.report(2, 0, 1, 0));
  Rate second = rate_of_second();
  const auto less = one.report(1, 300, 300);
  REQUIRE(less);
  CHECK(less->rate < most->rate);
  for (int i = 0; i < 3; ++i) {
    CHECK(second + most->rate <= Rate::per_second(100));
    second = rate_of_second();
    one.report(1, 300, 300);
  }
  CHECK(rate_of_second() > Rate::per_second(40));
}

TEST_CASE("a share shrinks to what proxies have, and to its target when their time is over") {
  Fixture one;
  REQUIRE(one.report(1, 0, 1, 0));
  one.told(10, 100);
  REQUIRE(one.quota.share().shrunk());
  CHECK(one.quota.share().shrunk()->size == whole(96));
  CHECK(one.quota.share().shrunk()->rate == Rate::per_second(96));
  one.pass(5);
  const auto less = one.report(1, 300);
  REQUIRE(less);
  CHECK(less->size <= whole(10));
  one.pass(21);
  (void)one.quota.demand_report(one.now());
  one.told(10, 100);
  CHECK(one.quota.share().shrunk()->rate < Rate::per_second(11));
}

TEST_CASE("a proxy that was silent for long begins with a full bucket, which is paid again") {
  Fixture one;
  const auto first = one.report(1, 0, 1, 0);
  one.pass(12);
  const auto again = one.report(1, 100);
  REQUIRE(again);
  CHECK(first->size + again->size <= whole(100));
  one.pass(25);
  // The share refills only from when it notices that both assignments have ended.
  CHECK_FALSE(one.report(1, 300));
  one.pass(5);
  const auto refilled = one.report(1, 300);
  REQUIRE(refilled);
  CHECK(refilled->size > whole(70));
}

TEST_CASE("a proxy that comes from another node keeps what it has while that is better") {
  Fixture one;
  CHECK_FALSE(one.report(1, 5000));
  CHECK(one.quota.demand_report(one.now()).own.demand == Rate{});
  one.pass(5);
  CHECK_FALSE(one.report(1, 5000));
  one.pass(5);
  CHECK(one.report(1, 5000));
  CHECK(one.quota.demand_report(one.now()).own.demand == Rate::per_second(1000));
  // One that has nothing any more waits for nothing.
  CHECK_FALSE(one.report(3, 5000));
  one.pass(5);
  CHECK(one.report(3, 0, 5000));
}

TEST_CASE("under a new session nothing is assigned that is less than what goes on") {
  Fixture one;
  REQUIRE(one.report(1, 0, 1, 0));
  one.quota.share().lapse();
  CHECK_FALSE(one.report(1, 300));
  one.open(Account(9));
  one.told(20, 20);
  one.pass(5);
  CHECK_FALSE(one.report(1, 300));
  one.pass(10);
  CHECK(one.report(1, 300));
}

}  // namespace brigade::node::quota_share_test
