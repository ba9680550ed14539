#include "bucket/refusal_counter.h"

#include <deque>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::bucket {
namespace {

constexpr BanSpec kThreeAMinute{.after = 3, .within = base::seconds(60), .lasts = base::seconds(9)};

base::KeyHash refused_key(std::uint64_t number) {
  return {.high = number + 1, .low = number};
}

base::TimePoint second(std::int64_t number) {
  return base::TimePoint(base::seconds(number));
}

TEST_CASE("refusal counter: the window slides, and a ban starts the count again") {
  RefusalCounter counter(8);
  const auto refuse = [&](std::int64_t at) {
    return counter.count(refused_key(1), kThreeAMinute, second(at));
  };
  CHECK_FALSE(refuse(0));
  CHECK_FALSE(refuse(50));
  CHECK_FALSE(refuse(60));  // the first has stopped counting
  CHECK(refuse(70));
  CHECK_FALSE(refuse(80));
  counter.forget(refused_key(1));
  CHECK_FALSE(refuse(81));
  CHECK_FALSE(refuse(82));
  CHECK(refuse(83));
}

TEST_CASE("refusal counter: it agrees with a list of all refusals, within its stated error") {
  for (const std::uint32_t after : {1U, 5U, 32U, 33U, 200U}) {
    const BanSpec ban{.after = after, .within = base::seconds(64), .lasts = base::seconds(1)};
    const base::Duration sure = after <= 32 ? ban.within : base::seconds(62);
    RefusalCounter counter(1);
    base::Prng rng(after);
    std::deque<base::TimePoint> all;
    base::TimePoint now;
    int bans = 0;
    for (int i = 0; i < 5000; ++i) {
      now += base::milliseconds(static_cast<std::int64_t>(rng.next() % (135'000 / after)));
      all.push_back(now);
      const auto reached_in = [&](base::Duration span) {
        return all.size() >= after && now - all[all.size() - after] < span;
      };
      if (counter.count(refused_key(1), ban, now)) {
        REQUIRE(reached_in(ban.within));
        all.clear();
        ++bans;
      } else {
        REQUIRE_FALSE(reached_in(sure));
      }
    }
    CHECK(bans > 0);
  }
}

TEST_CASE("refusal counter: a flood of new keys is bounded and spares a persistent key") {
  RefusalCounter counter(16);
  counter.count(refused_key(0), kThreeAMinute, second(0));
  counter.count(refused_key(0), kThreeAMinute, second(0));
  for (std::uint64_t i = 1; i < 1000; ++i) {
    CHECK_FALSE(counter.count(refused_key(i), kThreeAMinute, second(1)));
  }
  CHECK(counter.keys() == 16);
  CHECK(counter.count(refused_key(0), kThreeAMinute, second(2)));
}

TEST_CASE("refusal counter: keys whose refusals have stopped counting make room first") {
  RefusalCounter counter(2);
  counter.count(refused_key(0), kThreeAMinute, second(0));
  counter.count(refused_key(0), kThreeAMinute, second(0));
  for (int round = 1; round <= 3; ++round) {
    CHECK(counter.count(refused_key(1), kThreeAMinute, second(100)) == (round == 3));
    CHECK(counter.count(refused_key(2), kThreeAMinute, second(100)) == (round == 3));
  }
}

TEST_CASE("refusal counter: another counter goes on from a list, on its own clock") {
  RefusalCounter first(8);
  first.count(refused_key(1), kThreeAMinute, second(0));
  first.count(refused_key(2), kThreeAMinute, second(0));
  first.count(refused_key(2), kThreeAMinute, second(30));
  const auto listed = first.list(2, second(40));
  REQUIRE(listed.size() == 2);
  for (const std::int64_t later : {19, 20}) {
    RefusalCounter next(8);
    next.load(listed, second(1000));
    CHECK(next.keys() == 1);
    CHECK(next.count(refused_key(2), kThreeAMinute, second(1000 + later)) == (later < 20));
  }
}

}  // namespace
}  // namespace brigade::bucket
