// A spread limit whose burst is lowered keeps what it has, up to the new burst (protocol 6.4).
#include <algorithm>
#include <cstdint>
#include <utility>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::lowered_test {

constexpr Tokens kLower = Tokens::whole(120);

// What is left of a burst of 240 that becomes one of 120, and what there was before.
std::pair<Tokens, Tokens> lowered(std::uint64_t seed, node::Bug bug = node::Bug::kNone) {
  const wire::StoreCodec codec;
  World world({.machines = 3, .founders = 3, .shards = 4, .seed = seed, .bug = bug}, codec);
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.rate = base::Rate::per_second(4);
  limit.burst = Tokens::whole(240);
  world.declare(limit);
  TimePoint now = world.now();
  while (world.holders("api") < 3) {
    REQUIRE(world.run(now += base::milliseconds(1)));
  }
  now += base::seconds(1);
  world.load({.machine = seed % 3,
              .limit = "api",
              .cost = Tokens::whole(120),
              .per_second = 50,
              .from = now,
              .until = now + base::milliseconds(20)});
  REQUIRE(world.run(now += base::milliseconds(500 + 700 * (seed % 4))));
  const Tokens before = world.tokens_of("api");
  limit.burst = kLower;
  world.change(limit);
  REQUIRE(world.run(now + base::seconds(3)));
  return {world.tokens_of("api"), before};
}

TEST_CASE("a burst that is lowered keeps its tokens, wherever they are, and no more") {
  for (const std::uint64_t seed : seeds(1, 24)) {
    CAPTURE(seed);
    const auto [after, before] = lowered(seed);
    CHECK(after + Tokens::micro(100) >= std::min(before, kLower));
    CHECK(after <= kLower);
  }
}

TEST_CASE("a lower limit that takes nothing back is noticed") {
  int tried = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    const auto [after, before] = lowered(seed, node::Bug::kNeverLowered);
    if (before > kLower) {  // else the clients of this seed have left nothing to take back
      CAPTURE(seed);
      CHECK(after > kLower);
      ++tried;
    }
  }
  CHECK(tried > 0);
}

}  // namespace brigade::sim::lowered_test
