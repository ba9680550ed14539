// Members that come and go: guests, and the age of those that are gone (protocol 8.1, 8.11).
#include <string>

#include <doctest/doctest.h>

#include "sim/gossip/membership_world.h"

namespace brigade::gossip::guests_test {

constexpr std::size_t kHosts = 3;

struct Fleet : sim::MembershipWorld {
  explicit Fleet(std::size_t guests, Bug bug = Bug::kNone)
      : MembershipWorld(1, {.forget_after = seconds(100),
                            .forget_guest_after = seconds(30),
                            .is_guest = [](const Bytes& meta) { return !meta.empty(); },
                            .bug = bug}) {
    look_every(64);
    for (std::size_t i = 0; i < kHosts + guests; ++i) {
      join(i >= kHosts);
    }
    run_for(seconds(25));
    REQUIRE(converged());
  }
  std::size_t join(bool guest, const std::vector<std::size_t>& seeds = {0, 1, 2}) {
    const std::size_t machine = add({7, 7}, Bytes(std::string(guest ? "guest" : "")));
    set_seeds(machine, seeds);
    start(machine);
    return machine;
  }
  // The first host gets this under a guest key.
  void tell(NodeId from, std::vector<Update> updates, std::vector<Digest> digests = {}) {
    const Datagram datagram{
        {7, 7}, from, Incarnation::of_start(1), Gossip{}, std::move(updates), std::move(digests)};
    step(0, DatagramReceived{.from = address(kHosts), .datagram = datagram, .of_guest = true});
  }
};

TEST_CASE("a dead guest has left, no newcomer hears of it, and it is soon forgotten") {
  Fleet fleet(2);
  fleet.crash(3);
  fleet.run_for(seconds(15));
  const std::size_t newcomer = fleet.join(false);
  fleet.run_for(seconds(2));
  CHECK(fleet.state(0, 3) == MemberState::kLeft);
  CHECK(!fleet.state(newcomer, 3));
  CHECK(fleet.core(0).addresses().size() == kHosts);
  fleet.run_for(seconds(30));
  CHECK(!fleet.state(0, 3));
}

TEST_CASE("guests that were cut off come back, also once they are forgotten") {
  for (const int lasts : {25, 200}) {
    Fleet fleet(3);
    for (std::size_t other = 0; other < 4; ++other) {
      for (const std::size_t guest : {4U, 5U}) {
        fleet.cut(guest, other);
        fleet.cut(other, guest);
      }
    }
    fleet.run_for(seconds(lasts));
    REQUIRE(fleet.state(0, 5).value_or(MemberState::kLeft) == MemberState::kLeft);
    fleet.mend_all();
    fleet.run_for(seconds(25));
    CHECK(fleet.disagreement().empty());
  }
}

TEST_CASE("guests without a connection have left within a second, unless they answer") {
  Fleet fleet(20);
  for (std::size_t guest = kHosts; guest < fleet.size(); ++guest) {
    if (guest > kHosts) {
      fleet.crash(guest);
    }
    fleet.step(0, Unreached{.id = fleet.id(guest), .lasts = true});
  }
  fleet.run_for(seconds(1));
  CHECK(fleet.core(0).live_count() == kHosts + 1);
}

TEST_CASE("a member that does not know a node is told as soon as their connection fails") {
  Fleet fleet(1);
  for (std::size_t host = 0; host < kHosts; ++host) {
    fleet.crash(host);
  }
  fleet.start(0);
  fleet.step(3, Unreached{.id = fleet.id(0)});
  fleet.run_for(milliseconds(10));
  CHECK(fleet.state(0, 3) == MemberState::kAlive);
}

TEST_CASE("hosts hear each other's digests at once among guests, or if they are urgent") {
  for (const bool urgent : {false, true}) {
    Fleet fleet(urgent ? 0 : 20);
    for (const char* text : {"serves", "stops"}) {
      const Bytes content{std::string(text)};
      fleet.step(0, SetDigest{.content = content, .urgent = urgent});
      fleet.run_for(milliseconds(5));
      for (const std::size_t host : {1U, 2U}) {
        CHECK(fleet.core(host).digest(fleet.id(0)).value_or(DigestView()).content == content);
      }
      fleet.run_for(seconds(urgent ? 0 : 1));
    }
  }
}

TEST_CASE("a host believes no guest about a host, and the opposite is caught") {
  for (const Bug bug : {Bug::kNone, Bug::kGuestsBelieved}) {
    Fleet fleet(1, bug);
    const Member host = fleet.core(1).self();
    for (const NodeId from : {fleet.id(kHosts), host.id}) {
      fleet.tell(from, {Dead{host.id, host.incarnation, from}},
                 {{host.id, host.incarnation, 1000, Bytes(std::string("drains"))}});
    }
    CHECK((fleet.state(0, 1) == MemberState::kAlive) == (bug == Bug::kNone));
    CHECK(fleet.core(0).digest(host.id).has_value() == (bug != Bug::kNone));
  }
}

TEST_CASE("a guest that has claimed the id of an unknown host gives way to that host") {
  Fleet fleet(1);
  const std::size_t late = fleet.add();
  const Alive claim{fleet.id(late), "usurper", "elsewhere:1", Bytes(std::string("guest")),
                    Incarnation::of_start(9)};
  ProbeSeq asked;
  fleet.watch([&](std::size_t, const Action& action) {
    const auto* const send = std::get_if<SendDatagram>(&action);
    if (const auto* const ping = send != nullptr && send->address == claim.address
                                     ? std::get_if<Ping>(&send->datagram.body)
                                     : nullptr) {
      CHECK(send->to_guest);
      asked = ping->seq;
    }
  });
  fleet.tell(claim.id, {claim});
  fleet.step(0,
             DatagramReceived{
                 claim.address, {{7, 7}, claim.id, claim.incarnation, Ack{asked}, {}, {}}, true});
  REQUIRE(fleet.core(0).find(claim.id) != nullptr);
  fleet.look_every(UINT64_MAX);  // the checker takes a falling incarnation for a fault
  fleet.set_seeds(late, {0});
  fleet.start(late);
  fleet.run_for(seconds(10));
  CHECK(*fleet.core(0).find(claim.id) == fleet.core(late).self());
}

TEST_CASE("hosts miss a host as soon among many guests as among none") {
  for (const std::size_t guests : {0U, 40U}) {
    Fleet fleet(guests);
    fleet.crash(2);
    fleet.run_for(seconds(15));
    CHECK(fleet.state(0, 2) == MemberState::kDead);
    CHECK(fleet.state(1, 2) == MemberState::kDead);
  }
}

TEST_CASE("gone members are forgotten in time although all nodes are replaced sooner") {
  Fleet fleet(0);
  for (std::size_t oldest = 0; oldest < 12; ++oldest) {
    fleet.crash(oldest);
    fleet.run_for(seconds(20));
    const std::size_t newest = fleet.join(false, {oldest + 2});
    fleet.run_for(seconds(5));
    CHECK(fleet.state(newest, oldest) == MemberState::kDead);
    CHECK(fleet.core(newest).members().size() <= kHosts + 4);
  }
}

}  // namespace brigade::gossip::guests_test
