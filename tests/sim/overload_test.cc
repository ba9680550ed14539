// A world in which messages cost time (protocol 6.26).
#include <string>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::overload_test {

constexpr Duration kCost = std::chrono::microseconds(200);

// The fourth machine has no replica, and all clients. As at real ports, their requests wait while
// it has no room.
struct Flood {
  explicit Flood(node::Bug bug)
      : world({.machines = 4,
               .founders = 3,
               .shards = 1,
               .looks_every = 1U << 30U,
               .bug = bug,
               .message_cost = kCost},
              codec) {
    bucket::LimitSpec spec;
    spec.name = "calls";
    spec.per_key = true;
    spec.mode = bucket::Mode::kStrict;
    spec.burst = Tokens::whole(1'000'000);
    spec.rate = base::Rate::of(spec.burst, base::seconds(3600));
    world.declare(spec);
    world.listen([this](const node::Actions& actions) {
      for (const node::Answer& answer : actions.answers) {
        ++(answer.decision.admitted() ? decided : undecided);
        --open;
      }
    });
    REQUIRE(world.run(world.now() + base::seconds(4)));
  }

  // Returns how many requests were decided in three seconds.
  int offer(int in_flight) {
    decided = undecided = 0;
    for (const TimePoint end = world.now() + base::seconds(3); world.now() < end;) {
      world.at_node(3, [&](node::Node& node, Instant now) {
        for (int i = 0; i < 500 && open < in_flight && node.room_taken(now) < 1; ++i) {
          const node::Ticket ticket = world.new_ticket();
          const std::string key = std::to_string(ticket % 100);
          ++(node.acquire({.limit = "calls", .key = key}, ticket, now) ? undecided : open);
        }
      });
      world.at(world.now() + base::milliseconds(5), [] {});
      REQUIRE(world.run(world.now() + base::milliseconds(5)));
    }
    return decided;
  }

  wire::StoreCodec codec;
  World world;
  int open = 0;
  int decided = 0;
  int undecided = 0;
};

TEST_CASE("a flood costs no goodput, unless nodes begin every request at once") {
  Flood paced(node::Bug::kNone);
  const int capacity = paced.offer(200);
  REQUIRE(capacity > 5000);
  CHECK(paced.offer(20'000) > capacity * 2 / 3);
  CHECK(paced.undecided == 0);

  Flood unpaced(node::Bug::kRoomUnlimited);
  CHECK(unpaced.offer(20'000) < capacity / 2);
  CHECK(unpaced.undecided > unpaced.decided);
}

TEST_CASE("requests for a shard without a leader take no room, and only some are kept") {
  Flood flood(node::Bug::kNone);
  flood.world.crash(0);
  flood.world.crash(1);
  CHECK(flood.offer(20'000) == 0);
  CHECK(flood.open <= 2 * node::DecisionClient::kUnheardMax);
  flood.world.at_node(3, [](node::Node& node, Instant now) { CHECK(node.room_taken(now) == 0); });
}

}  // namespace brigade::sim::overload_test
