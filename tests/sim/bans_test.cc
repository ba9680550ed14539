// Bans in whole clusters (protocol 12): what counts across nodes and leaders.
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include <doctest/doctest.h>

#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::bans_test {

constexpr Duration kLasts = base::seconds(12);
constexpr node::ShardId kShard(0);

// One shard, and a limit whose key has one token for the whole test.
struct Banning {
  wire::StoreCodec codec;
  World world;
  std::map<node::Ticket, node::Decision> decisions;
  TimePoint now = world.now();  // the world's own time stops at its last event

  Banning(std::uint32_t after, Duration term, Faults faults = {},
          bucket::Mode mode = bucket::LimitSpec().mode)
      : world({.machines = 4, .founders = 3, .shards = 1, .bms_term = term, .faults = faults},
              codec) {
    constexpr std::int64_t kNoonMs = 1'773'144'000'000;
    world.set_wall_clocks(kNoonMs);
    world.listen([this](const node::Actions& actions) {
      for (const node::Answer& answer : actions.answers) {
        decisions[answer.ticket] = answer.decision;
      }
    });
    bucket::LimitSpec spec;
    spec.name = "api";
    spec.per_key = true;
    spec.mode = mode;
    spec.set_rate({.amount = Tokens::whole(1), .period = base::seconds(600)});
    spec.burst = Tokens::whole(1);
    spec.ban = {.after = after, .within = base::seconds(60), .lasts = base::seconds(3600)};
    world.declare(spec);
    run(base::seconds(5));
    REQUIRE(ask(0).admitted());
  }

  void run(Duration time) { REQUIRE_MESSAGE(world.run(now += time), world.broken()); }
  // Asks for a token of the limit's key, or else sends this CL.THROTTLE.
  node::Ticket send(std::size_t machine,
                    const std::optional<node::ThrottleRequest>& throttle = {}) {
    const node::Ticket ticket = world.new_ticket();
    world.at_node(machine, [&](node::Node& node, Instant at) {
      if (const auto decision = throttle
                                    ? node.throttle(*throttle, ticket, at)
                                    : node.acquire({.limit = "api", .key = "bot"}, ticket, at)) {
        decisions[ticket] = *decision;
      }
    });
    return ticket;
  }
  node::Decision ask(std::size_t machine) {
    const node::Ticket ticket = send(machine);
    for (int i = 0; i < 2000 && !decisions.contains(ticket); ++i) {
      run(base::milliseconds(1));
    }
    REQUIRE(decisions.contains(ticket));
    return decisions.at(ticket);
  }
};

TEST_CASE("refusals add up over nodes and planned changes of leader, and copies count once") {
  Banning banning(12, base::seconds(2), {.double_permille = 500});
  const std::uint64_t elections = banning.world.totals().elections;
  for (std::size_t i = 1; i <= 12; ++i) {
    CAPTURE(i);
    CHECK(banning.ask(i % 4).why() == (i < 12 ? node::Reason::kEmpty : node::Reason::kBanned));
    banning.run(base::milliseconds(600));
  }
  CHECK(banning.world.totals().elections >= elections + 2);
}

TEST_CASE("every refusal of a hot key counts, and its ban is then refused without the leader") {
  Banning banning(200, Duration{0});
  for (int i = 1; i < 200; ++i) {
    REQUIRE(banning.ask(3).why() == node::Reason::kEmpty);
  }
  CHECK(banning.ask(3).why() == node::Reason::kBanned);
  const node::Decision local = banning.ask(3);
  CHECK(local.why() == node::Reason::kBanned);
  CHECK_FALSE(local.decided_by);
  CHECK(local.retry_after > base::seconds(3599));
}

TEST_CASE("a ban outlasts the crash of its leader, and the time without one counts") {
  Banning banning(1, Duration{0});
  CHECK(banning.ask(3).why() == node::Reason::kBanned);
  banning.run(base::milliseconds(100));
  banning.world.crash_leader(kShard);
  banning.run(base::seconds(10));
  for (std::size_t machine = 0; machine < 4; ++machine) {
    const node::Decision decision = banning.ask(machine);
    CHECK(decision.why() == node::Reason::kBanned);
    CHECK(decision.retry_after > base::seconds(3589));
    CHECK(decision.retry_after < base::seconds(3591));
  }
}

TEST_CASE("a strict limit tells of no ban that a planned change of leader loses") {
  Banning banning(1, Duration{0}, {}, bucket::Mode::kStrict);
  const std::size_t leader = banning.world.leader(kShard).value_or(0);
  banning.world.hang_disk((leader + 1) % 3, base::milliseconds(100));
  banning.world.hang_disk((leader + 2) % 3, base::milliseconds(100));
  const node::Ticket ticket = banning.send(3);
  banning.run(base::milliseconds(20));
  banning.world.at_node(leader, [](node::Node& node, Instant now) {
    node.replicas().at(kShard)->begin_step_down(false, now);  // behind the uncommitted request
  });
  banning.run(base::seconds(2));
  REQUIRE(banning.world.leader(kShard) != leader);
  bool logged = false;
  banning.world.at_node(leader, [&](const node::Node& node, Instant) {
    logged = !node.replicas().at(kShard)->store().bans().all().empty();
  });
  const node::Reason told = banning.decisions[ticket].why();
  CHECK(told == (logged ? node::Reason::kBanned : node::Reason::kEmpty));
  CHECK(banning.ask(3).why() == node::Reason::kBanned);
}

TEST_CASE("a bucket that a crash has emptied bans nobody until it can be full again") {
  Banning banning(1, Duration{0});
  node::ThrottleRequest throttle{.key = "polite", .max_burst = 9, .count = 1};
  throttle.quantity = 10;
  throttle.ban = {.after = 1, .within = kLasts, .lasts = kLasts};
  const auto why = [&] {
    const node::Ticket ticket = banning.send(3, throttle);
    banning.run(base::milliseconds(200));
    REQUIRE(banning.decisions.contains(ticket));
    return banning.decisions.at(ticket).why();
  };
  banning.world.crash_leader(kShard);
  banning.run(base::seconds(5));
  CHECK(why() == node::Reason::kEmpty);
  banning.run(base::seconds(11));
  CHECK(why() == node::Reason::kNone);
  CHECK(why() == node::Reason::kBanned);
}

}  // namespace brigade::sim::bans_test
