#include "bucket/counter.h"

#include <cstdint>

#include <doctest/doctest.h>

namespace brigade::bucket::counter_test {
namespace {

using base::Tokens;

// One key of a monthly quota of 1000.
struct Customer {
  explicit Customer(bool charges = false) {
    policy.window = Window::kMonth;
    policy.charges = charges;
    give(1000);
  }

  void give(std::int64_t quota) { policy.set_quota(Tokens::whole(quota)); }
  // Returns what the quota did not take.
  std::int64_t take(std::int64_t cost) {
    return counter.take(policy, age, Tokens::whole(cost)).floor();
  }
  void settle(const CounterMark& made, std::int64_t unused) {
    counter.settle(made, Tokens::whole(-unused),
                   counter.refunds(made) ? Tokens::whole(unused) : Tokens{});
  }
  void begin_windows(std::uint32_t count) {
    age = {.period = age.period + count, .epoch = age.epoch};
    counter = counter.at(age);
  }
  [[nodiscard]] std::int64_t left() const { return counter.left(policy, age).floor(); }
  [[nodiscard]] bool fits(std::int64_t cost, std::int64_t floor = 0) const {
    return counter.fits(policy, age, Tokens::whole(cost), Tokens::whole(floor));
  }

  LimitSpec policy;
  CounterAge age;
  Counter counter = Counter().at(age);
};

TEST_CASE("a counter keeps what was spent under any quota, and a downgrade makes no debt") {
  Customer key(true);
  key.give(5000);
  CHECK(key.take(4000) == 0);
  key.give(1000);
  CHECK(key.left() == 0);
  CHECK_FALSE(key.fits(0));
  key.give(5000);
  CHECK(key.left() == 1000);
  CHECK(key.fits(900, 100));
  CHECK_FALSE(key.fits(901, 100));
  key.give(1000);
  key.begin_windows(1);
  CHECK(key.left() == 1000);
  CHECK(key.counter.previous == Tokens::whole(4000));
}

TEST_CASE("a charge is billed in full, and up to one quota of it is a debt for one window") {
  Customer key(true);
  CHECK(key.take(50'000) == 48'000);
  CHECK(key.counter.used == Tokens::whole(50'000));
  CHECK(key.left() == -1000);
  SUBCASE("the next window pays it") {
    key.begin_windows(1);
    CHECK(key.left() == 0);
    key.begin_windows(1);
    CHECK(key.left() == 1000);
  }
  SUBCASE("also if nobody saw that window") {
    key.begin_windows(2);
    CHECK(key.counter.is_blank());
  }
  SUBCASE("a spend under a larger quota cancels it") {
    key.give(5000);
    key.take(1);
    key.begin_windows(1);
    CHECK(key.left() == 5000);
  }
}

TEST_CASE("a blocked key's charge is counted, and makes no debt") {
  Customer key(true);
  key.policy.rate = {};
  CHECK_FALSE(key.fits(0));
  CHECK(key.take(1300) == 0);
  key.give(2000);
  CHECK(key.left() == 700);
  key.begin_windows(1);
  CHECK(key.left() == 2000);
}

TEST_CASE("a refund lowers the bill of its own window, and the quota only within it") {
  Customer key;
  key.take(400);
  const CounterMark made = key.counter.mark();
  SUBCASE("in the same window") {
    key.settle(made, 300);
    CHECK(key.left() == 900);
  }
  SUBCASE("after a reset") {
    key.counter.reset(key.age);
    key.take(5);
    key.settle(made, 300);
    CHECK(key.left() == 995);
    CHECK(key.counter.used == Tokens::whole(105));
  }
  SUBCASE("in the next window") {
    key.begin_windows(1);
    key.take(500);
    key.settle(made, 300);
    CHECK(key.left() == 500);
    CHECK(key.counter.previous == Tokens::whole(100));
  }
}

TEST_CASE("crashes withhold whole tokens of the present quota, until a reset or the next window") {
  Customer key;
  key.take(100);
  key.age.lost = 3;
  CHECK(key.left() == 885);
  key.give(150);
  CHECK(key.left() == 48);
  key.counter.reset(key.age);
  CHECK(key.left() == 150);
  key.give(1000);
  ++key.age.lost;
  CHECK(key.left() == 995);
  key.begin_windows(1);
  CHECK(key.left() == 1000);
}

TEST_CASE("credit is spent after the quota, the window's first, and only lasting credit stays") {
  Customer key;
  key.counter.top_up(Tokens::whole(500), false);
  key.counter.top_up(Tokens::whole(50), true);
  CHECK(key.fits(1550));
  key.take(1250);
  CHECK(key.counter.purse->drawn ==
        Drawn{.window_credit = Tokens::whole(50), .credit = Tokens::whole(200)});
  key.counter.top_up(Tokens::whole(70), true);
  key.begin_windows(1);
  CHECK(key.left() == 1300);
  CHECK(key.counter.purse->previous.total() == Tokens::whole(250));
  key.counter.top_up(Tokens::whole(-400), false);
  key.begin_windows(2);
  CHECK(key.counter.is_blank());
}

TEST_CASE("a downgrade swallows no credit") {
  Customer key;
  key.give(5000);
  key.take(3000);
  key.give(1000);
  key.counter.top_up(Tokens::whole(500), false);
  CHECK(key.left() == 500);
}

TEST_CASE("what a crash withholds comes off the end, and a refund returns overage first") {
  Customer key;
  key.policy.overage = Tokens::whole(100);
  key.age.lost = 1;
  key.take(990);
  const Purse before = *key.counter.purse;
  CHECK_FALSE(key.fits(106));
  key.take(105);
  CHECK(key.counter.purse->drawn.overage == Tokens::whole(95));
  key.settle(key.counter.mark_since(before, Counting::kTake), 100);
  CHECK(key.counter.purse->drawn.overage == Tokens{});
  CHECK(key.counter.spent == Tokens::whole(995));
}

TEST_CASE("a new epoch voids the bills and refills nothing") {
  Customer key;
  key.take(300);
  ++key.age.epoch;
  key.counter = key.counter.at(key.age);
  CHECK(key.counter.used == Tokens{});
  CHECK(key.left() == 700);
}

}  // namespace
}  // namespace brigade::bucket::counter_test
