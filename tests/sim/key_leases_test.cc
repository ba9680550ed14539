// Leases of keys: a net so slow and lossy that answers come too late, and a key that is never
// short, so that whoever has tokens of it too long is seen.
#include <cstdint>

#include <doctest/doctest.h>

#include "sim/cluster/campaign.h"
#include "sim/cluster/world.h"
#include "tests/sim/caught.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::key_leases_test {

struct Run {
  bool held = false;
  std::string broken;
  Totals totals;
};

// Demand comes in bursts, between which nodes have what the last one left.
Run run(std::uint64_t seed, node::Bug bug, const Faults& faults) {
  const wire::StoreCodec codec;
  World world(
      {.machines = 3, .founders = 3, .shards = 1, .seed = seed, .faults = faults, .bug = bug},
      codec);
  bucket::LimitSpec spec;
  spec.name = "busy";
  spec.per_key = true;
  spec.rate = base::Rate::per_second(4000);
  spec.burst = Tokens::whole(1000);
  world.declare(spec);
  const TimePoint begin = world.now() + base::seconds(4);
  const TimePoint end = begin + base::seconds(16);
  for (std::size_t i = 0; i < 3; ++i) {
    const auto load = [&](double per_second, TimePoint from, TimePoint until) {
      world.load({.machine = i,
                  .limit = spec.name,
                  .key = "warm",
                  .per_second = per_second,
                  .from = from,
                  .until = until});
    };
    load(40, begin, end);
    for (TimePoint from = begin; from < end; from += base::milliseconds(700)) {
      load(400, from, from + base::milliseconds(200));
    }
  }
  Run result;
  result.held = world.run(end);
  result.broken = world.broken();
  result.totals = world.totals();
  return result;
}

Faults slow_and_lossy() {
  return {.loss_permille = 250,
          .double_permille = 100,
          .delay_min = base::milliseconds(5),
          .delay_max = base::milliseconds(60)};
}

bool caught(node::Bug bug) {
  return some_seed([&](std::uint64_t seed) { return !run(seed, bug, slow_and_lossy()).held; });
}

TEST_CASE("lasting demand for a key is decided where it arises, as one bucket would") {
  const Run calm = run(1, node::Bug::kNone, {});
  CHECK_MESSAGE(calm.held, calm.broken);
  CHECK(calm.totals.admitted >= calm.totals.central.scaled(995, 1000));
  // Two of three nodes do not lead the key.
  CHECK(calm.totals.in_advance >= calm.totals.admitted.scaled(50, 100));
}

TEST_CASE("leases of keys that are lost, doubled and late never add a token") {
  for (const std::uint64_t seed : seeds(1, 6)) {
    CAPTURE(seed);
    const Run rough = run(seed, node::Bug::kNone, slow_and_lossy());
    CHECK_MESSAGE(rough.held, rough.broken);
    CHECK(rough.totals.in_advance > Tokens{});
  }
}

TEST_CASE("injected bugs of keys' leases are caught") {
  CHECK(caught(node::Bug::kLeaseNotDeducted));
  CHECK(caught(node::Bug::kLeaseFromReceipt));
  CHECK(caught(node::Bug::kLeaseNotCounted));
  CHECK(caught(node::Bug::kAnsweredTwice));
  CHECK(caught(node::Bug::kReturnedTokens));
}

TEST_CASE("a handover around leases of keys is caught in the campaign's cluster") {
  CHECK(sim::caught({.bug = node::Bug::kHandoverAroundLeases}));
}

TEST_CASE("a raised burst is there at once for a key that was refused") {
  const wire::StoreCodec codec;
  for (const std::uint64_t seed : seeds(1, 20)) {
    World world({.machines = 3, .founders = 3, .shards = 4, .seed = seed}, codec);
    bucket::LimitSpec spec;
    spec.name = "logins";
    spec.per_key = true;
    spec.rate = base::Rate::per_second(1);
    spec.burst = Tokens::whole(5);
    world.declare(spec);
    const TimePoint begin = world.now() + base::seconds(4);
    const TimePoint raised =
        begin + base::milliseconds(200) + base::milliseconds(static_cast<std::int64_t>(7 * seed));
    world.load({.machine = seed % 3,
                .limit = spec.name,
                .key = "alice",
                .per_second = 1000,
                .from = begin,
                .until = raised + base::seconds(1)});
    REQUIRE(world.run(raised));
    const Tokens before = world.totals().admitted;
    spec.burst = Tokens::whole(100);
    world.change(spec);
    REQUIRE(world.run(raised + base::milliseconds(60)));
    CAPTURE(seed);
    CHECK(world.totals().admitted >= before + Tokens::whole(10));
  }
}

}  // namespace brigade::sim::key_leases_test
