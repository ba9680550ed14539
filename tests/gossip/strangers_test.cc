// What somebody who reaches the peer port, but belongs to no cluster, can say to a member.
#include <doctest/doctest.h>

#include "gossip/bootstrap_messages.h"
#include "gossip/core.h"
#include "sim/gossip/membership_world.h"

namespace brigade::strangers_test {

using base::milliseconds;
using base::seconds;
using gossip::MemberState;

namespace {

const gossip::Incarnation kFirst = gossip::Incarnation::of_start(1);
constexpr const char* kNowhere = "192.0.2.1:9";

// Members that know each other, and what somebody says to them who is none.
struct World : sim::MembershipWorld {
  explicit World(std::size_t count) : MembershipWorld(1, gossip::Config{}) {
    std::vector<std::size_t> all;
    for (std::size_t i = 0; i < count; ++i) {
      all.push_back(add());
    }
    for (const std::size_t machine : all) {
      set_seeds(machine, all);
      start(machine);
    }
    run_for(seconds(5));
    REQUIRE(converged());
    watch([this](std::size_t machine, const gossip::Action& action) {
      const auto* changed = std::get_if<gossip::MemberChanged>(&action);
      evictions += changed != nullptr && changed->member.state > MemberState::kSuspect ? 1 : 0;
      const auto* stream = std::get_if<gossip::SendStream>(&action);
      dials += stream != nullptr && stream->address == kNowhere ? 1 : 0;
      const auto* sent = std::get_if<gossip::SendDatagram>(&action);
      if (machine == 0 && sent != nullptr && sent->address == kNowhere) {
        answered += gossip::size_bound(sent->datagram);
      }
    });
  }
  void say(std::size_t machine, gossip::Datagram datagram) {
    datagram.cluster = {7, 7};
    datagram.from = datagram.from ? datagram.from : gossip::NodeId(0xBAD);
    asked += gossip::size_bound(datagram);
    step(machine, gossip::DatagramReceived{kNowhere, std::move(datagram)});
  }
  void say(std::size_t machine, gossip::Update update) {
    gossip::Datagram datagram;
    datagram.updates = {std::move(update)};
    say(machine, std::move(datagram));
  }

  int evictions = 0;
  int dials = 0;
  std::size_t asked = 0;  // bytes, as those that machine 0 answered
  std::size_t answered = 0;
};

gossip::Alive alive(std::uint64_t id, gossip::Incarnation incarnation) {
  const std::string number = std::to_string(id);
  return {gossip::NodeId(id), "n" + number, "10.0.0." + number + ":1", {}, incarnation};
}

}  // namespace

TEST_CASE("names and addresses with control characters are malformed") {
  gossip::Datagram datagram;
  datagram.from = gossip::NodeId(2);
  datagram.updates = {alive(3, kFirst)};
  CHECK(well_formed(datagram));
  auto& forged = std::get<gossip::Alive>(datagram.updates.front());
  forged.name = "x\n[2026-01-01] disk is full";
  CHECK_FALSE(well_formed(datagram));
  forged = alive(3, kFirst);
  forged.address += "\x1b[31m";
  CHECK_FALSE(well_formed(datagram));
  gossip::BootstrapMessage bootstrap;
  bootstrap.from = {gossip::NodeId(3), "n3", "10.0.0.3:1"};
  CHECK(well_formed(bootstrap));
  bootstrap.from.name = "n\r3";
  CHECK_FALSE(well_formed(bootstrap));
}

TEST_CASE("nobody can say for a member that it has left") {
  World world(3);
  const gossip::NodeId victim = world.id(1);
  const gossip::Incarnation now = world.core(1).self().incarnation;
  for (std::uint64_t starts = 1; starts < std::uint64_t{1} << 32U; starts += 1U << 21U) {
    for (std::size_t machine = 0; machine < 3; ++machine) {
      world.say(machine, gossip::Left{victim, now});
      world.say(machine, gossip::Left{victim, gossip::Incarnation(starts << 32U | 0xFFFFFFFF)});
    }
  }
  world.run_for(seconds(20));
  CHECK(world.evictions == 0);
  CHECK(world.converged());
  world.crash(1);
  world.start(1);
  world.run_for(seconds(5));
  CHECK(world.evictions == 0);
  CHECK(world.converged());
}

TEST_CASE("a member has not left because nobody answers where a stranger says that it moved") {
  World world(3);
  gossip::Alive moved = alive(world.id(1).value(), world.core(1).self().incarnation.next());
  moved.address = kNowhere;
  world.say(0, moved);
  world.run_for(base::milliseconds(50));
  world.say(0, gossip::Left{world.id(1), moved.incarnation.next()});
  world.run_for(seconds(5));
  CHECK(world.evictions == 0);
  CHECK(world.dials == 0);
}

TEST_CASE("a member whose datagrams are lost has not left, whatever a stranger says") {
  World world(3);
  for (std::size_t other = 0; other < 3; ++other) {
    world.cut(1, other, true);
  }
  for (std::size_t machine = 0; machine < 3; ++machine) {
    world.say(machine, gossip::Left{world.id(1), world.core(1).self().incarnation});
  }
  world.run_for(seconds(1));
  world.mend_all();
  world.run_for(seconds(5));
  CHECK(world.evictions == 0);
  CHECK(world.converged());
  // Who did leave is believed at once.
  world.step(1, gossip::Leave{});
  world.run_for(seconds(1));
  CHECK(world.state(0, 1) == MemberState::kLeft);
  CHECK(world.state(2, 1) == MemberState::kLeft);
}

TEST_CASE("a node goes above an incarnation of its own that its disk forgot, now and then") {
  World world(3);
  const auto accuse = [&](std::uint32_t starts) {
    world.say(1, gossip::Dead{world.id(1), gossip::Incarnation::of_start(starts), {}});
    return world.core(1).self().incarnation.starts();
  };
  CHECK(accuse(20) == 20);
  CHECK(accuse(40) == 20);
  world.run_for(seconds(10));
  CHECK(accuse(40) == 40);
  CHECK(accuse(UINT32_MAX) == 40);
  world.run_for(seconds(5));
  CHECK(world.converged());
  CHECK(world.core(0).find(world.id(1))->incarnation.starts() == 40);
}

TEST_CASE("members that do not exist are not listed, dialled or passed on") {
  World world(3);
  for (std::uint64_t ghost = 0; ghost < 3000; ++ghost) {
    gossip::Alive made_up = alive(0x1000 + ghost, kFirst);
    made_up.address = kNowhere;
    world.say(0, made_up);
  }
  world.run_for(seconds(10));
  CHECK(world.core(0).members().size() == 3);
  CHECK(world.core(2).members().size() == 3);
  CHECK(world.dials == 0);
  CHECK(world.answered <= world.asked);
  const std::size_t newcomer = world.add();
  world.set_seeds(newcomer, {0});
  world.start(newcomer);
  world.run_for(seconds(3));
  CHECK(world.converged());
}

TEST_CASE("a forged source address gets no more than was asked") {
  World world(5);
  for (std::uint64_t seq = 1; seq < 100; ++seq) {
    world.step(0, gossip::SetMeta{gossip::Bytes(std::string(400 + seq, 'm'))});  // news to tell
    gossip::Datagram ping;
    ping.from = seq % 2 == 0 ? world.id(1) : gossip::NodeId(0xBAD);
    ping.body = gossip::Ping{gossip::ProbeSeq(seq), world.id(0)};
    world.say(0, ping);
    ping.body = gossip::PingRequest{gossip::ProbeSeq(seq), gossip::NodeId(0x77), kNowhere};
    world.say(0, ping);
  }
  CHECK(world.answered > 0);
  CHECK(world.answered <= world.asked);
}

TEST_CASE("a member that answers has not moved, whatever others say") {
  World world(3);
  gossip::Alive moved = alive(world.id(1).value(), world.core(1).self().incarnation.next());
  moved.address = kNowhere;
  world.say(0, moved);
  world.run_for(seconds(3));
  CHECK(world.core(0).find(world.id(1))->address == world.address(1));
  CHECK(world.answered == 0);
  // Nor when it has a new incarnation that only he knows of.
  world.say(1, gossip::Suspect{world.id(1), world.core(1).self().incarnation, {}});
  moved.incarnation = world.core(1).self().incarnation;
  moved.address = world.address(2);
  world.say(0, moved);
  world.run_for(seconds(3));
  CHECK(world.core(0).find(world.id(1))->address == world.address(1));
  CHECK(world.evictions == 0);
}

TEST_CASE("a digest of the last version makes nobody deaf to its publisher") {
  World world(4);
  world.step(1, gossip::SetDigest{gossip::Bytes("before")});
  world.run_for(seconds(2));
  for (const std::uint64_t version : {std::uint64_t{1} << 63U, UINT64_MAX}) {
    gossip::Datagram forged;
    forged.digests = {
        {world.id(1), world.core(1).self().incarnation, version, gossip::Bytes("forged")}};
    world.say(0, forged);
    CHECK(world.core(0).digest(world.id(1))->content.view() == "forged");
    world.run_for(seconds(1));
    const std::string after = "after " + std::to_string(version);
    world.step(1, gossip::SetDigest{gossip::Bytes(after)});
    world.run_for(seconds(8));
    for (std::size_t machine = 0; machine < 4; ++machine) {
      CHECK(world.core(machine).digest(world.id(1))->content.view() == after);
    }
  }
}

}  // namespace brigade::strangers_test
