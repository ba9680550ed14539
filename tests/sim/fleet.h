// A simulated cluster with one limit of each kind, and clients that count their answers.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim {

struct Fleet {
  static constexpr std::int64_t kStartMs = 1'800'000'000'000;
  using Days = std::vector<std::int64_t>;

  explicit Fleet(WorldConfig config) : world(rarely_checked(std::move(config)), codec) {
    world.listen([this](const node::Actions& actions) { hear(actions); });
    world.set_wall_clocks(kStartMs);
    pass(3);
    std::vector limits{limit("site", false), limit("pace", true), limit("calls", true),
                       limit("slots", true), limit("adapts", false)};
    limits[1].regional = true;
    limits[2].mode = bucket::Mode::kStrict;
    limits[2].window = bucket::Window::kMonth;
    limits[2].set_quota(Tokens::whole(1'000'000));
    limits[3].in_flight = 200;
    limits[3].hold = base::seconds(2);
    limits[4].adapt.min_rate = {.amount = Tokens::whole(500), .period = base::seconds(1)};
    world.ask(0, node::PutLimits{.limits = limits});
    pass(4);
    REQUIRE(world.machine(0).node->limits().size() == limits.size());
  }
  static WorldConfig rarely_checked(WorldConfig config) {
    config.looks_every = 4096;
    return config;
  }
  static bucket::LimitSpec limit(const char* name, bool per_key) {
    bucket::LimitSpec spec;
    spec.name = name;
    spec.per_key = per_key;
    spec.set_rate({.amount = Tokens::whole(1000), .period = base::seconds(1)});
    spec.burst = Tokens::whole(1000);
    return spec;
  }

  void hear(const node::Actions& actions) {
    for (const node::Answer& answer : actions.answers) {
      ++verdicts[answer.decision.verdict];
    }
  }
  void pass(double seconds) {
    const TimePoint until = world.now() + Duration(1000 * static_cast<std::int64_t>(1e6 * seconds));
    world.at(until, [] {});
    const bool held = world.run(until);
    REQUIRE_MESSAGE(held, world.broken());
  }
  // One request for all of these limits, unless the machine is down or stops.
  void ask(std::size_t machine, const std::vector<std::string>& limits,
           std::string_view key = "ann") {
    std::vector<node::AcquireRequest> parts;
    parts.reserve(limits.size());
    for (const std::string& name : limits) {
      parts.push_back({.limit = name,
                       .key = name == "site" || name == "adapts" ? "" : key,
                       .cost = Tokens::whole(1)});
      parts.back().remote = hosts_are_fallbacks && !world.machine(machine).guest;
    }
    world.at_node(machine, [&](node::Node& node, Instant now) {
      if (node.draining()) {
        return;
      }
      const node::Ticket ticket = world.new_ticket();
      if (const auto decision = parts.size() == 1 ? node.acquire(parts[0], ticket, now)
                                                  : node.acquire_all(parts, ticket, now)) {
        ++verdicts[decision->verdict];
      }
    });
  }
  // So many requests a second go to these machines in turn.
  void serve(double seconds, int rate, const std::vector<std::size_t>& machines,
             const std::vector<std::string>& limits) {
    for (std::size_t call = 0; call < static_cast<std::size_t>(seconds * rate); ++call) {
      ask(machines[call % machines.size()], limits);
      pass(1.0 / rate);
    }
  }
  // What the quota has counted.
  std::int64_t billed() {
    world.listen({});
    world.look({.limit = "calls", .key = "ann"}, 0);
    pass(1);
    return 1'000'000 - static_cast<std::int64_t>(world.looked().value_or(Tokens{}).as_double());
  }
  // Sets each machine's clock to so many days after the start. Returns the days that the running
  // nodes go by a little later; -1: a node has no time.
  Days show(Days days) {
    for (std::int64_t& one : days) {
      one = kStartMs + 60'000 + one * bucket::kMsPerDay;
    }
    world.set_wall_clocks(days);
    pass(4);
    days.clear();
    for (std::size_t i = 0; i < world.machines(); ++i) {
      world.at_node(i, [&](node::Node& node, Instant now) {
        const node::WallClock& time = node.agreed_time();
        days.push_back(time.known() ? (time.ms_at(now) - kStartMs) / bucket::kMsPerDay : -1);
      });
    }
    return days;
  }

  wire::StoreCodec codec;
  World world;
  std::map<node::Verdict, std::int64_t> verdicts;
  bool hosts_are_fallbacks = false;
};

}  // namespace brigade::sim
