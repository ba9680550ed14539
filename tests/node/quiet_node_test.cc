// What a node does not do while it has few requests.
#include <doctest/doctest.h>

#include "base/beat.h"
#include "tests/node/alone.h"

namespace brigade::node::quiet_node_test {

bucket::LimitSpec visits() {
  bucket::LimitSpec spec = keyed_limit("visits", 100);
  spec.set_rate({.amount = Tokens::whole(100), .period = base::seconds(60)});
  return spec;
}

TEST_CASE("an idle node wakes only for its heartbeats and to renew its sessions") {
  Alone alone(Bug::kNone, 16);
  alone.declare({visits()});
  alone.acquire(of_key("visits", "alice", 1));
  alone.pass(base::seconds(15));
  int others = 0;
  for (const TimePoint end = alone.now().slow + base::seconds(15); alone.now().slow < end;) {
    const TimePoint due = alone.node().next_deadline(alone.now());
    REQUIRE(due > alone.now().slow);
    others += base::grid_before(due, base::kBeat) == due ? 0 : 1;
    alone.pass(due - alone.now().slow);
  }
  CHECK(others <= 10);
}

TEST_CASE("a decision starts a turn only if it leaves work") {
  Alone alone;
  alone.declare({visits(), limit("spread", 1000)});
  alone.acquire(of_key("visits", "alice", 1));
  alone.run(1010);
  const auto leaves_work = [&](const AcquireRequest& request) {
    REQUIRE(alone.node().acquire(request, 1000, alone.now()));
    return alone.node().turn_due(alone.now()) <= alone.now().slow;
  };
  CHECK_FALSE(leaves_work(of_key("visits", "bob", 1)));
  CHECK(leaves_work(of("spread", 1)));
}

TEST_CASE("a server needs frequent samples only while its ceiling is asked") {
  bucket::LimitSpec spec = visits();
  spec.adapt.per_node = true;
  Alone alone;
  alone.declare({spec});
  CHECK_FALSE(alone.node().needs_samples(alone.now()));
  alone.acquire(of_key("visits", "alice", 1));
  alone.pass(base::seconds(9));
  CHECK(alone.node().needs_samples(alone.now()));
  alone.pass(base::seconds(2));
  CHECK_FALSE(alone.node().needs_samples(alone.now()));
}

}  // namespace brigade::node::quiet_node_test
