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
  explicit Flood(node::Bug bug, bool has_slots = false)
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
    if (has_slots) {
      spec = {};
      spec.name = "calls";
      spec.in_flight = 10;
      spec.queue.max_wait = base::seconds(5);
    }
    keyed = spec.per_key;
    world.declare(spec);
    world.listen([this](const node::Actions& actions) {
      for (const node::Answer& answer : actions.answers) {
        ++(answer.decision.admitted() ? decided : undecided);
        no_rights += answer.decision.verdict == node::Verdict::kNoRights ? 1 : 0;
        --open;
      }
    });
    REQUIRE(world.run(world.now() + base::seconds(4)));
  }

  // Returns how many requests were admitted.
  int offer(int in_flight, Duration lasts = base::seconds(3)) {
    decided = undecided = 0;
    for (const TimePoint end = world.now() + lasts; world.now() < end;) {
      world.at_node(3, [&](node::Node& node, Instant now) {
        for (int i = 0; i < 500 && open < in_flight && node.room_taken(now) < 1; ++i) {
          const node::Ticket ticket = world.new_ticket();
          const std::string key = keyed ? std::to_string(ticket % 100) : "";
          const auto at_once =
              node.acquire({.limit = "calls", .key = key, .wait = wait}, ticket, now);
          ++(at_once ? undecided : open);
          no_rights += at_once && at_once->verdict == node::Verdict::kNoRights ? 1 : 0;
        }
      });
      world.at(world.now() + base::milliseconds(5), [] {});
      REQUIRE(world.run(world.now() + base::milliseconds(5)));
    }
    return decided;
  }

  wire::StoreCodec codec;
  World world;
  bool keyed = false;
  Duration wait{0};
  int no_rights = 0;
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

TEST_CASE(
    "a full limit without a leader refuses a flood too, and its waiters soon leave the room") {
  Flood flood(node::Bug::kNone, true);
  flood.offer(50);
  REQUIRE(flood.undecided > 100);  // refused
  flood.world.crash(0);
  flood.world.crash(1);
  flood.no_rights = 0;
  flood.offer(20'000, base::milliseconds(1500));
  CHECK(flood.undecided > 2 * node::DecisionClient::kUnheardMax);
  CHECK(flood.no_rights == 0);

  Flood waiters(node::Bug::kNone, true);
  waiters.wait = base::seconds(5);
  waiters.offer(1000, base::milliseconds(150));
  CHECK(waiters.open == 1000);
  waiters.world.at_node(3, [](node::Node& node, Instant now) { CHECK(node.room_taken(now) == 0); });
}

}  // namespace brigade::sim::overload_test
