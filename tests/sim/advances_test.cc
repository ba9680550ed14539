// Regional limits with one node in each of three regions (protocol 6.24). The mixed world adds
// deputies, and every other feature.
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "sim/cluster/checkers/checkers.h"
#include "sim/cluster/world.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::advances_test {
namespace {

using base::milliseconds;
using base::seconds;
using node::Bug;

constexpr std::int64_t kMidnightMs = 20'454 * bucket::kMsPerDay;

bucket::LimitSpec regional(std::int64_t burst, Duration fills_in) {
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.per_key = limit.regional = true;
  limit.burst = Tokens::whole(burst);
  limit.set_rate({.amount = limit.burst, .period = fills_in});
  return limit;
}

bucket::LimitSpec quota(std::int64_t tokens) {
  bucket::LimitSpec limit = regional(tokens, seconds(1));
  limit.window = bucket::Window::kDay;
  limit.set_quota(limit.burst);
  return limit;
}

struct Customers {
  wire::StoreCodec codec;
  World world;
  TimePoint begin;

  explicit Customers(const bucket::LimitSpec& limit, WorldConfig config = {})
      : world(in_regions(std::move(config)), codec), begin(world.now() + seconds(8)) {
    world.set_wall_clocks(kMidnightMs);
    world.declare(limit);
  }
  static WorldConfig in_regions(WorldConfig config) {
    config.machines = config.founders = config.regions = 3;
    return config;
  }
  void load(std::size_t region, const std::string& key, double per_second, Duration until,
            std::int64_t cost = 1) {
    world.load({.machine = region,
                .limit = "api",
                .key = key,
                .cost = Tokens::whole(cost),
                .per_second = per_second,
                .from = std::max(begin, world.now()),
                .until = begin + until});
  }
  void run(Duration until) { REQUIRE_MESSAGE(world.run(begin + until), world.broken()); }
  void block(std::size_t machine, const std::string& key) {
    const bucket::KeyTerms none{.rate = {.amount = {}, .period = seconds(1)}};
    world.checkers().limits().change_key({.limit = "api", .key = key}, none);
    world.ask(machine, node::PutOverride{
                           .override_ = {.limit = "api", .rule = {.terms = none}, .key = key}});
  }
  [[nodiscard]] const node::Replica& owner() const { return *world.leading(node::ShardId(0)); }
  [[nodiscard]] std::size_t far_machine() const {
    return (world.leader(node::ShardId(0)).value_or(0) + 1) % 3;
  }
  [[nodiscard]] double local() const {
    return world.totals().in_advance.as_double() / world.totals().offered.as_double();
  }
  [[nodiscard]] double admitted() const {
    return world.totals().admitted.as_double() / world.totals().central.as_double();
  }
};

// Keys are light, busy or flooded in two regions, while the limit changes or its window ends.
bool holds(const bucket::LimitSpec& limit, const WorldConfig& config) {
  Customers cluster(limit, config);
  const double rate = limit.has_windows() ? 4 : limit.rate.as_double();
  for (std::size_t key = 0; key < 6; ++key) {
    const double pace = rate * (key < 2 ? 0.2 : key < 4 ? 0.45 : 2);
    cluster.load(key % 3, std::to_string(key), pace, seconds(45));
    cluster.load((key + 1) % 3, std::to_string(key), pace / 2, seconds(45));
  }
  cluster.load(2, "rare and large", rate / 40, seconds(45), 15);
  cluster.world.at(cluster.begin + seconds(20), [&] {
    if (limit.has_windows()) {
      return;
    }
    bucket::LimitSpec faster = limit;
    faster.set_rate({.amount = limit.burst, .period = limit.declared.period / 4});
    cluster.world.change(faster);
  });
  cluster.world.set_wall_clocks(kMidnightMs + bucket::kMsPerDay - 35'000);
  return cluster.world.run(cluster.begin + seconds(45));
}

bool is_caught(const bucket::LimitSpec& limit, WorldConfig config) {
  return some_seed([&](std::uint64_t seed) {
    config.seed = seed;
    return !holds(limit, config);
  });
}

}  // namespace

TEST_CASE("a customer in one region is decided there, and gets what one bucket would give") {
  for (const bucket::LimitSpec& limit : {regional(100, seconds(60)), regional(100, seconds(3600)),
                                         regional(100, seconds(5)), quota(10'000)}) {
    CAPTURE(limit.rate.as_double());
    Customers cluster(limit);
    for (std::size_t region = 0; region < 3; ++region) {
      cluster.load(region, std::to_string(region), 0.5, seconds(120));
    }
    cluster.run(seconds(122));
    CHECK(cluster.local() > 0.9);
    CHECK(cluster.admitted() == 1);
  }
}

TEST_CASE("a customer at its limit gets what one bucket would give, in one region or two") {
  for (const std::size_t regions : {1U, 2U}) {
    for (const double load : {0.9, 1.2, 5.0}) {
      CAPTURE(regions);
      CAPTURE(load);
      Customers cluster(regional(100, seconds(20)));
      for (std::size_t region = 0; region < regions; ++region) {
        cluster.load(region + 1, "acme", 5 * load / static_cast<double>(regions), seconds(120));
      }
      cluster.run(seconds(122));
      CHECK(cluster.admitted() > 0.98);
    }
  }
}

TEST_CASE("a large request gets the tokens that another region holds") {
  for (const bucket::LimitSpec& limit : {regional(1000, seconds(3600)), quota(1000)}) {
    Customers cluster(limit);
    cluster.load(1, "acme", 2, seconds(2));
    cluster.run(seconds(4));
    const Tokens rest = limit.burst - cluster.world.totals().admitted;
    bool admitted = false;
    const node::Ticket ticket = cluster.world.new_ticket();
    cluster.world.listen([&](const node::Actions& actions) {
      for (const node::Answer& answer : actions.answers) {
        admitted = admitted || (answer.ticket == ticket && answer.decision.admitted());
      }
    });
    cluster.world.at_node(2, [&](node::Node& node, Instant now) {
      REQUIRE_FALSE(node.acquire({.limit = "api", .key = "acme", .cost = rest}, ticket, now));
    });
    cluster.run(seconds(6));
    CHECK(admitted);
  }
}

TEST_CASE("requests that a priority's reserve refuses do not recall advances") {
  bucket::LimitSpec limit = regional(1000, seconds(1000));
  limit.priorities = {{.name = "high", .reserved = 0}, {.name = "low", .reserved = 990}};
  Customers cluster(limit);
  for (const auto& [region, priority] : {std::pair(1U, "high"), std::pair(2U, "low")}) {
    cluster.world.load({.machine = region,
                        .limit = "api",
                        .key = "acme",
                        .priority = priority,
                        .per_second = 4,
                        .from = cluster.begin,
                        .until = cluster.begin + seconds(60)});
  }
  cluster.run(seconds(61));
  CHECK(cluster.world.totals().in_advance > cluster.world.totals().places[1].offered.scaled(9, 10));
}

TEST_CASE("without a fault, no token of a quota is lost") {
  Customers cluster(quota(5000), {.bms_term = seconds(5)});
  for (std::size_t region = 0; region < 3; ++region) {
    cluster.load(region, "acme", 3, seconds(40));
  }
  cluster.run(seconds(140));
  cluster.world.look({.limit = "api", .key = "acme"}, 0);
  cluster.run(seconds(141));
  CHECK(cluster.world.looked() == Tokens::whole(5000) - cluster.world.totals().admitted);
}

TEST_CASE("a region that is cut off decides its active keys for ten seconds") {
  for (const bucket::LimitSpec& limit : {regional(100, seconds(60)), quota(100'000)}) {
    Customers cluster(limit);
    for (int key = 0; key < 20; ++key) {
      cluster.load(2, std::to_string(key), 0.5, seconds(50));
    }
    cluster.run(seconds(40));
    const Totals before = cluster.world.totals();
    cluster.world.cut_region(2, seconds(30));
    cluster.run(seconds(50));
    const Totals& after = cluster.world.totals();
    CHECK((after.admitted - before.admitted).as_double() >
          0.95 * (after.offered - before.offered).as_double());
  }
}

TEST_CASE("a key whose requests cost more than its limit's own burst gets advances") {
  Customers cluster(regional(10, seconds(60)));
  cluster.load(1, "acme", 1, seconds(60), 20);
  cluster.run({});
  const Tokens burst = Tokens::whole(10'000);
  cluster.world.change_key({.limit = "api", .key = "acme"},
                           bucket::KeyTerms{.rate = {burst, seconds(60)}, .burst = burst});
  cluster.run(seconds(61));
  CHECK(cluster.local() > 0.8);
}

TEST_CASE("blocks wait for a silent holder together, and reach it when it is back") {
  constexpr int kKeys = 8;
  Customers cluster(quota(100'000), {.shards = 1});
  cluster.run({});
  const std::size_t holder = cluster.far_machine();
  for (int key = 0; key < kKeys; ++key) {
    cluster.load(holder, std::to_string(key), 0.5, seconds(20));
  }
  cluster.run(seconds(8));
  cluster.world.cut_region(holder, seconds(4));
  for (int key = 0; key < kKeys; ++key) {
    cluster.block((holder + 1) % 3, std::to_string(key));
  }
  cluster.run(milliseconds(11'900));
  CHECK(cluster.owner().store().key_limits().size() == kKeys);
  cluster.run(milliseconds(13'500));
  const Tokens admitted = cluster.world.totals().admitted;
  cluster.run(seconds(20));
  CHECK(cluster.world.totals().admitted == admitted);
}

TEST_CASE("a block reaches a holder that was cut off during a handover") {
  Customers cluster(quota(100'000), {.shards = 1});
  cluster.run({});
  const std::size_t holder = cluster.far_machine();
  const std::size_t owner = (holder + 2) % 3;
  cluster.load(holder, "acme", 50, milliseconds(1500));  // for a large advance
  cluster.load(holder, "acme", 2, seconds(25));
  cluster.run(seconds(2));
  cluster.world.cut_region(holder, seconds(10));
  cluster.block(owner, "acme");
  cluster.run(seconds(6));
  REQUIRE(cluster.owner().store().key_limits().size() == 1);
  cluster.world.drain(owner, false);
  cluster.run(milliseconds(11'900));
  REQUIRE(cluster.world.leader(node::ShardId(0)) == (holder + 1) % 3);
  cluster.run(seconds(15));
  const Tokens admitted = cluster.world.totals().admitted;
  cluster.run(seconds(25));
  CHECK(cluster.world.totals().admitted == admitted);
}

TEST_CASE("a holder that was cut off still settles a quota's advance when the owner has no room") {
  Customers cluster(quota(5000), {.shards = 1, .looks_every = 100});
  cluster.run({});
  const std::size_t holder = cluster.far_machine();
  cluster.load(holder, "acme", 2, seconds(3));
  cluster.run(seconds(4));
  cluster.world.cut_region(holder, seconds(45));
  cluster.run(seconds(30));
  for (std::size_t key = 0; key < node::GivenAdvances::kMost; ++key) {
    cluster.world.at_node((holder + 1 + key % 2) % 3, [&](node::Node& node, Instant now) {
      (void)node.acquire({.limit = "api", .key = std::to_string(key), .cost = Tokens::whole(1)},
                         cluster.world.new_ticket(), now);
    });
    cluster.run(seconds(30) + milliseconds(static_cast<std::int64_t>(key)));
  }
  cluster.run(seconds(100));
  cluster.world.look({.limit = "api", .key = "acme"}, holder);
  cluster.run(seconds(101));
  CHECK(cluster.world.looked() == Tokens::whole(5000) - cluster.world.totals().admitted);
}

TEST_CASE("advances keep the bound through faults") {
  const Faults faults{.loss_permille = 20,
                      .double_permille = 20,
                      .slow_permille = 10,
                      .slow_raft = false,
                      .crash_every = seconds(20),
                      .partition_every = seconds(20),
                      .pause_every = seconds(20),
                      .stop_every = seconds(20)};
  for (const std::uint64_t seed : seeds(1, 5)) {
    CAPTURE(seed);
    CHECK(holds(regional(100, seconds(8)), {.seed = seed, .faults = faults}));
    CHECK(holds(regional(100, seconds(60)), {.seed = seed, .faults = faults}));
    CHECK(holds(quota(2000), {.seed = seed, .faults = faults}));
  }
}

TEST_CASE("each rule of advances has an injected bug that is caught") {
  const bucket::LimitSpec rate = regional(100, seconds(8));
  CHECK(holds(rate, {}));
  for (const Bug bug : {Bug::kCoverIgnoresOthers, Bug::kAdvanceNeverMelts, Bug::kAdvanceFromReceipt,
                        Bug::kMeltedRefunded, Bug::kChangeBesideAdvance}) {
    CAPTURE(static_cast<int>(bug));
    CHECK(is_caught(rate, {.bug = bug}));
  }
  CHECK(holds(quota(2000), {}));
  CHECK(is_caught(quota(2000), {.bug = Bug::kAdvanceOutlastsWindow}));
  CHECK(is_caught(quota(2000),
                  {.faults = {.leader_crash_every = seconds(4)}, .bug = Bug::kAdvanceUnlogged}));
}

}  // namespace brigade::sim::advances_test
