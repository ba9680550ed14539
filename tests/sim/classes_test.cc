// Priority classes of a limit that several machines share: what is kept from a class is not given
// to it, and is there for the others.
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "sim/cluster/world.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::classes_test {

constexpr Tokens kBurst = Tokens::whole(1000);

// A limit that hardly fills up again: what is admitted, was there. Half is kept from `low`.
struct Ranked {
  wire::StoreCodec codec;
  World world;
  TimePoint now = world.now();

  explicit Ranked(std::uint64_t seed, node::Bug bug = node::Bug::kNone)
      : world({.machines = 5, .seed = seed, .bug = bug}, codec) {
    bucket::LimitSpec spec;
    spec.name = "ranked";
    spec.rate = base::Rate::per_second(1);
    spec.burst = kBurst;
    spec.priorities = {{.name = "low", .reserved = 500}};
    spec.spread = bucket::Spread::kYes;  // it fills up slowly
    world.declare(spec);
  }

  // Returns what was admitted.
  Tokens flood(std::size_t machine, const std::string& priority, Duration lasts) {
    const Tokens before = world.totals().admitted;
    world.load({.machine = machine,
                .limit = "ranked",
                .priority = priority,
                .per_second = 500,
                .from = now,
                .until = now + lasts});
    now += lasts;
    CHECK_MESSAGE(world.run(now), world.broken());
    return world.totals().admitted - before;
  }
};

TEST_CASE("a flood of a class gets its part of the burst, and the rest is there for the others") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    CAPTURE(seed);
    Ranked ranked(seed);
    REQUIRE(ranked.world.run(ranked.now += base::seconds(4)));
    const Tokens low = ranked.flood(2, "low", base::seconds(6));
    CHECK(low <= kBurst.scaled(1, 2) + Tokens::whole(11));
    CHECK(low >= kBurst.scaled(48, 100));
    CHECK(ranked.flood(3, "", base::seconds(6)) >= kBurst.scaled(48, 100));
  }
}

TEST_CASE("classes keep within their parts through crashes, partitions and lost messages") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    CAPTURE(seed);
    const auto verdict =
        try_cluster({.seed = seed, .faults = true, .classes = true, .lasts = base::seconds(20)});
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK(verdict.totals.reserved_from > Tokens{});
  }
}

// When a class has had its part everywhere, requests of another one come many at a time.
bool holds_when_many_wait_for_what_is_kept(node::Bug bug, std::uint64_t seed) {
  Ranked ranked(seed, bug);
  REQUIRE(ranked.world.run(ranked.now += base::seconds(4)));
  const auto load = [&](std::size_t machine, const char* priority, Tokens cost, double per_second,
                        Duration lasts) {
    ranked.world.load({.machine = machine,
                       .limit = "ranked",
                       .cost = cost,
                       .priority = priority,
                       .per_second = per_second,
                       .from = ranked.now,
                       .until = ranked.now + lasts});
  };
  for (std::size_t machine = 0; machine < 5; ++machine) {
    load(machine, "low", Tokens::whole(1), 300, base::seconds(3));
  }
  if (!ranked.world.run(ranked.now += base::seconds(3))) {
    return false;
  }
  // There is nothing left for the low class: what comes for the others is not for it.
  load(3, "", Tokens::whole(1), 300, base::seconds(1));
  load(3, "low", Tokens::whole(1), 1000, base::seconds(1));
  return ranked.world.run(ranked.now += base::seconds(1));
}

TEST_CASE("what is kept from a class is not lent to it") {
  CHECK(holds_when_many_wait_for_what_is_kept(node::Bug::kNone, 1));
  CHECK(some_seed([](std::uint64_t seed) {
    return !holds_when_many_wait_for_what_is_kept(node::Bug::kReserveLent, seed);
  }));
}

// When a class has had its part everywhere, its requests come at two machines only, and shares move
// there.
bool holds_when_shares_move(node::Bug bug, std::uint64_t seed) {
  Ranked ranked(seed, bug);
  REQUIRE(ranked.world.run(ranked.now += base::seconds(4)));
  const auto load = [&](std::size_t machine, Duration lasts) {
    ranked.world.load({.machine = machine,
                       .limit = "ranked",
                       .priority = "low",
                       .per_second = 300,
                       .from = ranked.now,
                       .until = ranked.now + lasts});
  };
  for (std::size_t machine = 0; machine < 5; ++machine) {
    load(machine, base::seconds(3));
  }
  if (!ranked.world.run(ranked.now += base::seconds(3))) {
    return false;
  }
  load(0, base::seconds(6));
  load(1, base::seconds(6));
  return ranked.world.run(ranked.now += base::seconds(6));
}

TEST_CASE("tokens that move without the room they lie in are found out") {
  for (const std::uint64_t seed : seeds(1, 5)) {
    CAPTURE(seed);
    CHECK(holds_when_shares_move(node::Bug::kNone, seed));
  }
  for (const auto bug : {node::Bug::kShrinkKeepsTokens, node::Bug::kGrowFromTheTop}) {
    CAPTURE(static_cast<int>(bug));
    CHECK(some_seed([&](std::uint64_t seed) { return !holds_when_shares_move(bug, seed); }));
  }
}

}  // namespace brigade::sim::classes_test
