#include "bucket/heavy_hitters.h"

#include <algorithm>
#include <map>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::bucket::heavy_hitters_test {

TEST_CASE("the names that come most are found among many, and counts are wrong by what is said") {
  HeavyHitters some;
  std::map<std::uint64_t, std::uint64_t> counted;
  std::uint64_t total = 0;
  base::Prng rng(1);
  for (int i = 0; i < 100'000; ++i) {
    // Three of ten are one of five names, the others one of a million.
    const std::uint64_t name = rng.below(10) < 3 ? 1 + rng.below(5) : 1000 + rng.below(1'000'000);
    const std::uint64_t times = i % 100 == 0 ? 1 + rng.below(50) : 1;
    counted[name] += times;
    total += times;
    some.add({.high = name, .low = name}, std::to_string(name), times);
  }
  CHECK(some.all().size() == HeavyHitters::kMost);
  for (const HeavyHitters::One& one : some.all()) {
    const std::uint64_t truly = counted[one.name.low];
    CHECK(one.count >= truly);
    CHECK(one.count - one.over <= truly);
    CHECK(one.text == std::to_string(one.name.low));
  }
  for (std::uint64_t name = 1; name <= 5; ++name) {
    CHECK(std::any_of(some.all().begin(), some.all().end(),
                      [&](const HeavyHitters::One& one) { return one.name.low == name; }));
  }
  CHECK(some.most_missed() <= total / HeavyHitters::kMost);
  CHECK(std::is_sorted(some.all().begin(), some.all().end(),
                       [](const auto& a, const auto& b) { return a.count > b.count; }));
}

TEST_CASE("few names are counted exactly, and long ones are cut") {
  HeavyHitters some;
  const std::string kept = std::string(HeavyHitters::kTextMax - 1, 'x') + "\xC3\xA9";
  const std::string text = kept + "tail";
  some.add({.high = 1, .low = 2}, text);
  some.add({.high = 1, .low = 2}, text);
  REQUIRE(some.all().size() == 1);
  CHECK(some.all()[0].count == 2);
  CHECK(some.all()[0].over == 0);
  CHECK(some.all()[0].text == kept + "...");
  const std::string longest(HeavyHitters::kTextMax, 'y');
  some.add({.high = 1, .low = 3}, longest);
  CHECK(some.all()[1].text == longest);
  CHECK(some.most_missed() == 0);
}

}  // namespace brigade::bucket::heavy_hitters_test
