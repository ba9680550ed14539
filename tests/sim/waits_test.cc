// A client of a spread limit that comes back when it was told to (protocol 6.6).
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "bucket/limit_kind.h"
#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::waits_test {

enum class Variant : std::uint8_t { kPlain, kLowClass, kMaxMin, kNoLending };

struct Case {
  std::int64_t rate;
  std::int64_t burst;
  std::int64_t cost;
  std::size_t nodes;
  Variant variant = Variant::kPlain;
};

constexpr bucket::Permille kReserved = 300;
constexpr int kRetries = 12;

struct Cluster {
  Case terms;
  wire::StoreCodec codec;
  World world;
  Prng rng{1};

  explicit Cluster(const Case& one)
      : terms(one),
        world({.machines = one.nodes,
               .founders = std::min<std::size_t>(one.nodes, 5),
               .shards = 1,
               .looks_every = 16,
               .faults = {.delay_max = std::chrono::microseconds(300)}},
              codec) {
    bucket::LimitSpec limit;
    limit.name = "api";
    limit.rate = base::Rate::per_second(one.rate);
    limit.burst = Tokens::whole(one.burst);
    limit.lend.enabled = one.variant != Variant::kNoLending;
    if (one.variant == Variant::kLowClass) {
      limit.priorities = {{.name = "high", .reserved = 0}, {.name = "low", .reserved = kReserved}};
    }
    if (one.variant == Variant::kMaxMin) {
      limit.fairness = bucket::Fairness::kMaxMin;
    }
    REQUIRE(bucket::kind_of(limit) == bucket::LimitKind::kSpread);
    world.declare(limit);
    sleep(base::seconds(6));
  }

  // Runs the world until the answer has come.
  node::Decision ask(std::size_t machine, const std::string& priority) {
    const TimePoint asked = world.now();
    const std::uint64_t before = world.totals().answers;
    world.load({.machine = machine,
                .limit = "api",
                .cost = Tokens::whole(terms.cost),
                .priority = priority,
                .per_second = 1,
                .from = asked,
                .until = asked + Duration(1)});
    for (int step = 0; world.totals().answers == before; ++step) {
      REQUIRE(step < 1000);
      REQUIRE_MESSAGE(world.run(asked + std::chrono::microseconds(100) * step), world.broken());
    }
    return world.last_decision();
  }
  node::Decision ask(std::size_t machine) {
    return ask(machine, terms.variant == Variant::kLowClass ? "low" : "");
  }
  // Asks until it is refused, and returns the wait.
  Duration use_up(std::size_t machine) {
    node::Decision decision = ask(machine);
    while (decision.admitted()) {
      decision = ask(machine);
    }
    REQUIRE(decision.verdict == node::Verdict::kRefused);
    return decision.retry_after;
  }
  void sleep(Duration time) {
    const TimePoint until = world.now() + time;
    // An empty load stops the clock there.
    world.load({.limit = "api", .per_second = 1, .from = until, .until = until});
    REQUIRE_MESSAGE(world.run(until), world.broken());
  }
  // So many requests per second at each node, for so long.
  void overload(double per_second, Duration lasts) {
    for (std::size_t machine = 0; machine < terms.nodes; ++machine) {
      world.load({.machine = machine,
                  .limit = "api",
                  .cost = Tokens::whole(terms.cost),
                  .per_second = per_second,
                  .from = world.now(),
                  .until = world.now() + lasts});
    }
    sleep(lasts);
  }
  std::size_t any_node() { return rng.below(terms.nodes); }
};

void check_retries(const Case& one) {
  INFO(one.rate, "/s, burst ", one.burst, ", cost ", one.cost, ", nodes ", one.nodes, ", variant ",
       static_cast<int>(one.variant));
  Cluster cluster(one);
  const bool lends = one.variant != Variant::kNoLending;
  const Duration refill = base::Rate::per_second(one.rate).time_for(Tokens::whole(one.cost));
  const Duration longest = refill + refill / 4 + base::milliseconds(60);
  // The client stays at one node, then retries where it was refused, then anywhere, then late.
  for (int i = 0; i < (lends ? 4 : 1) * kRetries; ++i) {
    CAPTURE(i);
    const int phase = i / kRetries;
    const std::size_t refused_at = phase == 0 ? 0 : cluster.any_node();
    const Duration wait = cluster.use_up(refused_at);
    CHECK((!lends || wait <= longest));
    cluster.sleep(wait + (phase == 3 ? base::milliseconds(1 << (i % 9)) : Duration{0}));
    CHECK(cluster.ask(phase < 2 ? refused_at : cluster.any_node()).admitted());
  }
}

TEST_CASE("a request that comes back when it was told, or later, is admitted at any node") {
  for (const std::size_t nodes : {1U, 3U, 5U}) {
    for (const Variant variant : {Variant::kPlain, Variant::kLowClass, Variant::kMaxMin}) {
      check_retries({10, 100, 1, nodes, variant});
      check_retries({100, 100, 10, nodes, variant});
      check_retries({10'000, 1000, 400, nodes, variant});
    }
    check_retries({100, 100, 1, nodes});
    check_retries({100, 100, 60, nodes});
    check_retries({1000, 1000, 50, nodes});
    check_retries({10'000, 100, 1, nodes});
    check_retries({10'000, 100, 80, nodes});
    check_retries({10'000, 10'000, 100, nodes});
  }
}

TEST_CASE("a node collects from more peers than one round asks") {
  check_retries({1000, 100, 50, 19});
}

TEST_CASE("without lending, a client that stays at its node is admitted when it was told") {
  for (const std::size_t nodes : {1U, 3U, 5U}) {
    check_retries({10, 100, 1, nodes, Variant::kNoLending});
    check_retries({100, 100, 10, nodes, Variant::kNoLending});
    check_retries({10'000, 10'000, 100, nodes, Variant::kNoLending});
  }
}

TEST_CASE("a client that stays at its node gets the whole burst again and again") {
  Cluster cluster({100, 100, 100, 3});
  for (int i = 0; i < kRetries; ++i) {
    cluster.sleep(cluster.use_up(0));
    CHECK(cluster.ask(0).admitted());
  }
}

TEST_CASE("the wait of a low class includes the reserve that a higher class has spent") {
  Cluster cluster({100, 100, 5, 3, Variant::kLowClass});
  for (int i = 0; i < kRetries; ++i) {
    const std::size_t high_at = cluster.any_node();
    while (cluster.ask(high_at, "high").admitted()) {
    }
    const std::size_t low_at = cluster.any_node();
    cluster.sleep(cluster.use_up(low_at));
    CHECK(cluster.ask(low_at).admitted());
  }
}

TEST_CASE("a node at which clients compete collects seldom, and its waits are still long enough") {
  Cluster cluster({100, 100, 1, 5});
  cluster.overload(200, base::seconds(3));
  const std::uint64_t before = cluster.world.totals().messages;
  cluster.overload(200, base::seconds(4));
  CHECK(cluster.world.totals().messages - before < 4 * 1000);  // 2300/s without time slots
  for (int i = 0; i < kRetries; ++i) {
    cluster.overload(200, base::milliseconds(500));
    cluster.sleep(base::milliseconds(5));  // until the last of those has its answer
    const std::size_t machine = cluster.any_node();
    cluster.sleep(cluster.use_up(machine));
    CHECK(cluster.ask(machine).admitted());
  }
}

}  // namespace brigade::sim::waits_test
