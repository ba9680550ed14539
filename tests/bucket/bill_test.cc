#include "bucket/bill.h"

#include <cstdint>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::bucket::bill_test {
namespace {

using base::Tokens;

struct Call {
  CounterMark mark;
  std::int64_t estimate = 0;
};

// One key of a monthly quota of 1000.
struct Customer {
  explicit Customer(std::int64_t overage = 0) {
    policy.window = Window::kMonth;
    policy.charges = true;
    policy.overage = Tokens::whole(overage);
    policy.notify_at = {kCreditThreshold, 80, 100};
    policy.set_quota(Tokens::whole(1000));
  }

  Bill bill() { return {counter, policy, age, unsettled}; }
  void take(std::int64_t cost) { bill().count(Tokens::whole(cost), Counting::kTake); }
  Call reserve(std::int64_t estimate) {
    const Call call{bill().reserve(Tokens::whole(estimate), Counting::kTake), estimate};
    unsettled.present += Tokens::whole(estimate);
    return call;
  }
  void settle(const Call& call, std::int64_t actual) {
    bill().settle(call.mark, Tokens::whole(call.estimate), Tokens::whole(actual));
    (call.mark.period == age.period ? unsettled.present : unsettled.previous) -=
        Tokens::whole(call.estimate);
  }
  void top_up(std::int64_t amount, bool this_window = false) {
    counter.top_up(Tokens::whole(amount), this_window);
  }
  void begin_window() {
    age = age.next();
    counter = counter.at(age);
    unsettled = {.previous = unsettled.present + unsettled.previous};
  }
  [[nodiscard]] bool fits(std::int64_t cost) const {
    return counter.fits(policy, age, Tokens::whole(cost), {});
  }

  LimitSpec policy;
  CounterAge age;
  Counter counter = Counter().at(age);
  Bill::Unsettled unsettled;
};

std::int64_t below(base::Prng& rng, std::int64_t bound) {
  return static_cast<std::int64_t>(rng.below(static_cast<std::uint64_t>(bound)));
}

// Overlapping calls that use nothing, less than their estimate, or more. Returns their sum.
// With `window_ends`, the last ones are settled in the next window.
std::int64_t make_calls(Customer& key, base::Prng& rng, bool window_ends) {
  std::vector<Call> open;
  std::int64_t total = 0;
  for (int step = 0; step < 20 || !open.empty(); ++step) {
    if (const std::int64_t estimate = below(rng, 900); step < 20 && rng.below(2) == 0) {
      if (key.fits(estimate)) {
        open.push_back(key.reserve(estimate));
      }
    } else if (step >= 20 && window_ends && key.age == CounterAge()) {
      key.begin_window();
    } else if (!open.empty()) {
      rng.shuffle(open);
      const std::int64_t actual =
          rng.below(3) == 0 ? 0 : below(rng, rng.below(9) == 0 ? 2500 : 400);
      key.settle(open.back(), actual);
      open.pop_back();
      total += actual;
    }
  }
  return total;
}

TEST_CASE("in any order of calls, the bill is that of one charge of their sum") {
  for (std::uint64_t seed = 1; seed <= 3000; ++seed) {
    CAPTURE(seed);
    base::Prng rng(seed);
    Customer key(below(rng, 3) * 700);
    key.top_up(below(rng, 2) * 300, true);
    key.top_up(below(rng, 2) * 500);
    Customer once = key;
    once.bill().count(Tokens::whole(make_calls(key, rng, seed % 2 == 0)), Counting::kCharge);
    if (key.age != once.age) {
      once.begin_window();
    }
    REQUIRE(key.counter.previous == once.counter.previous);
    REQUIRE(key.counter.purse->previous == once.counter.purse->previous);
    REQUIRE(key.counter.used == once.counter.used);
    REQUIRE(key.counter.purse->drawn == once.counter.purse->drawn);
    REQUIRE(key.counter.purse->room({}) == once.counter.purse->room({}));
    REQUIRE(key.counter.spent == once.counter.spent);
    REQUIRE(key.counter.debt == once.counter.debt);
    REQUIRE(key.counter.purse->calls == OpenUse());
    REQUIRE(key.counter.noticed == once.counter.noticed);
  }
}

TEST_CASE("a call that is refunded in full changes no bill, also after a top-up or a new plan") {
  Customer key(500);
  key.take(1100);
  SUBCASE("a top-up") {
    key.top_up(1000);
  }
  SUBCASE("a larger plan") {
    key.policy.set_quota(Tokens::whole(5000));
    key.policy.plan = 7;
  }
  const Counter before = key.counter;
  key.settle(key.reserve(300), 0);
  CHECK(key.counter.used == before.used);
  CHECK(key.counter.terms() == before.terms());
  CHECK(*key.counter.purse == *before.purse);
}

TEST_CASE("a top-up between overlapping calls leaves no overage below the quota") {
  Customer key(500);
  const Call first = key.reserve(900);
  const Call second = key.reserve(400);
  key.top_up(100);
  key.settle(first, 100);
  key.settle(second, 400);
  CHECK(key.counter.purse->drawn == Drawn());
  CHECK(key.counter.spent == Tokens::whole(500));
}

TEST_CASE("calls that end after their window correct its bill, and not the next one") {
  Customer key(500);
  key.top_up(100);
  const Call first = key.reserve(900);
  const Call second = key.reserve(400);
  key.begin_window();
  CHECK(key.counter.purse->calls.previous_open == Tokens::whole(1300));
  key.settle(first, 100);
  CHECK(key.counter.purse->previous == Drawn());
  CHECK(key.counter.purse->credit == Tokens::whole(100));
  key.settle(second, 1150);
  CHECK(key.counter.previous == Tokens::whole(1250));
  CHECK(key.counter.purse->previous ==
        Drawn{.credit = Tokens::whole(100), .overage = Tokens::whole(150)});
  CHECK(key.counter.used + key.counter.spent == Tokens{});
  CHECK(key.counter.purse->calls == OpenUse());
}

TEST_CASE("a late excess does not cancel a debt that arose under a lowered quota") {
  Customer key;
  const Call early = key.reserve(120);
  const Call late = key.reserve(1);
  key.policy.set_quota(Tokens::whole(100));
  key.settle(early, 150);
  key.begin_window();
  REQUIRE(key.counter.spent > Tokens{});
  const Tokens debt = key.counter.spent;
  key.settle(late, 3);
  CHECK(key.counter.spent >= debt);
  CHECK(key.counter.previous == Tokens::whole(153));
}

TEST_CASE("credit that is removed during a call stays removed, and later credit is kept") {
  Customer key;
  key.take(1000);
  key.top_up(1000);
  const Call call = key.reserve(800);
  key.top_up(-1000);
  key.settle(call, 50);
  CHECK(key.counter.purse->credit == Tokens{});
  key.top_up(200);
  key.settle(key.reserve(100), 0);
  CHECK(key.counter.purse->credit == Tokens::whole(200));
}

TEST_CASE("credit gives one notice for each top-up, when its use is settled") {
  Customer key;
  key.take(1000);
  key.top_up(100);
  key.settle(key.reserve(100), 40);
  CHECK(key.counter.purse->credit_notices == 0);
  key.take(55);
  CHECK(key.bill().notice_refusal(Tokens::whole(10)));
  key.take(5);
  CHECK(key.counter.purse->credit_notices == 1);
  key.top_up(10);
  key.take(10);
  CHECK(key.counter.purse->credit_notices == 2);
}

TEST_CASE("a refusal under a smaller plan gives its notice, and the larger plan its own") {
  Customer key;
  key.take(600);
  key.policy.set_quota(Tokens::whole(100));
  CHECK(key.bill().notice_refusal(Tokens::whole(1)));
  CHECK(key.counter.quota == Tokens::whole(1000));
  CHECK(key.counter.noticed_quota() == Tokens::whole(100));
  key.policy.set_quota(Tokens::whole(1000));
  key.take(250);
  CHECK(key.counter.noticed == 80);
  CHECK(key.counter.rearmed == 1);
}

}  // namespace
}  // namespace brigade::bucket::bill_test
