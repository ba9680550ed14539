#include "base/tokens.h"

#include <doctest/doctest.h>

namespace brigade::tokens_test {

using namespace brigade::base;

TEST_SUITE("base/tokens") {
  TEST_CASE("minting rounds down and waiting rounds up") {
    const Rate rate = Rate::per_second(3);
    CHECK(rate.over(Duration(333'333'333)).micro() == 999'999);
    CHECK(rate.time_for(Tokens::whole(1)) == Duration(333'333'334));
    CHECK(rate.over(rate.time_for(Tokens::whole(1))) >= Tokens::whole(1));
  }

  TEST_CASE("what is minted is split exactly, on both sides of what 64 bits hold") {
    for (const int bits : {0, 12, 40, 63, 64, 75, 76, 77, 120}) {
      for (const int beside : {-1, 0, 1, 4095, 4096}) {
        const Wide fractions = (Wide{1} << bits) + beside;
        const Minted minted = Minted::of(fractions);
        CHECK((minted.micro == fractions / Minted::kFractions));
        CHECK((minted.fraction == fractions % Minted::kFractions));
      }
    }
  }

  TEST_CASE("a part of an amount is exact where the product needs more than 64 bits") {
    const Tokens most = Tokens::micro(Tokens::kMaxMicro);
    CHECK(most.scaled(7, 7) == most);
    CHECK(most.scaled(8, 8) == most);
  }

  TEST_CASE("slow rates keep their precision") {
    const Rate daily = Rate::of(Tokens::whole(100'000), std::chrono::hours(24));
    CHECK(daily.over(std::chrono::hours(24)) == Tokens::whole(100'000) - Tokens::micro(1));
  }

  TEST_CASE("a token in a year, or in a hundred, comes in time and never early") {
    for (const std::int64_t days : {1, 30, 365, 36'500}) {
      CAPTURE(days);
      const Duration period = std::chrono::hours(24) * days;
      for (const std::int64_t amount : {1, 3, 7, 100'000}) {
        const Rate rate = Rate::of(Tokens::whole(amount), period);
        CHECK(rate.over(period) <= Tokens::whole(amount));
        CHECK(rate.over(period + milliseconds(1)) >= Tokens::whole(amount) - Tokens::micro(1));
        CHECK(rate.time_for(Tokens::whole(amount)) >= period);
        CHECK(rate.time_for(Tokens::whole(amount)) <= period + milliseconds(1));
        CHECK(rate.over(rate.time_for(Tokens::whole(amount))) >= Tokens::whole(amount));
      }
    }
  }

  TEST_CASE("sums and differences of rates keep their parts") {
    const Rate third = Rate::of(Tokens::whole(1), seconds(3'000'000'000));
    const Rate whole = third + third + third;
    CHECK(third > Rate{});
    CHECK(third < Rate::nano_per_second(1));
    CHECK(whole <= Rate::nano_per_second(1));
    CHECK(whole - third - third == third);
    CHECK(third - whole < Rate{});
    CHECK(third - whole + whole == third);
    CHECK(-(-third) == third);
    CHECK(third.derated(Drift{1000}) < third);
  }

  TEST_CASE("the largest amounts and rates do not overflow") {
    const Rate slow = Rate::of(Tokens::micro(1), std::chrono::hours(24 * 36'500));
    CHECK(slow.time_for(Tokens::micro(Tokens::kMaxMicro)) == Duration::max() - Duration(1));
    const Rate fast = Rate::of(Tokens::micro(Tokens::kMaxMicro - 1), seconds(3600));
    CHECK(fast.time_for(Tokens::micro(Tokens::kMaxMicro)) >= seconds(3600));
    CHECK(Rate::of(Tokens::micro(Tokens::kMaxMicro), milliseconds(1)).derated(Drift{1000}) >
          Rate::per_second(4'000'000'000));
  }

  TEST_CASE("scaling rounds towards minus infinity") {
    CHECK(Tokens::micro(-3).scaled(1, 2).micro() == -2);
    CHECK(Tokens::micro(3).scaled(1, 2).micro() == 1);
    CHECK(Tokens::micro(-3).floor() == -1);
  }

  TEST_CASE("long times saturate instead of overflowing") {
    CHECK(Rate::per_second(1'000'000'000).over(Duration::max()).micro() == Tokens::kMaxMicro);
    CHECK(Rate::nano_per_second(1).time_for(Tokens::micro(Tokens::kMaxMicro)) ==
          Duration::max() - Duration(1));
    CHECK(Rate{}.time_for(Tokens::whole(1)) == Duration::max());
  }

  TEST_CASE("drift bounds are one-sided") {
    const Drift drift{1000};
    CHECK(drift.outlast(seconds(3)) > seconds(3));
    CHECK(drift.derate(seconds(3)) < seconds(3));
  }
}

}  // namespace brigade::tokens_test
