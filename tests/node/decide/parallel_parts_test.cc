// The messages of a request of several limits with owners (protocol 6.10).
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/decide/requester.h"

namespace brigade::node::parallel_parts_test {

using requester::Requester;
using Names = std::vector<std::string>;

std::vector<AcquireRequest> three(const char* key = "ann") {
  return {of_key("slow", key, 1), of_key("quick", key, 1), of("few", 1)};
}

// Starts the request and returns what the node asks at once.
std::vector<DecisionRequest> start(Requester& node, const std::vector<AcquireRequest>& requests,
                                   Ticket ticket = 1) {
  REQUIRE_FALSE(node.node().acquire_all(requests, ticket, node.now()));
  node.run({});
  return node.take_asks();
}

Names limits_of(const std::vector<DecisionRequest>& asks) {
  Names names;
  names.reserve(asks.size());
  for (const DecisionRequest& ask : asks) {
    names.push_back(ask.ledger.limit);
  }
  return names;
}

void admit(Requester& node, const DecisionRequest& ask) {
  node.tell(DecisionReply{
      .ticket = ask.ticket, .verdict = Verdict::kAdmitted, .remaining = Tokens::whole(3)});
}

void refuse(Requester& node, const DecisionRequest& ask, Duration wait = base::seconds(1)) {
  node.tell(DecisionReply{.ticket = ask.ticket, .verdict = Verdict::kRefused, .retry_after = wait});
}

Names called_off(Requester& node) {
  Names names;
  for (const SettlementRequest& one : node.take<SettlementRequest>()) {
    CHECK(one.actual == Tokens{});
    names.push_back(one.ledger.limit);
  }
  return names;
}

TEST_CASE("the limits of one request reach their owner in one message") {
  Requester node;
  REQUIRE_FALSE(node.node().acquire_all(three(), 1, node.now()));
  node.run({});
  const auto messages = node.take<DecisionRequests>();
  REQUIRE(messages.size() == 1);
  const auto& asks = messages[0].all;
  REQUIRE(limits_of(asks) == Names{"few", "quick", "slow"});
  admit(node, asks[2]);
  admit(node, asks[0]);
  CHECK(node.answered() == 0);
  admit(node, asks[1]);
  const Decision decision = node.after({}, 1);
  CHECK(decision.admitted());
  CHECK(decision.each.size() == 3);
}

TEST_CASE("the closes of admitted limits leave with the next message, or soon without one") {
  Requester node;
  for (const DecisionRequest& ask : start(node, three())) {
    admit(node, ask);
  }
  CHECK(node.take<SettlementRequest>().empty());
  SUBCASE("another request") {
    start(node, three("bob"), 2);
  }
  SUBCASE("silence") {
    node.run(base::milliseconds(20));
  }
  const auto closes = node.take<SettlementRequest>();
  REQUIRE(closes.size() == 3);
  for (const SettlementRequest& close : closes) {
    CHECK(close.ticket == SettlementRequest::kClose);
    CHECK(close.actual == Tokens::whole(1));
  }
}

TEST_CASE("the owner must remember a limit that was asked twice") {
  Requester node;
  const auto asks = start(node, three());
  admit(node, asks[0]);
  admit(node, asks[1]);
  node.run(base::milliseconds(250));
  REQUIRE(limits_of(node.take_asks()) == Names{"slow"});
  admit(node, asks[2]);
  node.run(base::milliseconds(20));
  const auto closes = node.take<SettlementRequest>();
  REQUIRE(closes.size() == 3);
  for (const SettlementRequest& close : closes) {
    CHECK((close.ticket == SettlementRequest::kClose) == (close.ledger.limit != "slow"));
  }
}

TEST_CASE("a refusal calls off the limits that admit before it and after it") {
  Requester node;
  const auto asks = start(node, three());
  admit(node, asks[0]);
  refuse(node, asks[1]);
  CHECK(called_off(node) == Names{"few"});
  admit(node, asks[2]);
  CHECK(called_off(node) == Names{"slow"});
  CHECK(node.take_asks().empty());
  const Decision refusal = node.after({}, 1);
  CHECK(refusal.refused_by == 1);
  CHECK(refusal.each[0].remaining == Tokens::whole(4));
  CHECK(refusal.each[2].remaining == Tokens::whole(4));
}

TEST_CASE("of several refusals the longest wait is told, and a silent owner is left out") {
  Requester node;
  const auto asks = start(node, three());
  refuse(node, asks[1]);
  refuse(node, asks[2], base::seconds(30));
  CHECK(node.answered() == 0);
  const Decision refusal = node.after(base::milliseconds(200), 1);
  CHECK(refusal.verdict == Verdict::kRefused);
  CHECK(refusal.refused_by == 0);
  CHECK(called_off(node) == Names{"few"});
}

TEST_CASE("a client that goes away has all of its limits called off") {
  Requester node;
  admit(node, start(node, three())[0]);
  node.node().abandon(1, node.now());
  node.run({});
  CHECK(called_off(node).size() == 3);
  node.run(base::seconds(2));
  CHECK(node.answered() == 0);
  CHECK(node.take_asks().empty());
}

TEST_CASE("a bucket that has just refused is asked first, so its caller holds no other tokens") {
  Requester node;
  for (const DecisionRequest& ask : start(node, three())) {
    ask.ledger.limit == "slow" ? refuse(node, ask) : admit(node, ask);
  }
  SUBCASE("it refuses again") {
    const auto first = start(node, three(), 2);
    REQUIRE(limits_of(first) == Names{"slow"});
    refuse(node, first[0]);
    const auto others = node.take_asks();
    REQUIRE(others.size() == 2);
    CHECK((others[0].peek && others[1].peek));
  }
  SUBCASE("it admits") {
    admit(node, start(node, three(), 2).at(0));
    CHECK(limits_of(node.take_asks()) == Names{"few", "quick"});
  }
  SUBCASE("other keys are not affected") {
    CHECK(start(node, three("bob"), 2).size() == 3);
  }
  SUBCASE("it is forgotten after a second") {
    node.run(RecentRefusals::kRemembered);
    CHECK(start(node, three(), 2).size() == 3);
  }
}

TEST_CASE("a request that may wait asks one limit at a time") {
  Alone alone;
  bucket::LimitSpec patient = keyed_limit("a", 5);
  patient.queue.max_wait = base::seconds(5);
  alone.declare({patient, keyed_limit("b", 5)});
  REQUIRE(alone.acquire(of_key("a", "ann", 5)).admitted());
  AcquireRequest waits = of_key("a", "ann", 2);
  waits.wait = base::seconds(3);
  const auto decision =
      alone.node().acquire_all({{of_key("b", "ann", 3), waits}}, 900, alone.now());
  alone.run(100);
  CHECK(alone.acquire(of_key("b", "ann", 3)).admitted());  // nothing of b is held meanwhile
  CHECK(alone.decided(decision, 900).admitted());
}

TEST_CASE("an owner forgets closed reservations, and keeps those that a client may settle") {
  Alone alone;
  alone.declare({keyed_limit("a", 5), keyed_limit("b", 500)});
  std::vector<AcquireRequest> both{of_key("a", "ann", 3), of_key("b", "ann", 300)};
  const auto remembered = [&] {
    alone.run(50);
    return alone.node().replicas().begin()->second->leading()->owned().reservations().count();
  };
  SUBCASE("closed") {
    REQUIRE(alone.acquire_all(both).admitted());
    CHECK(remembered() == 0);
    CHECK_FALSE(alone.acquire(both[0]).admitted());
    CHECK_FALSE(alone.acquire(both[1]).admitted());
  }
  SUBCASE("one is reserved") {
    both[1].reserve = true;
    const Decision decision = alone.acquire_all(both);
    REQUIRE(decision.admitted());
    CHECK(remembered() == 1);
    CHECK(alone.settle(decision.each[1].reservation, 0).refunded > Tokens::whole(290));
  }
}

}  // namespace brigade::node::parallel_parts_test
