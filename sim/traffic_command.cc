#include "sim/traffic_command.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <numeric>
#include <string>
#include <variant>

#include "sim/cluster/world.h"
#include "sim/gossip/membership_world.h"
#include "wire/gossip_codec.h"
#include "wire/publish_codec.h"
#include "wire/store_codec.h"

namespace brigade::sim {
namespace {

using base::seconds;

constexpr Duration kStart = seconds(6);   // until shards have leaders, and nodes sessions
constexpr Duration kWarmUp = seconds(3);  // of the load, before it is measured
constexpr std::size_t kSeeds = 5;

// In bits per second and node.
struct Traffic {
  std::string broken;
  double tokens = 0;  // sessions, shares, token leases, decisions
  double raft = 0;
  double busiest = 0;  // both, of the node that sends most
  double percent = 0;  // admitted, of what one bucket without delay admits
};
struct Gossip {
  double traffic = 0;
  Duration news_every{0};  // of each other member, as a node hears it
};

// The k-th busiest node has 1 / k^1.2 of the busiest one's requests.
void place(World& world, const TrafficOptions& options, std::size_t nodes, TimePoint begin) {
  std::vector<double> parts(nodes);
  for (std::size_t i = 0; i < nodes; ++i) {
    parts[i] = std::pow((i * 7 + 3) % nodes + 1, -1.2);
  }
  const double sum = std::accumulate(parts.begin(), parts.end(), 0.0);
  const double rate = options.load * static_cast<double>(options.rate) * static_cast<double>(nodes);
  for (std::size_t i = 0; i < nodes; ++i) {
    world.load({.machine = i,
                .limit = "api",
                .per_second = rate * parts[i] / sum,
                .from = begin,
                .until = begin + kWarmUp + seconds(options.seconds)});
  }
}

Traffic of_limits(const TrafficOptions& options, std::size_t nodes, Duration gossip_every) {
  const wire::StoreCodec codec;
  World world({.machines = nodes,
               .founders = std::min(nodes, kSeeds),
               .shards = 8,
               .seed = options.seed,
               .gossip_every = gossip_every,
               .looks_every = nodes,
               .counts_bytes = true,
               .faults = {.delay_min = std::chrono::microseconds(240),
                          .delay_max = std::chrono::microseconds(20)}},
              codec);
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.rate = base::Rate::per_second(options.rate * static_cast<std::int64_t>(nodes));
  spec.burst = spec.rate.over(base::milliseconds(options.burst_ms));
  world.declare(spec);
  const TimePoint begin = world.now() + kStart;
  place(world, options, nodes, begin);
  world.run(begin + kWarmUp);
  const Totals before = world.totals();
  world.run(begin + kWarmUp + seconds(options.seconds));
  const Totals& after = world.totals();
  Traffic traffic{.broken = world.broken()};
  const double each = 8.0 / static_cast<double>(options.seconds);
  for (std::size_t i = 0; i < nodes; ++i) {
    const double tokens =
        each * static_cast<double>(after.places[i].bytes - before.places[i].bytes);
    const double raft =
        each * static_cast<double>(after.places[i].raft_bytes - before.places[i].raft_bytes);
    traffic.tokens += tokens / static_cast<double>(nodes);
    traffic.raft += raft / static_cast<double>(nodes);
    traffic.busiest = std::max(traffic.busiest, tokens + raft);
  }
  traffic.percent = 100 * (after.admitted - before.admitted).as_double() /
                    std::max(1.0, (after.central - before.central).as_double());
  return traffic;
}

// Of members that know each other, and say something new of themselves each second: what a node
// says that serves eight shards, has free tokens of one limit and leads nothing.
Gossip of_gossip(const TrafficOptions& options, std::size_t nodes) {
  const base::Bytes digest = wire::encode(
      node::NodeDigest{.configs = std::vector<node::Version>(8), .free = {node::FreeReport{}}});
  MembershipWorld world(options.seed, gossip::Config{});
  world.look_every(nodes);
  std::uint64_t bytes = 0;
  std::uint64_t news = 0;
  world.watch([&](std::size_t, const gossip::Action& action) {
    if (const auto* datagram = std::get_if<gossip::SendDatagram>(&action)) {
      bytes += wire::encode(datagram->datagram, wire::Packing::kPacked).size();
    } else if (const auto* stream = std::get_if<gossip::SendStream>(&action)) {
      bytes += wire::encode(stream->message).size();
    } else if (const auto* answer = std::get_if<gossip::AnswerStream>(&action)) {
      bytes += wire::encode(answer->message).size();
    } else if (std::holds_alternative<gossip::DigestChanged>(action)) {
      ++news;
    }
  });
  std::vector<std::size_t> seeds(std::min(nodes, kSeeds));
  std::iota(seeds.begin(), seeds.end(), 0);
  for (std::size_t i = 0; i < nodes; ++i) {
    world.set_seeds(world.add(), seeds);
    world.start(i);
  }
  const auto pass = [&](std::int64_t time) {
    for (std::int64_t i = 0; i < time; ++i) {
      for (std::size_t machine = 0; machine < nodes; ++machine) {
        std::string content(digest.view());
        content.back() = static_cast<char>(i);
        world.step(machine, gossip::SetDigest{base::Bytes(content)});
      }
      world.run_for(seconds(1));
    }
  };
  while (world.now() < TimePoint(seconds(1060)) && !world.converged()) {
    pass(1);
  }
  // What is new about members, which all of them are, has been passed on by then.
  pass(10 + static_cast<std::int64_t>(nodes) / 12);
  bytes = 0;
  news = 0;
  pass(options.seconds);
  const auto each = static_cast<double>(nodes) * static_cast<double>(options.seconds);
  const double heard = static_cast<double>(news) / each / static_cast<double>(nodes - 1);
  return {.traffic = 8.0 * static_cast<double>(bytes) / each,
          .news_every = Duration(static_cast<std::int64_t>(1e9 / std::max(heard, 0.01)))};
}

}  // namespace

void declare(CLI::App& command, TrafficOptions& options) {
  command.add_option("--nodes", options.nodes, "sizes of clusters, with commas")
      ->delimiter(',')
      ->check(CLI::Range(2, 2000));
  command.add_option("--rate", options.rate, "of the limit, tokens per second and node");
  command.add_option("--burst", options.burst_ms, "of the limit, in milliseconds of its rate");
  command.add_option("--load", options.load, "requests, of the rate");
  command.add_option("--seconds", options.seconds, "simulated seconds that are measured")
      ->check(CLI::Range(1, 1000));
  command.add_option("--seed", options.seed, "seed");
}

int run(const TrafficOptions& options) {
  std::printf(
      "kbit/s that a node sends, the mean of all; one limit of %lld/s per node; news: how\n"
      "often a node hears of each other's load\n",
      static_cast<long long>(options.rate));
  std::printf("%6s %8s %8s %8s %8s %9s %9s %9s\n", "nodes", "tokens", "raft", "gossip", "all",
              "busiest", "news", "admitted");
  for (const std::size_t nodes : options.nodes) {
    const Gossip gossip = of_gossip(options, nodes);
    const Traffic traffic = of_limits(options, nodes, gossip.news_every);
    if (!traffic.broken.empty()) {
      std::printf("BROKEN: %zu nodes: %s\n", nodes, traffic.broken.c_str());
      return 10;
    }
    std::printf("%6zu %8.1f %8.1f %8.1f %8.1f %9.1f %7.1f s %8.1f%%\n", nodes,
                traffic.tokens / 1000, traffic.raft / 1000, gossip.traffic / 1000,
                (traffic.tokens + traffic.raft + gossip.traffic) / 1000,
                (traffic.busiest + gossip.traffic) / 1000,
                static_cast<double>(gossip.news_every.count()) / 1e9, traffic.percent);
    std::fflush(stdout);
  }
  return 0;
}

}  // namespace brigade::sim
