#include "app/relay.h"

#include <string>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "tests/api/scripted_desk.h"
#include "wire/peer_codec.h"

namespace brigade::app::relay_test {

using base::NodeId;
using node::Verdict;

// One relay plays both ends, and its messages pass through the codec.
struct Relaying {
  static constexpr NodeId kUnreachable{9};

  bool pass_on(const std::vector<NodeId>& peers) {
    const node::AcquireRequest request{
        .limit = "calls", .key = "acme", .priority = "web", .id = "7", .slot_name = "r", .user = 5};
    return relay.pass_on(Relay::request_of({&request, 1}, true), peers, 1, {});
  }
  void deliver() {
    const auto frame = wire::decode_frame(sent);
    REQUIRE(frame.has_value());
    relay.received(to, std::get<node::RelayMessage>(*frame));
  }
  void answer(const node::Decision& decision) {
    peer.next = decision;
    deliver();
    deliver();
    relay.collect(answers, {});
  }

  api::ScriptedService peer;
  NodeId to;
  std::string sent;
  std::vector<node::Answer> answers;
  Relay relay{peer,
              [this](NodeId node, const node::RelayMessage& message) {
                to = node;
                sent = wire::encode(message);
                return node != kUnreachable;
              },
              1};
};

TEST_CASE("a relayed request goes on to a peer that decides it, for another server") {
  Relaying one;
  CHECK_FALSE(one.pass_on({Relaying::kUnreachable}));
  REQUIRE(one.pass_on({NodeId(1), Relaying::kUnreachable, NodeId(2)}));
  one.answer({.verdict = Verdict::kDraining});
  CHECK(one.to == NodeId(1));
  const node::ReservationId slot{.node = 1, .boot = 2, .sequence = 3, .secret = 4, .user = 5};
  one.answer({.verdict = Verdict::kAdmitted, .each = {{.reservation = slot}}});
  CHECK(one.answers.at(0).decision.each.at(0).reservation == slot);
  const auto& asked = one.peer.asked.at(1);
  CHECK(asked.limit + asked.key + asked.priority + asked.id + asked.slot_name == "callsacmeweb7r");
  CHECK(asked.user == 5);
  CHECK(asked.remote);
}

TEST_CASE("a relayed request that may be charged goes to no second peer") {
  Relaying one;
  REQUIRE(one.pass_on({NodeId(1), NodeId(2)}));
  SUBCASE("the peer says so") {
    one.answer({.verdict = Verdict::kUncertain});
  }
  SUBCASE("its reply does not fit") {
    one.answer({.refused_by = 1});
  }
  SUBCASE("its reply is late") {
    one.relay.collect(one.answers, one.relay.next_deadline());
    one.answer({.verdict = Verdict::kAdmitted});
  }
  REQUIRE(one.answers.size() == 1);
  CHECK(one.answers[0].decision.verdict == Verdict::kUncertain);
  CHECK(one.to == NodeId(2));
}

TEST_CASE("a relayed request ends when all peers drain") {
  Relaying one;
  REQUIRE(one.pass_on({NodeId(1)}));
  one.answer({.verdict = Verdict::kDraining});
  CHECK(one.answers.at(0).decision.verdict == Verdict::kNoRights);
}

TEST_CASE("a relayed request that no proxy can make is not asked") {
  Relaying one;
  for (const node::RelayRequest& request : std::vector<node::RelayRequest>{
           {},
           {.several = true, .acquires = {{.charge = true}}},
           {.throttle = node::RelayedThrottle{.key = "a", .period_s = 0}}}) {
    one.relay.received(NodeId(1), request);
  }
  CHECK(one.peer.parked.empty());
}

}  // namespace brigade::app::relay_test
