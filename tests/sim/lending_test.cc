// Who gets the tokens of a spread limit, from where, and what replies say is left (protocol 5.4,
// 6.28 and 7.4).
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::lending_test {

using base::milliseconds;
using base::seconds;

bucket::LimitSpec limit(std::int64_t burst, Duration fills = seconds(1)) {
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.burst = Tokens::whole(burst);
  spec.rate = base::Rate::of(spec.burst, fills);
  return spec;
}
bucket::LimitSpec max_min(std::int64_t rate) {
  bucket::LimitSpec spec = limit(rate);
  spec.fairness = bucket::Fairness::kMaxMin;
  return spec;
}
WorldConfig nodes(std::size_t count, std::uint64_t seed = 1) {
  return {.machines = count,
          .founders = std::min<std::size_t>(count, 5),
          .shards = 1,
          .seed = seed,
          .looks_every = 64,
          .faults = {.delay_max = std::chrono::microseconds(300)}};
}

// Poisson arrivals at one node.
struct Stream {
  std::size_t node = 0;
  double per_second = 0;
  std::int64_t cost = 1;
  std::string priority = {};
};

class Cluster {
 public:
  // The test takes the samples of load and spreads the gossip, so that it can say who is pressed.
  Cluster(WorldConfig config, const std::vector<bucket::LimitSpec>& limits)
      : world_(without_gossip(std::move(config)), codec_) {
    for (const bucket::LimitSpec& one : limits) {
      world_.declare(one);
    }
    gossip();
    sleep(seconds(6));
  }

  World& world() { return world_; }
  [[nodiscard]] std::size_t leader() const { return world_.leader(node::ShardId(0)).value_or(0); }
  // The n-th node after the leader's.
  [[nodiscard]] std::size_t other(std::size_t n) const {
    return (leader() + n) % world_.machines();
  }
  [[nodiscard]] const node::ShareBucket& share(std::size_t node) const {
    return world_.machine(node).node->bucket({.limit = "api", .key = {}})->share();
  }
  void press(const std::set<std::size_t>& which) {
    pressed_ = which;
    sleep(seconds(3));
  }
  void override(std::size_t node, const node::OverrideRule& rule) {
    world_.ask(
        0, node::PutOverride{{.limit = "api", .node = world_.machine(node).name, .rule = rule}});
    sleep(seconds(1));
  }
  void sleep(Duration time) {
    const TimePoint until = world_.now() + time;
    world_.at(until, [] {});
    REQUIRE_MESSAGE(world_.run(until), world_.broken());
  }
  // So many requests at one moment.
  void send(const Stream& stream, int count, const std::string& name = "api") {
    for (int i = 0; i < count; ++i) {
      world_.load({.machine = stream.node,
                   .limit = name,
                   .cost = Tokens::whole(stream.cost),
                   .per_second = 1,
                   .from = world_.now(),
                   .until = world_.now() + Duration(1)});
    }
  }
  node::Decision ask(std::size_t node, std::int64_t cost = 1) {
    send({.node = node, .cost = cost}, 1);
    sleep(milliseconds(20));
    return world_.last_decision();
  }

  struct Served {
    double per_second = 0;  // tokens
    double part = 0;        // of what was asked for
  };
  // By node, after the first seconds.
  std::vector<Served> play(const std::vector<Stream>& streams, std::int64_t lasts = 20) {
    constexpr Duration kFirst = seconds(8);
    for (const Stream& one : streams) {
      world_.load({.machine = one.node,
                   .limit = "api",
                   .cost = Tokens::whole(one.cost),
                   .priority = one.priority,
                   .per_second = one.per_second,
                   .from = world_.now(),
                   .until = world_.now() + kFirst + seconds(lasts)});
    }
    sleep(kFirst);
    const auto before = world_.totals().places;
    sleep(seconds(lasts));
    std::vector<Served> served;
    served.reserve(before.size());
    for (std::size_t i = 0; i < before.size(); ++i) {
      const Totals::Place& after = world_.totals().places[i];
      const double admitted = (after.admitted - before[i].admitted).as_double();
      const double offered = (after.offered - before[i].offered).as_double();
      served.push_back({.per_second = admitted / static_cast<double>(lasts),
                        .part = admitted / std::max(1.0, offered)});
    }
    return served;
  }

 private:
  static WorldConfig without_gossip(WorldConfig config) {
    config.gossip_every = seconds(100'000);
    return config;
  }
  void gossip() {
    for (std::size_t from = 0; from < world_.machines(); ++from) {
      node::NodeDigest digest;
      world_.at_node(from, [&](node::Node& node, Instant now) {
        node.loaded({.cpu = pressed_.contains(from) ? 1.0 : 0.0}, now);
        digest = node.digest(now);
      });
      for (std::size_t to = 0; to < world_.machines(); ++to) {
        if (to != from) {
          world_.at_node(to, [&](node::Node& node, Instant now) {
            node.heard(world_.machine(from).id, digest, now);
          });
        }
      }
    }
    world_.at(world_.now() + seconds(1), [this] { gossip(); });
  }

  wire::StoreCodec codec_;
  World world_;
  std::set<std::size_t> pressed_;
};

double sum_of(const std::vector<Cluster::Served>& served) {
  double sum = 0;
  for (const Cluster::Served& one : served) {
    sum += one.per_second;
  }
  return sum;
}

// ---- pressed nodes ----

TEST_CASE("of a limit that is used up, a pressed node gets about half an equal part") {
  for (const std::size_t count : {3U, 8U}) {
    for (const bool lends : {true, false}) {
      for (const std::size_t after_leader : {0U, 1U}) {
        INFO(count, " nodes, lends ", lends, ", node ", after_leader);
        bucket::LimitSpec spec = limit(40 * static_cast<std::int64_t>(count));
        spec.lend.enabled = lends;
        Cluster cluster(nodes(count), {spec});
        const std::size_t hot = cluster.other(after_leader);
        cluster.press({hot});
        std::vector<Stream> streams;
        streams.reserve(count);
        for (std::size_t i = 0; i < count; ++i) {
          streams.push_back({.node = i, .per_second = 60});
        }
        const auto served = cluster.play(streams, 25);
        CHECK(served[hot].per_second > 16);
        CHECK(served[hot].per_second < 27);
        CHECK(sum_of(served) > 0.96 * spec.rate.as_double());
      }
    }
  }
}

TEST_CASE("nodes with room are served first, however much more a pressed one is asked for") {
  for (const std::int64_t cost : {1, 5}) {
    CAPTURE(cost);
    Cluster cluster(nodes(3), {limit(300)});
    cluster.press({0});
    const auto each = static_cast<double>(cost);
    const auto served = cluster.play({{0, 1000}, {1, 100 / each, cost}, {2, 30 / each, cost}});
    CHECK(served[1].part > 0.95);
    CHECK(served[2].part > 0.95);
    CHECK(sum_of(served) > 290);
  }
}

TEST_CASE("a pressed node refuses nobody while the limit has tokens") {
  Cluster cluster(nodes(3), {limit(150)});
  cluster.press({cluster.leader()});
  const base::Rate before = cluster.share(cluster.leader()).rate();
  const auto served = cluster.play({{cluster.leader(), 110}, {cluster.other(1), 10}});
  CHECK(served[cluster.leader()].part > 0.995);
  CHECK(cluster.share(cluster.leader()).rate().as_double() <= before.as_double());
}

TEST_CASE("if all nodes are pressed, load changes nothing") {
  const auto first_gets = [](const std::set<std::size_t>& pressed) {
    Cluster cluster(nodes(3), {limit(300)});
    cluster.press(pressed);
    return cluster.play({{0, 400}, {1, 100}, {2, 100}})[0].per_second;
  };
  CHECK(first_gets({0, 1, 2}) == doctest::Approx(first_gets({})).epsilon(0.1));
}

TEST_CASE("a higher class at a pressed node comes before a lower one at a node with room") {
  bucket::LimitSpec spec = limit(300);
  spec.priorities = {{.name = "low", .reserved = 400}};
  Cluster cluster(nodes(3), {spec});
  cluster.press({0});
  const auto served = cluster.play({{0, 150}, {1, 400, 1, "low"}, {2, 400, 1, "low"}});
  CHECK(served[0].part > 0.95);
}

// ---- max-min ----

TEST_CASE("with max-min, a flood does not drain a modest node, whatever its requests cost") {
  for (const Stream& modest : {Stream{1, 1, 10}, Stream{1, 5, 4}, Stream{1, 20, 1}}) {
    for (const Stream& flood : {Stream{0, 170}, Stream{0, 60, 5}}) {
      INFO("costs ", modest.cost, " and ", flood.cost);
      Cluster cluster(nodes(3), {max_min(100)});
      const auto served = cluster.play({flood, modest}, 60);
      CHECK(served[1].part >= 0.95);
      CHECK(sum_of(served) > 96);
    }
  }
}

TEST_CASE("with max-min, loans go first to the borrower that is served less") {
  for (const std::size_t after_leader : {0U, 1U}) {
    CAPTURE(after_leader);
    Cluster cluster(nodes(4), {max_min(100)});
    cluster.override(cluster.other(after_leader), {.pin = Tokens::whole(90)});
    const std::size_t first = cluster.other(after_leader + 1);
    const std::size_t second = cluster.other(after_leader + 2);
    const std::size_t modest = cluster.other(after_leader + 3);
    const auto served = cluster.play({{first, 500}, {second, 100}, {modest, 10, 2}});
    CHECK(served[modest].part >= 0.95);
    CHECK(served[second].per_second > 0.75 * served[first].per_second);
    CHECK(served[first].per_second > 0.75 * served[second].per_second);
    CHECK(sum_of(served) > 96);
  }
}

TEST_CASE("a client that waits as it was told gets what is kept from a flood") {
  Cluster cluster(nodes(3), {max_min(100)});
  for (int i = 0; i < 5; ++i) {
    (void)cluster.play({{0, 300}, {1, 1, 10}}, 1);
    node::Decision decision = cluster.ask(0, 50);
    while (decision.admitted()) {
      decision = cluster.ask(0, 50);
    }
    cluster.sleep(decision.retry_after);
    cluster.send({.node = 0, .cost = 50}, 1);
    cluster.sleep(milliseconds(60));
    CHECK(cluster.world().last_decision().admitted());
  }
}

// ---- overrides and zones ----

TEST_CASE("a node that may not borrow admits its share, and tells only of that") {
  Cluster cluster(nodes(3), {limit(150)});
  cluster.override(1, {.max = Tokens::whole(10), .no_borrow = true});
  cluster.sleep(seconds(1));
  const node::Decision first = cluster.ask(1, 9);
  CHECK(first.admitted());
  CHECK(first.remaining <= Tokens::whole(1));
  CHECK(cluster.ask(1, 9).retry_after > milliseconds(700));
  const auto served = cluster.play({{1, 100}}, 5);
  CHECK(served[1].per_second > 9);
  CHECK(served[1].per_second < 11);
  CHECK(cluster.share(1).totals().borrowed == Tokens{});
  cluster.override(1, {.max = Tokens::whole(10)});
  CHECK(cluster.play({{1, 100}}, 5)[1].part > 0.99);
}

TEST_CASE("loans come from the borrower's zone, and from others only what that lacks") {
  struct Case {
    double per_second;
    std::int64_t cost;
    double near;  // the least part of the loans
  };
  for (const Case& one : {Case{60, 1, 0.95}, Case{2, 25, 0.7}, Case{120, 1, 0.45}}) {
    CAPTURE(one.per_second);
    bucket::LimitSpec spec = limit(160);
    spec.sizing.min = spec.sizing.max = Tokens::whole(40);
    Cluster cluster(nodes(4), {spec});
    const std::size_t borrower = cluster.other(2);
    for (const std::size_t far : {cluster.leader(), cluster.other(1)}) {
      const Machine& machine = cluster.world().machine(far);
      node::MemberInfo peer{.id = machine.id, .name = machine.name, .state = "alive"};
      peer.home = {.region = machine.home().region, .zone = "far"};
      peer.live = true;
      peer.version = node::kNewestVersion;
      cluster.world().at_node(borrower,
                              [&](node::Node& node, Instant now) { node.seen(peer, now); });
    }
    CHECK(cluster.play({{borrower, one.per_second, one.cost}})[borrower].part > 0.97);
    CHECK(cluster.share(cluster.other(3)).totals().lent.as_double() >
          one.near * cluster.share(borrower).totals().borrowed.as_double());
  }
}

// ---- what is left ----

TEST_CASE("every node tells about what the whole cluster has left") {
  for (const std::size_t count : {3U, 12U}) {
    CAPTURE(count);
    Cluster cluster(nodes(count), {limit(1000, seconds(60))});
    const auto all_tell_the_truth = [&](double within) {
      for (std::size_t i = 0; i < count; ++i) {
        const node::Decision decision = cluster.ask(i);
        const Tokens left = cluster.world().tokens_of("api");
        CHECK(std::abs((decision.remaining - left).as_double()) < within);
        CHECK(decision.reset_after() ==
              decision.rate.time_for(decision.burst - decision.remaining));
      }
    };
    all_tell_the_truth(15);
    for (int i = 0; i < 500; ++i) {
      cluster.send({.node = 1}, 1);
      cluster.sleep(milliseconds(4));
    }
    cluster.sleep(seconds(2));
    all_tell_the_truth(40);
    CHECK(cluster.ask(2, 300).admitted());
    cluster.sleep(seconds(2));
    all_tell_the_truth(40);
    for (std::size_t i = 0; i < count; ++i) {
      cluster.world().look({.limit = "api"}, i);
      cluster.sleep(milliseconds(20));
      CHECK(cluster.world().looked() > Tokens::whole(200));
    }
    cluster.sleep(seconds(60));
    all_tell_the_truth(15);
  }
}

TEST_CASE("what one client is told falls with its requests, down to its first refusal") {
  Cluster cluster(nodes(5), {limit(300, seconds(100))});
  node::Decision decision = cluster.ask(1, 2);
  for (Tokens before = decision.remaining; decision.admitted(); decision = cluster.ask(1, 2)) {
    CHECK(decision.remaining <= before + Tokens::whole(5));
    CHECK(decision.remaining >= before - Tokens::whole(20));
    before = decision.remaining;
  }
  CHECK(decision.remaining < Tokens::whole(2));
  cluster.sleep(seconds(2));
  CHECK(cluster.ask(3).remaining < Tokens::whole(15));
}

// ---- bursts ----

TEST_CASE("a full limit admits a burst at one node of many, also where nodes and disks are slow") {
  for (const std::uint64_t seed : {1U, 2U, 3U, 4U, 5U, 6U}) {
    for (const Duration gap : {Duration{0}, Duration(200'000), milliseconds(1)}) {
      INFO("seed ", seed, ", gap ", gap.count());
      WorldConfig config = nodes(30, seed);
      Cluster cluster(config, {limit(100, seconds(60))});
      config.faults.delay_max = milliseconds(seed == 1 ? 1 : 12);
      config.faults.disk_max = milliseconds(20);
      cluster.world().set_weather(config.faults);
      for (int i = 0; i < 95; ++i) {
        cluster.send({.node = cluster.other(seed)}, 1);
        cluster.sleep(gap);
      }
      cluster.sleep(milliseconds(300));
      CHECK(cluster.world().totals().admitted == Tokens::whole(95));
    }
  }
}

TEST_CASE("a full limit admits a burst of requests that also name another limit") {
  bucket::LimitSpec large = limit(100'000);
  large.name = "large";
  WorldConfig config = nodes(30);
  Cluster cluster(config, {limit(100, seconds(60)), large});
  World& world = cluster.world();
  config.faults.delay_max = milliseconds(12);
  world.set_weather(config.faults);
  for (int i = 0; i < 90; ++i) {
    world.load({.machine = cluster.other(1),
                .limit = "api",
                .per_second = 1,
                .from = world.now(),
                .until = world.now() + Duration(1),
                .with = {{.limit = "large"}}});
  }
  cluster.sleep(milliseconds(300));
  CHECK(cluster.share(cluster.other(1)).totals().refused == Tokens{});
  // The world lets one in eight of the waiting clients leave, unless it is served first.
  CHECK(world.totals().limits.at("api").admitted.floor() >= 90 * 7 / 8);
}

TEST_CASE("300 full limits admit a large request each, all at once") {
  std::vector<bucket::LimitSpec> limits(300, limit(100, seconds(60)));
  for (std::size_t i = 0; i < limits.size(); ++i) {
    limits[i].name += std::to_string(i);
  }
  WorldConfig config = nodes(3);
  config.looks_every = 4096;
  config.message_cost = std::chrono::microseconds(300);
  Cluster cluster(config, limits);
  for (const bucket::LimitSpec& one : limits) {
    cluster.send({.node = cluster.other(1), .cost = 60}, 1, one.name);
  }
  cluster.sleep(milliseconds(300));
  CHECK(cluster.world().totals().admitted == Tokens::whole(60).scaled(300, 1));
}

TEST_CASE("a limit that floods have used up refuses at once") {
  Cluster cluster(nodes(5), {limit(1000)});
  World& world = cluster.world();
  for (const std::size_t node : {1U, 2U}) {
    world.load({.machine = node,
                .limit = "api",
                .per_second = 2500,
                .from = world.now(),
                .until = world.now() + seconds(3)});
  }
  // The requests that wait, as milliseconds of the floods.
  double first = 0;
  double later = 0;
  for (int ms = 0; ms < 3000; ++ms) {
    cluster.sleep(milliseconds(1));
    const double waiting =
        static_cast<double>(world.totals().requests - world.totals().answers) / 5;
    (ms < 600 ? first : later) = std::max(ms < 600 ? first : later, waiting);
  }
  CHECK(first < 50);
  CHECK(later < 5);
}

}  // namespace brigade::sim::lending_test
