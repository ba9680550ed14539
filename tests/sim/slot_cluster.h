// A calm cluster of three voters and one more node, with one shard and limits that have slots.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/slot_clients.h"
#include "wire/store_codec.h"

namespace brigade::sim::slot_tests {

using base::milliseconds;
using base::seconds;
using node::SettleVerdict;
using node::Ticket;
using Ask = SlotClients::Ask;
using Part = SlotClients::Part;

constexpr std::size_t kOutsider = 3;  // has no replica
constexpr Duration kHold = seconds(30);

inline bucket::LimitSpec slots(const char* name, std::uint32_t in_flight) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.in_flight = in_flight;
  spec.queue.max_wait = seconds(20);
  return spec;
}

inline bucket::LimitSpec with_rate(bucket::LimitSpec spec, std::int64_t per_hour,
                                   std::int64_t burst) {
  spec.set_rate({.amount = Tokens::whole(per_hour), .period = seconds(3600)});
  spec.burst = Tokens::whole(burst);
  return spec;
}

struct SlotCluster {
  explicit SlotCluster(const std::vector<bucket::LimitSpec>& limits, WorldConfig config = {})
      : world(shaped(std::move(config)), codec) {
    for (const bucket::LimitSpec& spec : limits) {
      world.declare(spec);
    }
    run(seconds(4));
  }

  static WorldConfig shaped(WorldConfig config) {
    config.machines = 4;
    config.founders = 3;
    config.shards = 1;
    return config;
  }

  void run(Duration time) {
    world.at(world.now() + time, [] {});  // the world's time stops at its last event
    const bool held = world.run(world.now() + time);
    REQUIRE_MESSAGE((held || may_break), world.broken());
  }
  [[nodiscard]] std::size_t leader() const { return world.leader(node::ShardId(0)).value_or(0); }
  [[nodiscard]] std::size_t follower() const { return (leader() + 1) % 3; }

  // Asks, and runs for long enough that a leader has answered.
  Ticket ask(Ask request) {
    const Ticket ticket = clients.ask(std::move(request));
    run(milliseconds(50));
    return ticket;
  }
  Ticket ask(Part part, std::size_t machine = kOutsider) {
    return ask(Ask{.machine = machine, .parts = {std::move(part)}});
  }
  [[nodiscard]] node::Decision decision(Ticket request) const {
    REQUIRE(clients.decision(request));
    return clients.decision(request).value_or(node::Decision());
  }
  [[nodiscard]] bool admitted(Ticket request) const {
    return clients.decision(request).value_or(node::Decision()).admitted();
  }
  // Takes slots until one is refused, and returns their requests.
  std::vector<Ticket> fill(const Part& part, std::size_t machine = kOutsider) {
    std::vector<Ticket> taken;
    for (Ticket next = ask(part, machine); admitted(next); next = ask(part, machine)) {
      taken.push_back(next);
      REQUIRE(taken.size() < 100);
    }
    return taken;
  }
  node::SettleReply settle(Ticket request, SlotClients::Settling how = {.machine = kOutsider}) {
    REQUIRE(clients.settle(request, how));
    run(milliseconds(50));
    return clients.reply(request).value_or(node::SettleReply{.verdict = SettleVerdict::kNoWay});
  }
  // Returns the machine that led. Another one leads afterwards.
  std::size_t crash_leader() {
    const std::size_t crashed = leader();
    world.crash(crashed);
    run(seconds(4));
    return crashed;
  }

  wire::StoreCodec codec;
  World world;
  SlotClients clients{world};
  bool may_break = false;
};

}  // namespace brigade::sim::slot_tests
