// Routine entries go to one follower first (protocol 8.10).
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "sim/queues/plan.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::spare_voters_test {

constexpr std::size_t kNodes = 3;
constexpr node::ShardId kShard(0);
constexpr Duration kApart = base::milliseconds(10);

// Strict requests at the leader of the only shard. A healthy disk takes up to 3 ms.
class Strict {
 public:
  explicit Strict(std::uint64_t seed)
      : world({.machines = kNodes, .founders = kNodes, .shards = 1, .seed = seed, .faults = {}},
              codec) {
    world.listen([this](const node::Actions& actions) { hear(actions); });
    bucket::LimitSpec spec = queues::limit_of("api", 1000, 100'000);
    spec.mode = bucket::Mode::kStrict;
    pass(base::seconds(5));
    world.ask(0, node::PutLimits{.limits = {spec}});
    pass(base::seconds(5));
    leader = world.leader(kShard).value_or(0);
    (void)load(base::seconds(2));
  }

  // Returns how long each request took.
  std::vector<Duration> load(Duration lasts) {
    took.clear();
    appends = 0;
    for (Duration passed{0}; passed < lasts; passed += kApart) {
      const node::Ticket ticket = world.new_ticket();
      asked[ticket] = world.now();
      world.at_node(leader, [&](node::Node& node, Instant now) {
        REQUIRE_FALSE(node.acquire({.limit = "api"}, ticket, now));
      });
      pass(kApart);
    }
    return took;
  }

  const wire::StoreCodec codec{};
  World world;
  std::size_t leader = 0;
  int appends = 0;

 private:
  void pass(Duration span) {
    const TimePoint until = world.now() + span;
    world.at(until, [] {});
    const bool held = world.run(until);
    REQUIRE_MESSAGE(held, world.broken());
  }

  void hear(const node::Actions& actions) {
    for (const node::Answer& answer : actions.answers) {
      CHECK(answer.decision.admitted());
      took.push_back(world.now() - asked.at(answer.ticket));
    }
    for (const node::RaftSend& send : actions.raft) {
      appends += std::holds_alternative<raft::Append>(send.message.body) ? 1 : 0;
    }
  }

  std::map<node::Ticket, TimePoint> asked;
  std::vector<Duration> took;
};

TEST_CASE("the followers get little more than one append for each entry, and soon have all") {
  Strict strict(1);
  const auto requests = static_cast<int>(strict.load(base::seconds(5)).size());
  CHECK(strict.appends >= requests);
  CHECK(strict.appends < requests * 14 / 10);
  REQUIRE(strict.world.run(strict.world.now() + base::milliseconds(120)));
  const raft::Core& core = strict.world.leading(kShard)->core();
  for (const auto& [id, progress] : core.membership().progress) {
    CHECK(progress.match() == core.log().last());
  }
}

TEST_CASE("no request waits for a follower that is slow or stutters") {
  constexpr Duration kStall = base::milliseconds(80);
  for (const std::uint64_t seed : seeds(1, 6)) {
    CAPTURE(seed);
    Strict strict(seed);
    const std::size_t victim = (strict.leader + 1 + seed % 2) % kNodes;
    std::vector<Duration> took;
    for (int second = 0; second < 6; ++second) {
      strict.world.slow_disk(victim, second % 2 == 0 || seed > 4 ? kStall : Duration(0));
      std::ranges::copy(strict.load(base::seconds(1)), std::back_inserter(took));
    }
    REQUIRE(took.size() > 590);
    std::ranges::sort(took);
    CHECK(took.back() < kStall / 3);
    CHECK(took[took.size() * 99 / 100] < kApart);
  }
}

}  // namespace brigade::sim::spare_voters_test
