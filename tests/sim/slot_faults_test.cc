// The promise of slots (protocol 9) through changes of leader, what a crash costs, and that the
// checker notices when one of the rules is removed.
#include <cstdint>
#include <vector>

#include <doctest/doctest.h>

#include "tests/sim/mixed.h"
#include "tests/sim/seeds.h"
#include "tests/sim/slot_cluster.h"

namespace brigade::sim::slot_tests {

TEST_CASE("limits keep to their slots and their rates under faults") {
  check_mixed_seeds({"slots", "waits", "hot", "crashes"});
}

TEST_CASE("planned changes of leader keep open slots, their names, and the order of waiting") {
  SlotCluster cluster({slots("a", 2)}, {.bms_term = seconds(2)});
  const Ticket plain = cluster.ask(Part{.limit = "a"});
  const Ticket named = cluster.ask(Ask{.parts = {{.limit = "a"}}, .name = "x"});
  const Ticket early =
      cluster.ask(Ask{.machine = 1, .parts = {{.limit = "a"}}, .wait = seconds(20)});
  const Ticket late =
      cluster.ask(Ask{.machine = 0, .parts = {{.limit = "a"}}, .wait = seconds(20)});
  cluster.world.crash(kOutsider);
  cluster.run(seconds(10));
  CHECK(cluster.world.totals().elections >= 3);
  CHECK(cluster.clients.status("a").unknown == 0);
  cluster.settle(plain, {.machine = 2});
  cluster.run(milliseconds(500));
  CHECK(cluster.admitted(early));
  CHECK_FALSE(cluster.clients.decision(late));
  cluster.settle(named, {.machine = 2, .by_name = true});
  cluster.run(milliseconds(500));
  CHECK(cluster.admitted(late));
}

TEST_CASE("after a crash the slots of living nodes are known, and those of the dead one wait") {
  SlotCluster cluster({slots("a", 6)});
  cluster.ask(Part{.limit = "a"}, cluster.leader());
  cluster.settle(cluster.ask(Part{.limit = "a"}, cluster.leader()));
  const std::vector<Ticket> living = cluster.fill({.limit = "a"});
  REQUIRE(living.size() == 5);
  cluster.settle(living[0], {.machine = cluster.follower()});
  cluster.settle(living[1]);
  const std::size_t crashed = cluster.crash_leader();
  CHECK(cluster.clients.status("a").unknown == 2);
  CHECK(cluster.clients.status("a").in_use == 5);
  CHECK(cluster.settle(living[2]).verdict == SettleVerdict::kSettled);
  CHECK(cluster.fill({.limit = "a"}).size() == 2);

  // Another crash does not make them wait from the start.
  cluster.world.restart(crashed);
  cluster.run(kHold / 2);
  cluster.crash_leader();
  CHECK(cluster.clients.status("a").unknown == 2);
  cluster.run(kHold / 2);
  CHECK(cluster.clients.status("a").unknown == 0);
}

TEST_CASE("slots that a crash blocks ban nobody, and a refusal tells when they end") {
  bucket::LimitSpec limit = slots("a", 2);
  limit.per_key = true;
  limit.ban = {.after = 2, .within = seconds(60), .lasts = seconds(3600)};
  SlotCluster cluster({limit});
  const Part polite{.limit = "a", .key = "polite"};
  for (const Ticket ticket : cluster.fill(polite, cluster.leader())) {
    cluster.settle(ticket);
  }
  cluster.crash_leader();
  node::Decision refusal;
  for (int i = 0; i < 4; ++i) {
    refusal = cluster.decision(cluster.ask(polite));
    CHECK(refusal.why() == node::Reason::kNoSlot);
  }
  CHECK(refusal.retry_after < kHold);
  cluster.run(refusal.retry_after);
  CHECK(cluster.fill(polite).size() == 2);
  CHECK(cluster.decision(cluster.ask(polite)).why() == node::Reason::kBanned);
}

TEST_CASE("a settlement without a leader frees its slot when there is one again") {
  SlotCluster cluster({slots("a", 2)});
  const Ticket plain = cluster.ask(Part{.limit = "a"});
  const Ticket named =
      cluster.ask(Ask{.machine = kOutsider, .parts = {{.limit = "a"}}, .name = "x"});
  cluster.world.cut_raft(true);
  cluster.run(seconds(2));
  cluster.settle(plain);
  cluster.settle(named, {.machine = 0, .by_name = true});
  cluster.run(seconds(4));
  CHECK(cluster.clients.reply(plain).value_or(node::SettleReply()).verdict ==
        SettleVerdict::kNoWay);
  cluster.world.cut_raft(false);
  cluster.run(seconds(5));
  CHECK(cluster.fill({.limit = "a"}).size() == 2);
}

TEST_CASE("without a leader, a node that was being refused goes on refusing") {
  SlotCluster cluster({slots("full", 1), slots("calm", 1)});
  for (int i = 0; i < 6; ++i) {
    cluster.ask(Part{.limit = "full"});
  }
  cluster.world.crash(cluster.follower());
  cluster.world.crash(cluster.leader());
  const Ticket full = cluster.ask(Part{.limit = "full"});
  const Ticket calm = cluster.ask(Part{.limit = "calm"});
  cluster.run(milliseconds(50));
  CHECK(cluster.decision(full).verdict == node::Verdict::kRefused);
  cluster.run(seconds(1));
  CHECK(cluster.decision(calm).verdict == node::Verdict::kUncertain);
}

TEST_CASE("slots that are too many for a Handover or for one report all reach the next leader") {
  constexpr std::uint32_t kMany = node::SlotOwner::kHandoverMax + 100;
  SlotCluster cluster({slots("a", kMany)}, {.looks_every = 1000});
  cluster.world.at_node(kOutsider, [&](node::Node& node, Instant now) {
    for (std::uint32_t i = 0; i < kMany; ++i) {
      CHECK_FALSE(node.acquire({.limit = "a"}, cluster.world.new_ticket(), now));
    }
  });
  cluster.run(seconds(1));
  CHECK(cluster.clients.status("a").in_use == kMany);
  const std::size_t before = cluster.leader();
  cluster.world.drain(before, false);
  cluster.run(seconds(2));
  CHECK(cluster.leader() != before);
  CHECK(cluster.clients.status("a").unknown == 0);
  CHECK(cluster.clients.status("a").in_use == kMany);
}

// ---- injected bugs ----

// The leader is asked for a slot when no entry can be committed any more, and crashes.
bool holds_when_a_mark_is_lost(node::Bug bug, bool was_marked) {
  SlotCluster cluster({slots("a", 1)}, {.bug = bug});
  cluster.may_break = true;
  if (was_marked) {
    cluster.settle(cluster.ask(Part{.limit = "a"}));
    cluster.run(seconds(12));  // the mark is erased
  }
  cluster.ask(Ask{.parts = {{.limit = "a"}}, .peek = true});
  cluster.world.cut_raft(true);
  cluster.ask(Part{.limit = "a"});
  cluster.world.crash(cluster.leader());
  cluster.world.cut_raft(false);
  cluster.run(seconds(4));
  cluster.ask(Part{.limit = "a"});
  return cluster.world.broken().empty();
}

TEST_CASE("a slot that no logged mark covers is caught") {
  CHECK(holds_when_a_mark_is_lost(node::Bug::kNone, false));
  CHECK_FALSE(holds_when_a_mark_is_lost(node::Bug::kSlotBeforeMark, false));
  CHECK(holds_when_a_mark_is_lost(node::Bug::kNone, true));
  CHECK_FALSE(holds_when_a_mark_is_lost(node::Bug::kLowerMarkIgnored, true));
}

// A grant is on its way for so long that the next leader gives the slot to a higher class.
bool holds_when_a_grant_is_late(node::Bug bug, std::uint64_t seed) {
  bucket::LimitSpec limit = slots("a", 1);
  limit.priorities = {{.name = "low", .reserved = 100}};
  SlotCluster cluster({limit}, {.seed = seed, .bug = bug});
  cluster.may_break = true;
  cluster.world.delay(kOutsider, seconds(5));
  cluster.ask(
      Ask{.machine = kOutsider, .parts = {{.limit = "a", .priority = "low"}}, .wait = seconds(20)});
  cluster.ask(Ask{.machine = cluster.follower(), .parts = {{.limit = "a"}}, .wait = seconds(20)});
  // The next leader's question comes before the grant, and its refusal after it.
  cluster.world.delay(kOutsider, base::milliseconds(2500));
  cluster.crash_leader();
  cluster.run(seconds(6));
  return cluster.world.broken().empty();
}

TEST_CASE("a grant that is accepted after the report to the next leader is caught") {
  for (const std::uint64_t seed : seeds(1, 4)) {
    CHECK(holds_when_a_grant_is_late(node::Bug::kNone, seed));
  }
  CHECK(some_seed([](std::uint64_t seed) {
    return !holds_when_a_grant_is_late(node::Bug::kOldGrantAccepted, seed);
  }));
}

// The leader's own node has the pinned number of slots, and crashes.
bool holds_when_pinned(node::Bug bug) {
  bucket::LimitSpec limit = slots("a", 10);
  limit.adapt.min_slots = 1;
  SlotCluster cluster({limit}, {.bug = bug});
  cluster.may_break = true;
  cluster.world.at_node(0, [&](node::Node& node, Instant now) {
    node.admin(node::PutOverride{{.limit = "a", .rule = {.pin = Tokens::whole(2)}}},
               cluster.world.new_ticket(), now);
  });
  cluster.run(seconds(1));
  CHECK(cluster.fill({.limit = "a"}, cluster.leader()).size() == 2);
  cluster.crash_leader();
  cluster.ask(Part{.limit = "a"});
  return cluster.world.broken().empty();
}

TEST_CASE("a slot above a pin is caught") {
  CHECK(holds_when_pinned(node::Bug::kNone));
  CHECK_FALSE(holds_when_pinned(node::Bug::kSlotAbovePin));
}

// Every node has used the key "idle", and the last one to stop holds one slot of "busy". That
// node finds no quorum, and no Handover is committed.
bool holds_when_all_stop(node::Bug bug, std::uint64_t seed) {
  bucket::LimitSpec limit = slots("a", 2);
  limit.per_key = true;
  SlotCluster cluster({limit}, {.seed = seed, .bug = bug});
  cluster.may_break = true;
  const Part idle{.limit = "a", .key = "idle"};
  const Part busy{.limit = "a", .key = "busy"};
  const std::size_t last = cluster.leader();
  CHECK(cluster.admitted(cluster.ask(busy, last)));
  for (std::size_t machine = 0; machine <= kOutsider; ++machine) {
    cluster.settle(cluster.ask(idle, machine));
  }
  for (std::size_t i = 1; i <= kOutsider + 1; ++i) {
    cluster.world.stop((last + i) % (kOutsider + 1));
    cluster.run(i <= kOutsider ? milliseconds(1200) : seconds(4));
  }
  for (std::size_t machine = 0; machine <= kOutsider; ++machine) {
    REQUIRE(cluster.world.stopped(machine));
    cluster.world.restart(machine);
  }
  cluster.run(seconds(4));
  CHECK(cluster.clients.status("a").unknown == 0);
  CHECK(cluster.fill(idle).size() == 2);
  CHECK(cluster.admitted(cluster.ask(busy)));
  cluster.ask(busy);
  return cluster.world.broken().empty();
}

TEST_CASE(
    "a clean stop of all nodes leaves only the open slots taken, and losing those is caught") {
  CHECK(some_seed(
      [](std::uint64_t seed) {
        CHECK(holds_when_all_stop(node::Bug::kNone, seed));
        return !holds_when_all_stop(node::Bug::kSlotsLostAtStop, seed);
      },
      20));
}

}  // namespace brigade::sim::slot_tests
