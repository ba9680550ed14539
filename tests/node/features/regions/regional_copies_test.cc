// A late or doubled request for an advance, or to a deputy, takes no tokens again.
#include <doctest/doctest.h>

#include "node/types/key_space.h"
#include "tests/node/alone.h"

namespace brigade::node::regional_copies_test {
namespace {

class Owner : public Alone {
 public:
  explicit Owner(Bug bug) : Alone(bug) {
    bucket::LimitSpec spec;
    spec.name = "api";
    spec.per_key = spec.regional = true;
    spec.burst = Tokens::whole(100);
    spec.set_rate({.amount = spec.burst, .period = std::chrono::hours(24)});
    declare({spec});
  }
  void receive(const PeerMessage& message) {
    node().received(NodeId(7), message, now());
    run(50);
  }
  // An admission counts advances as unspent, and a refusal does not.
  std::int64_t level(std::int64_t cost = 100) {
    return acquire({.limit = "api", .key = "ann", .cost = Tokens::whole(cost), .peek = true})
        .remaining.floor();
  }
};

std::int64_t level_after_late_advance(Bug bug) {
  Owner owner(bug);
  DecisionRequest request{.ticket = 1,
                          .ledger = {.limit = "api", .key = KeySpace("api").hash("ann")},
                          .cost = Tokens::whole(10),
                          .id = nodes_id({.high = 1, .low = 2}),
                          .reserve = true,
                          .attempt = {.sender = 77},
                          .round = {.number = 1, .term = UINT32_MAX}};
  request.advance.set({.unit = Tokens::whole(1), .holder = "ap1 in ap"});
  owner.receive(DecisionRequests{.all = {request}});
  REQUIRE(owner.level() == 90);
  REQUIRE(owner.level(1) == 100);
  const SettlementRequest settlement{.ticket = 2,
                                     .ledger = request.ledger,
                                     .id = request.id,
                                     .actual = Tokens::whole(3),
                                     .melted = Tokens{}};
  owner.receive(settlement);
  owner.receive(DecisionRequests{.all = {request}});
  owner.receive(settlement);
  return owner.level();
}

std::int64_t level_after_copies_to_deputy(Bug bug) {
  Owner deputy(bug);
  DeputyRequest request{.ticket = 5,
                        .sender = 77,
                        .oldest = 5,
                        .limit = "api",
                        .key = "ann",
                        .cost = Tokens::whole(10)};
  const DeputyRequests first{.all = {request}};
  deputy.receive(first);
  deputy.receive(first);
  request.ticket = request.oldest = 6;
  deputy.receive(DeputyRequests{.all = {request}});
  deputy.receive(first);
  return deputy.level();
}

}  // namespace

TEST_CASE("an advance is given once, and refunded once") {
  CHECK(level_after_late_advance(Bug::kNone) == 97);
  CHECK(level_after_late_advance(Bug::kAdvanceGivenTwice) < 97);
}

TEST_CASE("a deputy charges a request once") {
  CHECK(level_after_copies_to_deputy(Bug::kNone) == 80);
  CHECK(level_after_copies_to_deputy(Bug::kDeputyChargesTwice) < 80);
}

}  // namespace brigade::node::regional_copies_test
