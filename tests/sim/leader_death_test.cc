// The leader of a limit's shard dies under load: the others go on answering.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "node/types/actions.h"
#include "sim/cluster/world.h"
#include "tests/sim/fleet.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::leader_death_test {

constexpr std::size_t kMachines = 5;
constexpr std::int64_t kRate = 500;

TEST_CASE("who survives a leader answers every request, whether or not it votes in the shard") {
  for (const std::uint64_t seed : seeds(1, 10)) {
    CAPTURE(seed);
    const wire::StoreCodec codec;
    // News of the new leader comes by gossip too late for a session.
    World world({.machines = kMachines,
                 .founders = kMachines,
                 .shards = 1,
                 .seed = seed,
                 .gossip_every = base::seconds(10)},
                codec);
    bucket::LimitSpec limit;
    limit.name = "api";
    limit.rate = base::Rate::per_second(kRate);
    limit.burst = Tokens::whole(kRate / 5);
    world.declare(limit);
    const TimePoint begin = world.now() + base::seconds(12);
    REQUIRE_MESSAGE(world.run(begin), world.broken());
    const auto leader = world.leader(node::ShardId(0));
    REQUIRE(leader);
    for (std::size_t i = 0; i < kMachines; ++i) {
      if (i != *leader) {
        world.load({.machine = i,
                    .limit = limit.name,
                    .per_second = 1.5 * kRate / (kMachines - 1),
                    .from = begin,
                    .until = begin + base::seconds(12)});
      }
    }
    REQUIRE_MESSAGE(world.run(begin + base::seconds(4)), world.broken());
    const std::uint64_t before = world.totals().no_rights;
    world.crash(*leader);
    CHECK_MESSAGE(world.run(begin + base::seconds(12)), world.broken());
    CHECK(world.totals().no_rights == before);
  }
}

TEST_CASE("an election refuses no key that is far below its rate, and admits no flood") {
  for (const std::uint64_t seed : seeds(1, 8)) {
    CAPTURE(seed);
    const wire::StoreCodec codec;
    World world({.machines = 3, .founders = 3, .shards = 1, .seed = seed}, codec);
    bucket::LimitSpec limit;
    limit.rate = base::Rate::per_second(kRate);
    limit.burst = Tokens::whole(kRate);
    limit.per_key = true;
    for (const char* name : {"pace", "other"}) {
      limit.name = name;
      world.declare(limit);
    }
    limit.name = "scarce";
    limit.rate = base::Rate::per_second(20);
    limit.burst = Tokens::whole(20);
    world.declare(limit);
    const TimePoint begin = world.now() + base::seconds(4);
    const TimePoint end = begin + base::seconds(5);
    REQUIRE_MESSAGE(world.run(begin), world.broken());
    const std::size_t leader = world.leader(node::ShardId(0)).value_or(0);
    World::Demand calm{.machine = (leader + 1) % 3,
                       .limit = "pace",
                       .key = "acme",
                       .per_second = 25,
                       .from = begin,
                       .until = end};
    if (seed % 2 == 0) {
      calm.with.push_back({.limit = "other", .key = "acme"});
    }
    world.load(calm);
    world.load({.machine = calm.machine,
                .limit = "scarce",
                .key = "bot",
                .per_second = 200,
                .from = begin,
                .until = end});
    int refused = 0;
    world.listen([&](const node::Actions& actions) {
      for (const node::Answer& answer : actions.answers) {
        refused += answer.decision.refused() && answer.decision.burst != limit.burst ? 1 : 0;
      }
    });
    REQUIRE_MESSAGE(world.run(begin + base::seconds(1)), world.broken());
    world.crash(leader);
    CHECK_MESSAGE(world.run(end), world.broken());
    CHECK(refused == 0);
  }
}

// How many of 40 first visits are refused, from 1.5 s after the leader's crash.
std::int64_t refused_first_visits(const bucket::LimitSpec& limit) {
  Fleet fleet({.machines = 3, .founders = 3, .shards = 1});
  fleet.world.ask(0, node::PutLimits{.limits = {limit}});
  fleet.pass(2);
  const std::size_t leader = fleet.world.leader(node::ShardId(0)).value_or(0);
  for (int visitor = 0; visitor < 60; ++visitor) {
    if (visitor == 20) {
      fleet.world.crash(leader);
      fleet.pass(1.5);
    }
    fleet.ask((leader + 1) % 3, {limit.name}, "visitor-" + std::to_string(visitor));
    fleet.pass(0.1);
  }
  CHECK(fleet.verdicts[node::Verdict::kAdmitted] >= 20);
  return fleet.verdicts[node::Verdict::kRefused];
}

TEST_CASE("a crash refuses no first visit to a rate below 1 a second") {
  for (const auto& [seconds, burst] : {std::pair(10, 1), std::pair(5, 1), std::pair(5, 2)}) {
    CAPTURE(seconds);
    const bucket::KeyTerms terms{
        .rate = {.amount = Tokens::whole(1), .period = base::seconds(seconds)},
        .burst = Tokens::whole(burst)};
    std::vector limits(2, Fleet::limit("comments", true));
    limits[0].set_rate(terms.rate);
    limits[0].burst = terms.burst;
    limits[1].match = bucket::Patterns({{.prefix = "visitor-"}}, std::vector{terms}, 0);
    for (bucket::LimitSpec& limit : limits) {
      CHECK(refused_first_visits(limit) == 0);
      limit.keep_in_memory = true;
      CHECK(refused_first_visits(limit) > 0);
    }
  }
}

TEST_CASE("while a leader's disk stalls, shares and keys are decided all the same") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    CAPTURE(seed);
    const wire::StoreCodec codec;
    World world({.machines = 3, .founders = 3, .shards = 1, .seed = seed}, codec);
    bucket::LimitSpec shared;
    shared.name = "api";
    shared.rate = base::Rate::per_second(kRate);
    shared.burst = Tokens::whole(kRate);
    world.declare(shared);
    bucket::LimitSpec keyed = shared;
    keyed.name = "users";
    keyed.per_key = true;
    world.declare(keyed);
    const TimePoint begin = world.now() + base::seconds(14);
    for (std::size_t i = 0; i < 3; ++i) {
      for (const char* limit : {"api", "users"}) {
        world.load({.machine = i,
                    .limit = limit,
                    .key = limit == keyed.name ? "ann" : "",
                    .per_second = 50,
                    .from = begin,
                    .until = begin + base::seconds(8)});
      }
    }
    REQUIRE_MESSAGE(world.run(begin + base::seconds(1)), world.broken());
    const auto leader = world.leader(node::ShardId(0));
    REQUIRE(leader);
    const Totals before = world.totals();
    world.hang_disk(*leader, base::seconds(7));
    REQUIRE_MESSAGE(world.run(begin + base::seconds(7)), world.broken());
    const Totals after = world.totals();
    CHECK(after.no_rights == before.no_rights);
    CHECK((after.admitted - before.admitted).as_double() > 0.95 * 6 * 300);
  }
}

TEST_CASE("a leader whose disk hangs gives its shard up") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    CAPTURE(seed);
    const wire::StoreCodec codec;
    World world({.machines = 3, .founders = 3, .shards = 1, .seed = seed}, codec);
    bucket::LimitSpec limit;
    limit.name = "api";
    limit.rate = base::Rate::per_second(kRate);
    limit.burst = Tokens::whole(kRate);
    world.declare(limit);
    REQUIRE_MESSAGE(world.run(world.now() + base::seconds(5)), world.broken());
    const auto before = world.leader(node::ShardId(0));
    REQUIRE(before);
    world.hang_disk(*before, base::seconds(40));
    limit.rate = base::Rate::per_second(kRate / 2);
    world.change(limit);  // somebody waits for its disk
    REQUIRE_MESSAGE(world.run(world.now() + base::seconds(20)), world.broken());
    const auto after = world.leader(node::ShardId(0));
    REQUIRE(after);
    CHECK(*after != *before);
  }
}

}  // namespace brigade::sim::leader_death_test
