#include "sim/cluster/price_loads.h"

#include <array>
#include <cmath>
#include <vector>

namespace brigade::sim {
namespace {

struct PricedLimit {
  const char* name;
  std::int64_t rate;
  std::int64_t burst;
};
constexpr PricedLimit kPricedSpread{"priced-spread", 200, 400};
constexpr PricedLimit kPricedRanked{"priced-ranked", 100, 400};
constexpr PricedLimit kPricedProxied{"priced-proxied", 100, 400};
constexpr PricedLimit kPricedMemory{"priced-memory", 40, 60};
constexpr PricedLimit kPricedSlow{"priced-slow", 5, 80};
constexpr PricedLimit kPricedPaced{"priced-paced", 20, 2};
constexpr std::array kPricedLimits{kPricedSpread, kPricedRanked, kPricedProxied,
                                   kPricedMemory, kPricedSlow,   kPricedPaced};

bucket::LimitSpec priced_spec(const PricedLimit& limit) {
  bucket::LimitSpec spec;
  spec.name = limit.name;
  spec.rate = base::Rate::per_second(limit.rate);
  spec.burst = Tokens::whole(limit.burst);
  spec.adapt.min_rate = {.amount = Tokens::whole(limit.rate), .period = base::seconds(20)};
  spec.queue.max_wait = base::milliseconds(200);
  if (spec.name == kPricedRanked.name) {
    spec.priorities = {{.name = "high"}, {.name = "low", .reserved = 400}};
  }
  return spec;
}

void report_at_random(node::Node& node, const PricedLimit& limit, Prng& rng, Instant now) {
  const bool failing = rng.chance(1, 8);
  std::vector<node::Completion> ended(rng.below(static_cast<std::uint64_t>(limit.rate)));
  for (node::Completion& one : ended) {
    one = {.outcome = static_cast<bucket::Outcome>(failing ? rng.below(4) : 0),
           .latency = base::milliseconds(static_cast<std::int64_t>(20 + rng.below(10)))};
  }
  node.report(limit.name, ended, now);
}

}  // namespace

void load_prices(World& world, std::size_t machines, TimePoint begin, Duration lasts) {
  for (const PricedLimit& limit : kPricedLimits) {
    world.declare(priced_spec(limit));
  }
  for (std::size_t i = 0; i < machines; ++i) {
    const auto load = [&](World::Demand demand, double per_second) {
      demand.machine = i;
      demand.per_second = per_second / static_cast<double>(i + 1);
      demand.from = begin;
      demand.until = begin + lasts;
      world.load(demand);
    };
    load({.limit = kPricedSpread.name}, 50);
    load({.limit = kPricedSpread.name, .wait = base::milliseconds(100)}, 10);
    load({.limit = kPricedSpread.name, .cost = Tokens::whole(6), .reserve = true}, 10);
    load({.limit = kPricedRanked.name, .priority = "high"}, 10);
    load({.limit = kPricedRanked.name, .priority = "low"}, 40);
    load({.limit = kPricedMemory.name}, 25);
    load({.limit = kPricedMemory.name, .cost = Tokens::whole(3), .reserve = true}, 2);
    load({.limit = kPricedSlow.name}, 3);
    load({.limit = kPricedSlow.name, .cost = Tokens::whole(2), .reserve = true}, 1);
    load({.limit = kPricedPaced.name}, 10);
    load({.limit = kPricedMemory.name,
          .with = {{.limit = kPricedSpread.name, .cost = Tokens::whole(2), .reserve = true},
                   {.limit = kPricedPaced.name}}},
         1);
  }
  for (const std::size_t machine : {0U, 2U}) {
    world.add_proxy({.machine = machine,
                     .limit = kPricedProxied.name,
                     .per_second = 60,
                     .from = begin,
                     .until = begin + lasts});
  }
}

void shake_prices(World& world, std::size_t machines, std::uint64_t seed, TimePoint end) {
  constexpr Duration kShakeEvery = base::milliseconds(100);
  constexpr std::uint64_t kAboveEveryTerm = std::uint64_t{1} << 50U;
  Prng rng(seed);
  std::uint64_t round = 0;
  for (TimePoint at = world.now(); at < end && world.run(at); at += kShakeEvery) {
    world.at_node(rng.below(machines), [&](node::Node& node, Instant now) {
      for (const PricedLimit& limit : kPricedLimits) {
        if (seed % 3 == 0) {
          report_at_random(node, limit, rng, now);
          continue;
        }
        const double factor = std::pow(2, static_cast<double>(rng.below(800)) / 100 - 5.5);
        const node::AdaptNotice notice{.limit = limit.name,
                                       .present = factor * static_cast<double>(limit.rate),
                                       .memory = {.term = kAboveEveryTerm, .round = ++round}};
        node.received(node.config().id, node::AdaptNotices{.all = {notice}}, now);
      }
    });
  }
}

}  // namespace brigade::sim
