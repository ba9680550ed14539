// One link, clock or machine is bad, or goes, and the others go on (protocol 4.14, 8.4, 8.8, 8.9).
#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::bad_parts_test {

using Machines = std::set<std::size_t>;

constexpr std::uint32_t kShards = 6;
constexpr std::int64_t kStartMs = 1'800'000'000'000;

struct Cluster {
  explicit Cluster(std::size_t founders, std::size_t spares = 0, node::Bug bug = {})
      : world({.machines = founders + spares,
               .founders = founders,
               .shards = kShards,
               .bms_term = base::seconds(600),
               .bug = bug,
               .spares = spares},
              codec) {
    world.set_wall_clocks(kStartMs);
    pass(20);
  }
  void pass(int seconds) {
    const bool held = world.run(world.now() + base::seconds(seconds));
    REQUIRE_MESSAGE(held, world.broken());
  }
  [[nodiscard]] Machines leaders() const {
    Machines all;
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      const auto leader = world.leader(node::ShardId(shard));
      REQUIRE(leader);
      all.insert(leader.value_or(0));
    }
    return all;
  }
  [[nodiscard]] Machines voters() const {
    Machines all;
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      const auto some = world.voters(node::ShardId(shard));
      all.insert(some.begin(), some.end());
    }
    return all;
  }
  [[nodiscard]] Machines with_slow_network() {
    Machines all;
    for (std::size_t i = 0; i < world.machines(); ++i) {
      world.at_node(i, [&](node::Node& node, Instant) {
        if (node.load().slow_network) {
          all.insert(i);
        }
      });
    }
    return all;
  }
  // Whether the machine answers that it cannot say.
  bool is_unavailable(std::size_t machine, const node::AdminRequest& request) {
    const node::Ticket ticket = world.new_ticket();
    bool unavailable = false;
    world.listen([&](const node::Actions& actions) {
      for (const node::AdminAnswer& answer : actions.admin) {
        const auto* const refusal = std::get_if<node::Refusal>(&answer.reply);
        unavailable = unavailable || (answer.ticket == ticket && refusal != nullptr &&
                                      refusal->kind == node::Refusal::Kind::kUnavailable);
      }
    });
    world.at_node(machine,
                  [&](node::Node& node, Instant now) { node.admin(request, ticket, now); });
    pass(5);
    world.listen({});
    return unavailable;
  }
  // The days after the start that the running nodes go by. -1: a node has no time.
  std::vector<std::int64_t> days() {
    std::vector<std::int64_t> all;
    for (std::size_t i = 0; i < world.machines(); ++i) {
      world.at_node(i, [&](node::Node& node, Instant now) {
        const node::WallClock& time = node.agreed_time();
        all.push_back(time.known() ? (time.ms_at(now) - kStartMs) / bucket::kMsPerDay : -1);
      });
    }
    return all;
  }
  void show(std::vector<std::int64_t> days) {
    for (std::int64_t& one : days) {
      one = kStartMs + 60'000 + one * bucket::kMsPerDay;
    }
    world.set_wall_clocks(days);
    pass(4);
  }

  wire::StoreCodec codec;
  World world;
};
using Days = std::vector<std::int64_t>;

TEST_CASE("around a broken link, the node that both ends reach leads until it is mended") {
  Cluster cluster(3);
  cluster.world.cut(0, 1, base::seconds(50));
  cluster.pass(20);
  CHECK(cluster.with_slow_network() == Machines{0, 1});
  for (int look = 0; look < 5; ++look, cluster.pass(5)) {
    CHECK(cluster.leaders() == Machines{2});
  }
  cluster.pass(45);
  CHECK(cluster.with_slow_network().empty());
  CHECK(cluster.leaders().size() == 3);
}

TEST_CASE("a node that is reached late leads nothing; to let it lead is caught") {
  for (const node::Bug bug : {node::Bug::kNone, node::Bug::kSlowNodeLeads}) {
    Cluster cluster(3, 0, bug);
    cluster.world.delay(0, base::milliseconds(150));
    cluster.pass(20);
    CHECK(cluster.leaders().contains(0) == (bug != node::Bug::kNone));
  }
}

TEST_CASE("no node is called slow if all links are late, or because another is dead") {
  Cluster late(3);
  Cluster bereft(3);
  bereft.world.crash(0);
  for (std::size_t i = 0; i < 3; ++i) {
    late.world.delay(i, base::milliseconds(100));
  }
  for (int second = 0; second < 30; ++second) {
    for (Cluster* cluster : {&late, &bereft}) {
      cluster->pass(1);
      REQUIRE(cluster->with_slow_network().empty());
    }
  }
}

TEST_CASE("a node that is cut off answers no command from the limits that it had") {
  Cluster cluster(3);
  const std::vector<node::AdminRequest> commands{
      node::GetStatus{.buckets = false},
      node::GetStatus{.limit = "new"},
      node::ListPlans{},
      node::ListUsage{.limit = "new"},
      node::Explain{.limit = "new"},
      node::DeleteLimit{.name = "new"},
      node::PutLimits{.limits = {}, .prune = true},
      node::AddCredit{.limit = "new", .key = "ann", .amount = Tokens::whole(1), .id = "1"}};
  cluster.world.isolate(0, true);
  cluster.pass(3);
  for (const node::AdminRequest& command : commands) {
    CAPTURE(command.index());
    CHECK(cluster.is_unavailable(0, command));
    CHECK(!cluster.is_unavailable(1, command));
  }
  CHECK(!cluster.is_unavailable(0, node::GetStatus{}));
}

TEST_CASE("to answer from the limits that a node had is caught") {
  Cluster cluster(3, 0, node::Bug::kGateOpen);
  cluster.world.isolate(0, true);
  cluster.pass(3);
  CHECK(!cluster.is_unavailable(0, node::ListUsage{.limit = "new"}));
}

TEST_CASE("a node that joins after a death takes the dead one's place within seconds") {
  Cluster cluster(3, 1);
  cluster.world.destroy(0);
  cluster.world.join();
  cluster.pass(20);
  CHECK(cluster.voters() == Machines{1, 2, 3});
}

TEST_CASE("two nodes of five stop, one after the other or together, and no shard is lost") {
  for (const int apart : {0, 10}) {
    Cluster cluster(5);
    cluster.world.stop(3);
    cluster.pass(apart);
    cluster.world.stop(4);
    cluster.pass(10);
    CHECK(cluster.world.stopped(4));
    CHECK(std::ranges::includes(Machines{0, 1, 2}, cluster.leaders()));
  }
}

TEST_CASE("the votes of two stopped nodes move, so that a third may crash; those of one stay") {
  Cluster cluster(5);
  const auto stop = [&](std::size_t machine) {
    cluster.world.stop(machine);
    cluster.pass(3);
    for (std::size_t i = 0; i < 5; ++i) {
      cluster.world.at_node(i, [&](node::Node& node, Instant now) {
        node::MemberInfo gone = node.peers().at(cluster.world.machine(machine).id);
        gone.state = "left";
        gone.live = false;
        node.seen(gone, now);
      });
    }
  };
  stop(4);
  SUBCASE("long after each other") {
    cluster.pass(22);
    CHECK(cluster.voters().size() == 5);
  }
  SUBCASE("the first is replaced before the second has been silent long enough") {}
  stop(3);
  cluster.pass(22);
  CHECK(cluster.voters() == Machines{0, 1, 2});
}

TEST_CASE("three wrong clocks of seven wait also for members that vote elsewhere, or are caught") {
  for (const node::Bug bug : {node::Bug::kNone, node::Bug::kAbsentClocksIgnored}) {
    Cluster cluster(7, 0, bug);
    for (std::size_t i = 0; i < 7; ++i) {
      cluster.world.crash(i);
    }
    for (std::size_t i = 0; i < 3; ++i) {
      cluster.world.restart(i);
      cluster.world.at_node(i, [&](node::Node& node, Instant) {
        for (std::size_t absent = 3; absent < 7; ++absent) {
          node.forgotten(cluster.world.machine(absent).id);
        }
      });
    }
    cluster.show({100, 100, 100, 0, 0, 0, 0});
    CHECK((cluster.days() == Days{-1, -1, -1}) == (bug == node::Bug::kNone));
  }
}

TEST_CASE("wrong clocks that start first wait for a majority") {
  Cluster cluster(5);
  for (std::size_t i = 0; i < 5; ++i) {
    cluster.world.crash(i);
  }
  cluster.world.restart(0);
  cluster.world.restart(1);
  cluster.show({100, 100, 0, 0, 0});
  CHECK(cluster.days() == Days{-1, -1});
  cluster.world.restart(2);
  cluster.show({100, 100, 0, 0, 0});
  CHECK(cluster.days() == Days{0, 0, 0});
}

TEST_CASE("three wrong clocks of seven move no node's time, whichever they are") {
  Cluster cluster(7);
  Days clocks{0, 0, 0, 0, 9, 9, 9};
  do {
    cluster.show(clocks);
    REQUIRE(cluster.days() == Days(7, 0));
  } while (std::ranges::next_permutation(clocks).found);
  cluster.show({0, 0, 0, 9, 9, 9, 9});
  CHECK(cluster.days() == Days(7, 9));
}

}  // namespace brigade::sim::bad_parts_test
