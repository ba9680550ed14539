// What each priority class is admitted in a cluster, beside one central bucket (protocol 6.14).
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::priorities_test {

using base::seconds;

enum class Kind : std::uint8_t { kSpread, kLeasedKey, kRegionalKey };

struct Cluster {
  wire::StoreCodec codec;
  World world;
  bucket::LimitSpec spec;
  TimePoint begin = world.now() + seconds(8);

  Cluster(std::uint64_t seed, std::size_t machines, Kind kind, std::size_t regions)
      : world({.machines = machines,
               .founders = 3,
               .shards = 1,
               .seed = seed,
               .looks_every = 16,
               .regions = regions},
              codec) {
    spec.name = "db";
    spec.rate = base::Rate::per_second(500);
    spec.burst = Tokens::whole(500);
    spec.per_key = kind != Kind::kSpread;
    spec.regional = kind == Kind::kRegionalKey;
  }
  // `part`: of the limit's rate.
  void load(std::size_t machine, const std::string& priority, double part, int from, int until) {
    world.load({.machine = machine,
                .limit = spec.name,
                .key = spec.per_key ? "acme" : "",
                .priority = priority,
                .per_second = part * spec.rate.as_double(),
                .from = begin + seconds(from),
                .until = begin + seconds(until)});
  }
  // Prints the figures with --success.
  void compare(int until, double important_least, double all_least) {
    world.declare(spec);
    REQUIRE_MESSAGE(world.run(begin + seconds(until + 1)), world.broken());
    const Totals& totals = world.totals();
    const Counted& important = totals.classes.at("");
    CHECK(important.admitted.as_double() / important.central.as_double() >= important_least);
    CHECK(totals.admitted.as_double() / totals.central.as_double() >= all_least);
  }
  // Each class has, together with those above it, about what one bucket gives them.
  void compare_lower_classes(double least) const {
    Counted sum = world.totals().classes.at("");
    for (const bucket::PrioritySpec& one : spec.priorities) {
      CAPTURE(one.name);
      sum.admitted += world.totals().classes.at(one.name).admitted;
      sum.central += world.totals().classes.at(one.name).central;
      CHECK(sum.admitted.as_double() / sum.central.as_double() >= least);
    }
  }
};

TEST_CASE("a flood of batch work leaves important requests at another node their tokens") {
  for (const Kind kind : {Kind::kSpread, Kind::kLeasedKey, Kind::kRegionalKey}) {
    for (const std::uint64_t seed : seeds(1, 6)) {
      CAPTURE(static_cast<int>(kind));
      CAPTURE(seed);
      Cluster cluster(seed, 3, kind, kind == Kind::kRegionalKey ? 3 : 1);
      cluster.spec.priorities = {{.name = "batch", .reserved = 500}};
      cluster.load(seed % 3, "batch", 3, 0, 20);
      cluster.load((seed + 1) % 3, "", seed <= 3 ? 0.4 : 0.8, 2, 20);
      cluster.compare(20, 0.98, 0.97);
    }
  }
}

TEST_CASE("a spread limit serves important requests first also between regions") {
  for (const std::uint64_t seed : seeds(1, 6)) {
    CAPTURE(seed);
    Cluster cluster(seed, 3, Kind::kSpread, 3);
    cluster.spec.priorities = {{.name = "batch", .reserved = 500}};
    cluster.load(seed % 3, "batch", 3, 0, 30);
    cluster.load((seed + 1) % 3, "", seed <= 3 ? 0.4 : 0.8, 2, 30);
    cluster.compare(30, 0.97, 0.95);
  }
}

// The load of one class lies on some machines, unevenly, and moves every few seconds.
void load_randomly(Cluster& cluster, Prng& rng, const std::string& priority, double part,
                   int lasts) {
  const int stays = static_cast<int>(rng.between(2, 12));
  for (int from = 0; from < lasts; from += stays) {
    std::map<std::size_t, double> weights;
    double sum = 0;
    for (std::int64_t i = rng.between(1, 4); i > 0; --i) {
      const auto weight = static_cast<double>(rng.between(1, 10));
      weights[rng.below(cluster.world.machines())] += weight;
      sum += weight;
    }
    for (const auto& [machine, weight] : weights) {
      cluster.load(machine, priority, part * weight / sum, from, std::min(from + stays, lasts));
    }
  }
}

TEST_CASE("under random classes, skews and moving load each class fares as with one bucket") {
  constexpr int kLasts = 20;
  for (const std::uint64_t seed : seeds(1, 60)) {
    CAPTURE(seed);
    Prng rng(seed);
    const Kind kind = seed % 6 == 0 ? Kind::kLeasedKey : Kind::kSpread;
    Cluster cluster(seed, 3 + rng.below(6), kind, 1);
    cluster.spec.rate = base::Rate::per_second(rng.between(200, 1000));
    cluster.spec.burst = cluster.spec.rate.over(base::milliseconds(rng.between(500, 2000)));
    if (kind == Kind::kSpread && rng.chance(1, 4)) {
      cluster.spec.fairness = bucket::Fairness::kMaxMin;
    }
    load_randomly(cluster, rng, "", static_cast<double>(rng.between(5, 80)) / 100, kLasts);
    bucket::Permille reserved = 0;
    for (std::int64_t left = rng.between(1, 3); left > 0; --left) {
      reserved += static_cast<bucket::Permille>(rng.between(100, 280));
      const std::string name = "keeps-" + std::to_string(reserved);
      cluster.spec.priorities.push_back({.name = name, .reserved = reserved});
      const std::int64_t percent = left == 1 ? rng.between(100, 400) : rng.between(10, 100);
      load_randomly(cluster, rng, name, static_cast<double>(percent) / 100, kLasts);
    }
    cluster.compare(kLasts, 0.98, 0.97);
    cluster.compare_lower_classes(0.95);
  }
}

}  // namespace brigade::sim::priorities_test
