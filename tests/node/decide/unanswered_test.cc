// A node that leads nothing asks the leader of its only shard, which the tests play: what its
// clients are told when that leader is silent, and what is given back.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/decide/requester.h"

namespace brigade::node::unanswered_test {

using requester::Requester;

constexpr Duration kPatience = std::chrono::milliseconds(1100);

AcquireRequest with_id(AcquireRequest request) {
  request.id = "order-7";
  return request;
}

TEST_CASE("what a silent leader may have charged is told as uncertain, whatever the limit") {
  for (const AcquireRequest& request :
       {of_key("quick", "x", 1), of_key("slow", "x", 1), of("few", 1), with_id(of("strict", 1))}) {
    CAPTURE(request.limit);
    Requester requester;
    REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
    CHECK(requester.after(kPatience, 1).verdict == Verdict::kUncertain);
    CHECK(requester.take<SettlementRequest>().empty());
  }
  Requester requester;
  const ThrottleRequest throttle{.key = "x", .max_burst = 5, .count = 1, .period_s = 60};
  REQUIRE_FALSE(requester.node().throttle(throttle, 1, requester.now()));
  CHECK(requester.after(kPatience, 1).verdict == Verdict::kUncertain);
}

TEST_CASE("what nobody took is told as such: another node may decide it") {
  for (const AcquireRequest& request :
       {of_key("quick", "x", 1), of_key("slow", "x", 1), of("few", 1), with_id(of("strict", 1))}) {
    CAPTURE(request.limit);
    Requester requester;
    REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
    for (int ms = 0; ms < 1100; ++ms) {
      requester.run(base::milliseconds(1));
      for (const DecisionRequest& ask : requester.take_asks()) {
        requester.tell(DecisionReply{.ticket = ask.ticket, .elsewhere = true});
      }
    }
    CHECK(requester.after({}, 1).verdict == Verdict::kNoRights);
  }
}

TEST_CASE("an ask that its leader logged and lost sight of may be charged") {
  Requester requester;
  REQUIRE_FALSE(requester.node().acquire(with_id(of("strict", 1)), 1, requester.now()));
  requester.run({});
  const auto asks = requester.take_asks();
  REQUIRE(asks.size() == 1);
  requester.tell(DecisionReply{.ticket = asks[0].ticket, .unknown = true});
  for (int ms = 0; ms < 1100; ++ms) {
    requester.run(base::milliseconds(1));
    for (const DecisionRequest& ask : requester.take_asks()) {
      requester.tell(DecisionReply{.ticket = ask.ticket, .elsewhere = true});
    }
  }
  CHECK(requester.after({}, 1).verdict == Verdict::kUncertain);
}

TEST_CASE("a full queue does not send a client elsewhere while a copy may be charged") {
  Requester requester;
  AcquireRequest request = of("queue", 1);
  request.wait = base::seconds(1);
  REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
  REQUIRE_FALSE(requester.node().acquire(request, 2, requester.now()));
  requester.run({});
  DecisionReplies refusals;
  for (const DecisionRequest& ask : requester.take_asks()) {
    refusals.all.push_back({.ticket = ask.ticket, .retry_after = base::milliseconds(100)});
  }
  requester.run(base::milliseconds(250));  // each is repeated
  requester.tell(refusals);
  const Decision decision = requester.after({}, 2);
  CHECK(decision.verdict == Verdict::kRefused);
  CHECK(decision.reason == Reason::kQueueFull);
}

DecisionRequest next_ask(Requester& requester, Duration within) {
  requester.run(within);
  const auto asks = requester.take_asks();
  REQUIRE(asks.size() == 1);
  return asks.front();
}

DecisionReply declined(const DecisionRequest& ask, bool strict) {
  return {.ticket = ask.ticket, .verdict = Verdict::kNoRights, .declined = true, .strict = strict};
}

TEST_CASE("a declined request is uncertain while another copy of it may be charged") {
  for (const AcquireRequest& request : {of("few", 1), reserving(of("few", 1)), of("strict", 1)}) {
    Requester requester;
    REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
    const DecisionRequest first = next_ask(requester, {});
    const DecisionRequest second = next_ask(requester, base::milliseconds(250));
    CHECK(first.attempt.number != 0);
    CHECK(second.attempt.number == first.attempt.number);
    requester.tell(declined(second, false));
    CHECK(requester.after({}, 1).verdict == Verdict::kUncertain);
  }
}

TEST_CASE("the only copy is declined: a new attempt follows, for the kind that the leader names") {
  for (const AcquireRequest& request : {of("few", 1), of("strict", 1), with_id(of("strict", 1))}) {
    Requester requester;
    REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
    const DecisionRequest first = next_ask(requester, {});
    CHECK(first.strict == (request.limit == "strict"));
    requester.tell(declined(first, !first.strict));
    const DecisionRequest second = next_ask(requester, base::milliseconds(50));
    CHECK(second.attempt.number > first.attempt.number);
    CHECK(second.strict == (!first.strict || !request.id.empty()));
    requester.tell(DecisionReply{.ticket = second.ticket, .verdict = Verdict::kAdmitted});
    CHECK(requester.after({}, 1).admitted());
  }
}

TEST_CASE("a request that waits for tokens begins a new attempt after each refusal") {
  Requester requester;
  AcquireRequest request = of("queue", 1);
  request.wait = base::seconds(1);
  REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
  const DecisionRequest first = next_ask(requester, {});
  requester.tell(DecisionReply{.ticket = first.ticket, .retry_after = base::milliseconds(100)});
  requester.give_turns();
  CHECK(next_ask(requester, base::milliseconds(150)).attempt.number > first.attempt.number);
}

TEST_CASE("a copy says how old its attempt is once that has outlasted a term") {
  Requester requester;
  REQUIRE_FALSE(requester.node().acquire(of("strict", 1), 1, requester.now()));
  next_ask(requester, {});
  const DecisionRequest second = next_ask(requester, base::milliseconds(250));
  CHECK(second.attempt_age == Duration::zero());
  requester.tell(DecisionReply{.ticket = second.ticket,
                               .elsewhere = true,
                               .round = {.number = second.round.number, .term = 2}});
  CHECK(next_ask(requester, base::milliseconds(5)).attempt_age >= base::milliseconds(250));
}

TEST_CASE("the copies of a request that waits for a slot share an attempt") {
  Requester requester;
  AcquireRequest request = of("slots", 1);
  request.wait = base::seconds(1);
  REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
  const DecisionRequest first = next_ask(requester, {});
  CHECK(first.attempt.number != 0);
  CHECK(next_ask(requester, base::milliseconds(250)).attempt.number == first.attempt.number);
}

// Its leader may know already that it is: there, asks with the same id would be charged once.
TEST_CASE("each ask has an id of its own, also of limits that are not strict") {
  Requester requester;
  std::set<KeyHash> ids{KeyHash{}};
  const auto kinds = {of_key("quick", "x", 1), of_key("slow", "x", 1), of("few", 1),
                      of("strict", 1)};
  Ticket ticket = 0;
  for (const AcquireRequest& request : kinds) {
    REQUIRE_FALSE(requester.node().acquire(request, ++ticket, requester.now()));
    REQUIRE_FALSE(requester.node().acquire(request, ++ticket, requester.now()));
  }
  const ThrottleRequest throttle{.key = "x", .max_burst = 5, .count = 1, .period_s = 60};
  REQUIRE_FALSE(requester.node().throttle(throttle, ++ticket, requester.now()));
  requester.run({});
  for (const DecisionRequest& ask : requester.take_asks()) {
    ids.insert(ask.id);
  }
  CHECK(ids.size() == ticket + 1);
}

TEST_CASE("looking takes nothing, whoever answers") {
  Requester requester;
  AcquireRequest peek = of("strict", 1);
  peek.peek = true;
  REQUIRE_FALSE(requester.node().acquire(peek, 1, requester.now()));
  CHECK(requester.after(kPatience, 1).verdict == Verdict::kNoRights);
}

TEST_CASE("what may be charged for nothing is called off until a leader has answered") {
  std::vector<AcquireRequest> requests;
  SUBCASE("a strict acquire without an id") {
    requests = {of("strict", 1)};
  }
  SUBCASE("a reservation") {
    requests = {reserving(of_key("quick", "x", 1))};
  }
  SUBCASE("a strict reservation") {
    requests = {reserving(of("strict", 1))};
  }
  SUBCASE("several limits") {
    requests = {of("other", 1), of("few", 1)};
  }
  Requester requester;
  const bool several = requests.size() > 1;
  const auto decided = several ? requester.node().acquire_all(requests, 1, requester.now())
                               : requester.node().acquire(requests.front(), 1, requester.now());
  REQUIRE_FALSE(decided);
  CHECK(requester.after(kPatience, 1).verdict == Verdict::kUncertain);  // the refund may be lost
  requester.run(std::chrono::minutes(9));
  const auto asks = requester.take<SettlementRequest>();
  CHECK(asks.size() > 100 * requests.size());
  CHECK(asks.size() < 300 * requests.size());
  requester.run(base::seconds(5));
  const auto more = requester.take<SettlementRequest>();
  REQUIRE_FALSE(more.empty());
  for (const SettlementRequest& one : more) {
    CHECK(one.actual == Tokens{});
    requester.tell(SettlementReply{.ticket = one.ticket});
  }
  requester.run(base::seconds(30));
  CHECK(requester.take<SettlementRequest>().empty());
}

TEST_CASE("what a class never gets of a key, others may") {
  Requester requester;
  const auto told = [&](const AcquireRequest& request, Verdict verdict) {
    static Ticket ticket = 0;
    const auto decision = requester.node().acquire(request, ++ticket, requester.now());
    if (decision) {
      return *decision;
    }
    requester.run(base::milliseconds(10));
    for (const DecisionRequest& ask : requester.take_asks()) {
      requester.tell(DecisionReply{.ticket = ask.ticket,
                                   .verdict = verdict,
                                   .remaining = Tokens::whole(100),
                                   .retry_after = Duration::max()});
    }
    return requester.after(Duration{}, ticket);
  };
  for (int i = 0; i < 50; ++i) {
    CHECK(told(of_key("classes", "x", 1), Verdict::kAdmitted).admitted());
  }
  AcquireRequest batch = of_key("classes", "x", 60);
  batch.priority = "batch";
  CHECK(told(batch, Verdict::kRefused).verdict == Verdict::kNever);
  CHECK(told(of_key("classes", "x", 60), Verdict::kAdmitted).admitted());
}

}  // namespace brigade::node::unanswered_test
