// Rates that adapt (protocol 10): the bound under random factors, and the loop from outcomes to
// prices in a whole cluster.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::prices_test {

TEST_CASE("the bound holds under all faults, whatever the factors are") {
  for (const std::uint64_t seed : seeds(1, 3)) {
    const auto verdict =
        try_cluster({.seed = seed, .faults = seed > 1, .prices = true, .lasts = base::seconds(8)});
    CAPTURE(seed);
    CHECK_MESSAGE(verdict.held, verdict.broken);
    CHECK_MESSAGE(verdict.stalled.empty(), verdict.stalled);
    if (seed == 1) {
      CHECK(verdict.totals.refunded > Tokens{});
      for (const auto& [limit, counted] : verdict.totals.limits) {
        CHECK_MESSAGE(counted.admitted > Tokens{}, limit);
      }
    }
  }
}

TEST_CASE("injected bugs of prices are caught") {
  for (const char* name : {"factor-above-one", "refund-at-another-price"}) {
    CAPTURE(name);
    const auto bug = bug_named(name);
    REQUIRE(bug);
    CHECK(caught({.faults = true, .prices = true, .bug = *bug, .lasts = base::seconds(12)}));
  }
}

// Three nodes with skewed demand for 300 tokens a second, in front of a service that takes fewer.
class Upstream {
 public:
  static constexpr std::size_t kMachines = 3;

  Upstream(std::int64_t burst, const char* watch, Duration term)
      : world_({.machines = kMachines, .founders = kMachines, .bms_term = term, .looks_every = 64},
               codec_) {
    spec_.name = "partner";
    spec_.rate = base::Rate::per_second(1000);
    spec_.burst = Tokens::whole(burst);
    spec_.adapt = {.min_rate = {.amount = Tokens::whole(10), .period = base::seconds(1)},
                   .watch = watch};
    world_.declare(spec_);
    REQUIRE(world_.run(now_));
  }

  void add_clients(std::int64_t cost) {
    for (const auto& [machine, demand] : {std::pair(0U, 200.0), {1, 70}, {2, 30}}) {
      world_.load({.machine = machine,
                   .limit = spec_.name,
                   .cost = Tokens::whole(cost),
                   .per_second = demand / static_cast<double>(cost),
                   .from = now_,
                   .until = now_ + base::seconds(1000)});
    }
    cost_ = static_cast<double>(cost);
  }
  void add_proxy() {
    world_.add_proxy({.machine = 1,
                      .limit = spec_.name,
                      .per_second = 300,
                      .from = now_,
                      .until = now_ + base::seconds(1000)});
  }

  // Returns the tokens admitted per second. The service can take `capacity` of them.
  double run(std::int64_t seconds, double capacity) {
    const double before = admitted();
    for (std::int64_t step = 0; step < 4 * seconds; ++step) {
      const double earlier = admitted();
      now_ += base::milliseconds(250);
      REQUIRE_MESSAGE(world_.run(now_), world_.broken());
      tell(admitted() - earlier, capacity / 4);
    }
    return (admitted() - before) / static_cast<double>(seconds);
  }
  World& world() { return world_; }

 private:
  [[nodiscard]] double admitted() const { return world_.totals().admitted.as_double(); }

  void tell(double tokens, double capacity) {
    if (!spec_.adapt.watch.empty()) {
      world_.at_node(2, [&](node::Node& node, Instant now) {
        node.watched(spec_.adapt.watch,
                     {.problem = {}, .load = {.cpu = std::min(1.0, tokens / capacity)}}, now);
      });
      return;
    }
    quota_ = std::min(2 * capacity, quota_ + capacity);
    std::vector<node::Completion> ended(static_cast<std::size_t>(std::lround(tokens / cost_)));
    for (node::Completion& one : ended) {
      const bool fits = quota_ >= cost_;
      quota_ -= fits ? cost_ : 0;
      one = {.outcome = fits ? bucket::Outcome::kOk : bucket::Outcome::kOverload,
             .latency = base::milliseconds(20)};
    }
    world_.at_node(0, [&](node::Node& node, Instant now) { node.report(spec_.name, ended, now); });
  }

  wire::StoreCodec codec_;
  World world_;
  TimePoint now_ = world_.now() + base::seconds(4);
  bucket::LimitSpec spec_;
  double cost_ = 1;
  double quota_ = 0;
};

doctest::Approx near(double rate) {
  return doctest::Approx(rate).epsilon(0.2);
}

TEST_CASE("the rate finds an upstream's quota while leaders rotate") {
  // Spread, in memory, with a burst too small for the price, and with costs.
  for (const auto& [burst, cost] : {std::pair(200, 1), {90, 1}, {2, 1}, {400, 3}}) {
    CAPTURE(burst);
    Upstream upstream(burst, "", base::seconds(6));
    upstream.add_clients(cost);
    upstream.run(10, 150);
    CHECK(upstream.run(8, 150) == near(150));
    upstream.run(6, 60);
    CHECK(upstream.run(24, 60) == near(60));  // the mean of several swings
  }
}

TEST_CASE("a spread limit on many nodes admits its floor, whose price is larger than a share") {
  constexpr std::size_t kMany = 16;
  const wire::StoreCodec codec;
  World world({.machines = kMany, .shards = 1, .looks_every = 256}, codec);
  bucket::LimitSpec spec;
  spec.name = "partner";
  spec.rate = base::Rate::per_second(1000);
  spec.burst = Tokens::whole(100);
  spec.adapt.min_rate = {.amount = Tokens::whole(50), .period = base::seconds(1)};
  world.declare(spec);
  const TimePoint begin = world.now() + base::seconds(4);
  const TimePoint end = begin + base::seconds(10);
  world.load({.limit = spec.name, .per_second = 300, .around = true, .from = begin, .until = end});
  REQUIRE(world.run(begin + base::seconds(4)));
  const Tokens before = world.totals().admitted;
  REQUIRE(world.run(end));
  CHECK((world.totals().admitted - before).as_double() / 6 == near(50));
}

TEST_CASE("what was learned outlives a crash of every node in turn") {
  Upstream upstream(200, "", Duration{0});
  upstream.add_clients(1);
  upstream.run(12, 200);
  // The reports end here. A leader that saw that would take it for a stall, so it crashes first.
  const std::size_t leader = upstream.world().leader(node::ShardId(0)).value_or(0);
  for (std::size_t i = 0; i < Upstream::kMachines; ++i) {
    const std::size_t machine = (leader + i) % Upstream::kMachines;
    upstream.world().crash(machine);
    upstream.world().restart(machine);
    REQUIRE(upstream.world().run(upstream.world().now() + base::seconds(5)));
  }
  for (std::size_t machine = 0; machine < Upstream::kMachines; ++machine) {
    double price = 0;
    upstream.world().at_node(machine, [&](node::Node& node, Instant) {
      price = node.price({.limit = "partner"}).as_double();
    });
    CHECK(1000 / price == doctest::Approx(200).epsilon(0.35));  // it started at 50
  }
}

TEST_CASE("a watched service's CPU sets the rate of clients and of proxies") {
  for (const bool proxy : {false, true}) {
    CAPTURE(proxy);
    Upstream upstream(200, "db", base::seconds(6));
    proxy ? upstream.add_proxy() : upstream.add_clients(1);
    upstream.run(14, 200);
    CHECK(upstream.run(8, 200) == near(175));
    upstream.run(4, 80);
    CHECK(upstream.run(8, 80) == near(70));
  }
}

}  // namespace brigade::sim::prices_test
