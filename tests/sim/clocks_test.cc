// The wall time on which nodes agree (protocol 8.9).
#include <cstdint>
#include <cstdlib>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::clocks_test {

constexpr std::int64_t kStartMs = 1'800'000'000'000;

struct Clocks {
  explicit Clocks(std::size_t count) : world({.machines = count, .founders = count}, codec) {
    world.set_wall_clocks(kStartMs);
    pass(3);
  }
  void pass(int seconds) { REQUIRE(world.run(world.now() + base::seconds(seconds))); }
  // Sets the clocks to so many days after the start. Returns the days that the running nodes go by
  // two seconds later.
  std::vector<std::int64_t> show(std::vector<std::int64_t> days) {
    for (std::int64_t& one : days) {
      one = kStartMs + one * bucket::kMsPerDay;
    }
    world.set_wall_clocks(days);
    pass(2);
    days.clear();
    for (std::size_t i = 0; i < world.machines(); ++i) {
      world.at_node(i, [&](node::Node& node, Instant now) {
        days.push_back((node.agreed_time().ms_at(now) - kStartMs) / bucket::kMsPerDay);
      });
    }
    return days;
  }
  wire::StoreCodec codec;
  World world;
};
using Days = std::vector<std::int64_t>;

TEST_CASE("nodes go by the median of the clocks") {
  Clocks clocks(3);
  CHECK(clocks.show({365, 0, 0}) == Days{0, 0, 0});
  CHECK(clocks.show({0, 365, 0}) == Days{0, 0, 0});
  CHECK(clocks.show({30, 30, 30}) == Days{30, 30, 30});
  CHECK(clocks.show({1, 2, 3}) == Days{2, 2, 2});
}

TEST_CASE("without a majority of clocks the last agreed time goes on, also across a restart") {
  Clocks clocks(3);
  clocks.world.crash(2);
  CHECK(clocks.show({365, 0, 0}) == Days{0, 0});
  clocks.world.crash(0);
  clocks.world.restart(0);
  CHECK(clocks.show({365, 0, 0}) == Days{0, 0});
  CHECK(clocks.show({7, 7, 0}) == Days{7, 7});
  clocks.world.crash(1);
  CHECK(clocks.show({365, 0, 0}) == Days{7});
}

TEST_CASE("two nodes move only together, and one node follows its own clock") {
  Clocks two(2);
  CHECK(two.show({365, 0}) == Days{0, 0});
  CHECK(two.show({365, 365}) == Days{365, 365});
  CHECK(Clocks(1).show({365}) == Days{365});
}

}  // namespace brigade::sim::clocks_test
