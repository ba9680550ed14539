#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::members_test {

using node::ShardId;

constexpr std::size_t kMachines = 7;
constexpr std::uint32_t kShards = 3;
constexpr std::int64_t kRate = 500;

Faults faults() {
  return {.loss_permille = 20,
          .double_permille = 20,
          .slow_permille = 20,
          .crash_every = base::seconds(15),
          .partition_every = base::seconds(15),
          .pause_every = base::seconds(15)};
}

// Five founders and two more; everybody has clients.
struct Members {
  explicit Members(std::uint64_t seed, Duration replace_after = std::chrono::minutes(10))
      : world({.machines = kMachines,
               .founders = 5,
               .shards = kShards,
               .seed = seed,
               .replace_after = replace_after,
               .faults = faults()},
              codec),
        begin(world.now()) {
    bucket::LimitSpec limit;
    limit.name = "api";
    limit.rate = base::Rate::per_second(kRate);
    limit.burst = Tokens::whole(kRate);
    world.declare(limit);
    for (std::size_t i = 0; i < kMachines; ++i) {
      world.load({.machine = i,
                  .limit = limit.name,
                  .per_second = 100,
                  .from = begin + base::seconds(3),
                  .until = begin + base::seconds(600)});
    }
  }
  void run(int seconds) {
    const bool held = world.run(world.now() + base::seconds(seconds));
    REQUIRE_MESSAGE(held, world.broken());
  }
  // Runs until every shard has three voters, none of them an ended machine.
  [[nodiscard]] bool placed(int within) {
    for (int i = 0; i < within; ++i) {
      run(1);
      bool well = true;
      for (std::uint32_t shard = 0; shard < kShards; ++shard) {
        const auto voters = world.voters(ShardId(shard));
        well = well && voters.size() == 3 &&
               std::none_of(voters.begin(), voters.end(),
                            [&](std::size_t one) { return world.ended(one); });
      }
      if (well) {
        return true;
      }
    }
    return false;
  }

  wire::StoreCodec codec;
  World world;
  TimePoint begin;
};

TEST_CASE(
    "a machine that leaves just after another was removed leaves no shard to the removed one") {
  for (const std::uint64_t seed : seeds(1, 24)) {
    CAPTURE(seed);
    const wire::StoreCodec codec;
    World world({.machines = 3, .founders = 3, .shards = kShards, .seed = seed}, codec);
    const std::size_t stays = seed % 3;
    const std::size_t removed = (stays + 1 + seed / 3 % 2) % 3;
    const auto run = [&](Duration time) {
      world.at(world.now() + time, [] {});
      REQUIRE_MESSAGE(world.run(world.now() + time), world.broken());
    };
    run(base::milliseconds(4000 + 70 * static_cast<std::int64_t>(seed)));
    world.stop(removed);
    while (!world.stopped(removed)) {
      run(base::milliseconds(20));
    }
    world.destroy(removed);
    const Machine& gone = world.machine(removed);
    for (std::size_t other = 0; other < 3; ++other) {  // a real node says that it has left
      world.at_node(other, [&](node::Node& node, Instant now) {
        node.seen({.id = gone.id,
                   .name = gone.name,
                   .state = "left",
                   .addresses = {},
                   .home = {},
                   .live = false},
                  now);
      });
    }
    for (int tries = 0; !world.forgotten(removed); ++tries) {
      REQUIRE(tries < 500);
      world.ask(stays, node::Remove{.node = world.machine(removed).name});
      run(base::milliseconds(20));
    }
    world.leave(3 - stays - removed);
    run(base::seconds(10));
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      CHECK(world.voters(ShardId(shard)) == std::vector{stays});
    }
  }
}

TEST_CASE("a removed machine's voters are replaced through every fault, and W holds") {
  for (const std::uint64_t seed : seeds(1, 2)) {
    CAPTURE(seed);
    Members members(seed);
    members.run(8);
    members.world.destroy(1);
    members.world.remove(1);
    CHECK(members.placed(90));
    const Tokens before = members.world.totals().admitted;
    members.run(10);
    CHECK(members.world.totals().admitted > before);
    CHECK(members.world.replicas_agree());
  }
}

TEST_CASE("replicas that need a snapshot catch up while their shard is written to") {
  const wire::StoreCodec codec;
  World world({.machines = 3, .founders = 1, .shards = 1}, codec);
  world.crash(1);
  world.crash(2);
  bucket::LimitSpec spec;
  spec.name = "mails";
  spec.per_key = true;
  spec.mode = bucket::Mode::kStrict;
  spec.rate = base::Rate::per_second(10);
  spec.burst = Tokens::whole(100);
  world.declare(spec);
  const TimePoint begin = world.now() + base::seconds(3);
  for (int user = 0; user < 100; ++user) {
    world.load({.machine = 0,
                .limit = spec.name,
                .key = std::to_string(user),
                .per_second = 5,
                .from = begin,
                .until = begin + base::seconds(25)});
  }
  REQUIRE(world.run(begin + base::seconds(8)));
  for (const std::size_t machine : {1U, 2U}) {
    world.delay(machine, base::milliseconds(10));
    world.restart(machine);
  }
  REQUIRE(world.run(begin + base::seconds(24)));
  CHECK(world.voters(ShardId(0)).size() == 3);
  CHECK(world.replicas_agree());
}

TEST_CASE("a machine missed for longer than the grace period is replaced by itself") {
  Members members(1, base::seconds(15));
  members.run(8);
  REQUIRE(members.placed(30));
  const std::size_t lost = members.world.voters(ShardId(0)).back();
  members.world.destroy(lost);
  members.run(8);
  const auto voters = members.world.voters(ShardId(0));
  CHECK((voters.empty() || std::find(voters.begin(), voters.end(), lost) != voters.end()));
  CHECK(members.placed(120));
  CHECK(members.world.replicas_agree());
}

TEST_CASE("a machine leaves: its voters move first, through every fault, and W holds") {
  for (const std::uint64_t seed : seeds(1, 2)) {
    CAPTURE(seed);
    Members members(seed);
    members.run(8);
    members.world.leave(0);
    int waited = 0;
    while (!members.world.ended(0) && waited < 120) {
      members.run(1);
      ++waited;
    }
    CHECK(members.world.ended(0));
    CHECK(members.placed(60));
    CHECK(members.world.forgotten(0));
    CHECK(members.world.replicas_agree());
  }
}

TEST_CASE("a machine that leaves stays while its shards would stand still without it") {
  const wire::StoreCodec codec;
  World world({.machines = 3, .founders = 3, .shards = kShards}, codec);
  const auto run = [&](int seconds) {
    REQUIRE_MESSAGE(world.run(world.now() + base::seconds(seconds)), world.broken());
  };
  run(5);
  world.destroy(2);
  run(2);
  world.leave(1);
  run(20);
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    CHECK(world.leader(ShardId(shard)));
  }
  world.remove(2);  // it will not come back: now both go
  run(30);
  CHECK(world.ended(1));
  CHECK(world.leader(ShardId(0)) == 0);
}

TEST_CASE("machines are drained and take part again, through every fault, and W holds") {
  for (const std::uint64_t seed : seeds(10, 11)) {
    CAPTURE(seed);
    Members members(seed);
    members.run(8);
    for (std::size_t i = 0; i < 20; ++i) {
      members.world.drain(i % kMachines, false);
      members.run(i % 3 == 0 ? 2 : 1);
      members.world.drain(i % kMachines, true);
    }
    for (std::size_t i = 0; i < 10 * kMachines; ++i) {
      members.world.drain(i % kMachines, true);  // until those that were paused or down heard it
      if (i % kMachines == 0) {
        members.run(1);
      }
    }
    const Tokens before = members.world.totals().admitted;
    members.run(10);
    CHECK(members.world.totals().admitted > before);
    CHECK(members.world.replicas_agree());
  }
}

TEST_CASE("a shard whose voters are all drained keeps its leader until one takes part again") {
  const wire::StoreCodec codec;
  World world({.machines = 4, .founders = 3, .shards = 1, .seed = 1, .bms_term = base::seconds(4)},
              codec);
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.rate = base::Rate::per_second(kRate);
  limit.burst = Tokens::whole(kRate);
  world.declare(limit);
  world.load({.machine = 3,
              .limit = limit.name,
              .per_second = 100,
              .from = world.now() + base::seconds(3),
              .until = world.now() + base::seconds(600)});
  const auto run = [&](int seconds) {
    REQUIRE_MESSAGE(world.run(world.now() + base::seconds(seconds)), world.broken());
  };
  run(8);
  for (std::size_t i = 0; i < 3; ++i) {
    world.drain(i, false);
  }
  run(3);
  const Totals before = world.totals();
  run(20);
  const Totals& after = world.totals();
  CHECK(after.elections == before.elections);
  const auto tokens = [](Tokens amount) { return amount.micro() / 1'000'000; };
  CHECK(tokens(after.places[3].admitted - before.places[3].admitted) >=
        tokens(after.places[3].offered - before.places[3].offered) * 99 / 100);
  world.drain(1, true);
  run(3);
  CHECK(world.leader(ShardId(0)) == 1);
  run(20);
  CHECK(world.leader(ShardId(0)) == 1);  // terms end, but nobody else is fit
}

TEST_CASE("shards that were founded together change their leaders one after the other") {
  const wire::StoreCodec codec;
  constexpr std::uint32_t kMany = 16;
  World world({.machines = 3, .founders = 3, .shards = kMany, .bms_term = base::seconds(64)},
              codec);
  std::vector<std::optional<std::size_t>> leaders(kMany);
  const auto changes = [&](int seconds) {
    REQUIRE_MESSAGE(world.run(world.now() + base::seconds(seconds)), world.broken());
    int count = 0;
    for (std::uint32_t shard = 0; shard < kMany; ++shard) {
      const auto leader = world.leader(ShardId(shard));
      count += std::exchange(leaders[shard], leader) != leader ? 1 : 0;
    }
    return count;
  };
  changes(15);
  int all = 0;
  for (int eighth = 0; eighth < 12; ++eighth) {
    const int now = changes(8);
    CHECK(now <= static_cast<int>(kMany) / 2);
    all += now;
  }
  CHECK(all >= static_cast<int>(kMany));
}

TEST_CASE("replicas and leaders spread over machines that come, and go back when those leave") {
  const wire::StoreCodec codec;
  constexpr std::uint32_t kMany = 12;
  constexpr std::size_t kGrown = 6;
  World world({.machines = kGrown,
               .founders = 3,
               .shards = kMany,
               .bms_term = base::seconds(60),
               .gossip_every = base::seconds(1)},
              codec);
  bucket::LimitSpec limit;
  limit.name = "users";
  limit.per_key = true;
  limit.rate = base::Rate::per_second(10);
  limit.burst = Tokens::whole(10);
  world.declare(limit);
  for (std::size_t i = 0; i < 2 * kGrown; ++i) {
    world.load({.machine = i % kGrown,
                .limit = limit.name,
                .key = std::to_string(i),
                .per_second = 8,
                .from = world.now() + base::seconds(5),
                .until = world.now() + base::seconds(600)});
  }
  const auto run = [&](int seconds) {
    REQUIRE_MESSAGE(world.run(world.now() + base::seconds(seconds)), world.broken());
  };
  struct Part {
    std::size_t votes = 0;
    std::size_t leads = 0;
  };
  const auto busiest = [&] {
    std::map<std::size_t, Part> parts;
    for (std::uint32_t shard = 0; shard < kMany; ++shard) {
      const auto voters = world.voters(ShardId(shard));
      CHECK(voters.size() == 3);
      for (const std::size_t machine : voters) {
        ++parts[machine].votes;
      }
      ++parts[world.leader(ShardId(shard)).value()].leads;
    }
    Part most;
    for (const auto& [machine, part] : parts) {
      most.votes = std::max(most.votes, part.votes);
      most.leads = std::max(most.leads, part.leads);
    }
    return most;
  };
  run(45);
  CHECK(busiest().votes <= 7);  // 6 would be even
  CHECK(busiest().leads <= 3);  // 2 would be even
  const Totals before = world.totals();
  run(10);
  const Totals& after = world.totals();
  CHECK(after.no_rights == before.no_rights);
  for (std::size_t machine = 3; machine < kGrown; ++machine) {
    world.leave(machine);
    run(8);
  }
  run(25);
  CHECK(world.ended(kGrown - 1));
  CHECK(busiest().votes == kMany);
  CHECK(busiest().leads <= 6);
  CHECK(world.replicas_agree());
}

TEST_CASE("founders go one after another until the newcomers carry the cluster") {
  Members members(5);
  members.run(8);
  for (const std::size_t gone : {0U, 1U, 2U, 3U}) {
    members.world.destroy(gone);
    members.world.remove(gone);
    CHECK(members.placed(120));
  }
  CHECK(members.world.replicas_agree());
}

}  // namespace brigade::sim::members_test
