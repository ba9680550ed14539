// A client of a spread limit that comes back when it was told to (protocol 6.6).
#include <cstddef>
#include <cstdint>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::waits_test {

constexpr std::size_t kMachines = 3;

struct OneClient {
  wire::StoreCodec codec;
  World world{{.machines = kMachines,
               .founders = kMachines,
               .shards = 1,
               .faults = {.delay_max = std::chrono::microseconds(300)}},
              codec};

  // Runs the world until the answer has come.
  node::Decision ask(std::size_t machine, std::int64_t cost) {
    const TimePoint asked = world.now();
    const std::uint64_t before = world.totals().answers;
    world.load({.machine = machine,
                .limit = "api",
                .cost = Tokens::whole(cost),
                .per_second = 1,
                .from = asked,
                .until = asked + Duration(1)});
    for (int step = 1; world.totals().answers == before; ++step) {
      REQUIRE(step < 1000);
      REQUIRE(world.run(asked + std::chrono::microseconds(100) * step));
    }
    return world.last_decision();
  }
  void sleep(Duration time) {
    const TimePoint until = world.now() + time;
    world.load(
        {.limit = "api", .per_second = 1, .from = until, .until = until});  // stops the clock there
    REQUIRE(world.run(until));
  }
};

// The limit has just enough then, a third of it at each node. Lenders keep a little and shares may
// be moving, so not every such request succeeds.
TEST_CASE("most requests that come back on time collect their tokens from the other nodes") {
  OneClient client;
  bucket::LimitSpec limit;
  limit.name = "api";
  limit.rate = base::Rate::per_second(100);
  limit.burst = Tokens::whole(100);
  client.world.declare(limit);
  client.sleep(base::seconds(6));
  int waited = 0;
  int admitted = 0;
  for (std::size_t i = 0; i < 100; ++i) {
    const std::size_t machine = i / 3 % kMachines;
    const node::Decision first = client.ask(machine, 10);
    if (!first.admitted()) {
      client.sleep(first.retry_after);
      ++waited;
      admitted += client.ask(machine, 10).admitted() ? 1 : 0;
    }
  }
  CHECK(waited > 50);
  CHECK(admitted > waited * 6 / 10);
}

}  // namespace brigade::sim::waits_test
