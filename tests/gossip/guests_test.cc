// Members that come and go: guests, and the age of those that are gone (protocol 8.1, 8.11).
#include <string>

#include <doctest/doctest.h>

#include "sim/gossip/membership_world.h"

namespace brigade::gossip::guests_test {

constexpr std::size_t kHosts = 3;

struct Fleet : sim::MembershipWorld {
  explicit Fleet(std::size_t guests)
      : MembershipWorld(1, {.forget_after = seconds(100),
                            .forget_guest_after = seconds(30),
                            .is_guest = [](const Bytes& meta) { return !meta.empty(); }}) {
    look_every(64);
    for (std::size_t i = 0; i < kHosts + guests; ++i) {
      join(i >= kHosts);
    }
    run_for(seconds(25));
    REQUIRE(converged());
  }
  std::size_t join(bool guest, const std::vector<std::size_t>& seeds = {0, 1, 2}) {
    const std::size_t machine = add();
    set_seeds(machine, seeds);
    start(machine);
    step(machine, SetMeta{Bytes(std::string(guest ? "guest" : ""))});
    return machine;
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
