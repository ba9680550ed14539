// A late or doubled copy of a message changes nothing once its sender has a final answer.
#include <chrono>
#include <cstdint>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/shard/played_leader.h"

namespace brigade::node::late_copies_test {

using played::Leader;
using played::quick_limit;
using requester::Requester;

// ---- commands ----

TEST_CASE("a late copy of a command does not undo a later command") {
  Leader leader(quick_limit());
  ProposeRequest late = leader.new_burst(2, 20);
  const ProposeReply first = leader.ask(late);
  REQUIRE(leader.burst() == Tokens::whole(20));
  leader.ask(leader.new_burst(1000, 30, 78));
  SUBCASE("the same ticket gets the same outcome") {
    CHECK(leader.ask(late).outcome.version == first.outcome.version);
  }
  SUBCASE("a ticket that its sender has replaced") {
    late.ticket = 1;
    CHECK(leader.ask(late).elsewhere);
  }
  SUBCASE("a copy for an earlier leader") {
    late.ticket = 3;
    --late.term;
    CHECK(leader.answer_to<LeaderHint>(late).term == leader.term());
  }
  CHECK(leader.burst() == Tokens::whole(30));
}

TEST_CASE("a command that is repeated during a slow commit is applied and answered once") {
  Leader leader(quick_limit());
  leader.stall_disk(true);
  for (int copy = 0; copy < 3; ++copy) {
    leader.receive(leader.new_burst(1, 20));
    leader.run(10);
  }
  leader.stall_disk(false);
  CHECK(leader.replies<ProposeReply>().size() == 1);
  CHECK(leader.burst() == Tokens::whole(20));
}

TEST_CASE("a proposal keeps its ticket until it is refused or the term changes") {
  const NodeConfig config{.id = kSelf, .boot = {1, 1}, .name = "n1", .shards = 1};
  const Members members(config, {});
  const Replicas replicas;
  base::Prng rng(1);
  Outbox outbox(members, replicas, rng);
  Ticket ticket = 0;
  const auto is_replaced = [&] {
    const Ticket before = ticket;
    outbox.propose(ShardId(0), ticket, Configure{});
    return ticket > before;
  };
  CHECK(is_replaced());
  CHECK_FALSE(is_replaced());
  outbox.on({.ticket = ticket, .outcome = {.applied = Applied::kRefused}});
  CHECK(is_replaced());
  outbox.leaders().heard(ShardId(0), NodeId(2), 5);
  CHECK(is_replaced());
  CHECK_FALSE(is_replaced());
  CHECK(std::get<ProposeRequest>(outbox.take_sends().back().message).term == 5);
}

// ---- requests, at the leader ----

TEST_CASE("a refused request is charged only in a new round") {
  bucket::LimitSpec spec = quick_limit();
  SUBCASE("in memory") {}
  SUBCASE("strict") {
    spec = quick_limit(true);
  }
  SUBCASE("with slots") {
    spec.in_flight = 5;
  }
  Leader leader(spec);
  REQUIRE(leader.ask(leader.request(1, 10)).verdict == Verdict::kAdmitted);
  DecisionRequest request = leader.request(2, 8);
  const DecisionReply refusal = leader.ask(request);
  REQUIRE(refusal.verdict == Verdict::kRefused);
  CHECK(refusal.round.number == 2);
  leader.pass(base::seconds(2));
  CHECK(leader.ask(request).elsewhere);
  CHECK(leader.level() == Tokens::whole(10));
  request.round.number = 3;
  CHECK(leader.ask(request).verdict == Verdict::kAdmitted);
}

TEST_CASE("a request that was refused a slot does not take one that is freed") {
  bucket::LimitSpec spec = quick_limit();
  spec.in_flight = 1;
  Leader leader(spec);
  const DecisionRequest holder = leader.request(1, 1);
  REQUIRE(leader.ask(holder).verdict == Verdict::kAdmitted);
  REQUIRE(leader.ask(leader.request(2, 1)).reason == Reason::kNoSlot);
  leader.answer_to<SlotSettleReply>(SlotSettleRequest{.ticket = 9, .id = holder.id});
  CHECK(leader.ask(leader.request(2, 1)).elsewhere);
  CHECK(leader.ask(leader.request(3, 1)).verdict == Verdict::kAdmitted);
}

TEST_CASE("a copy does not follow another one into the log, where a refill would admit it") {
  Leader leader(quick_limit(true));
  REQUIRE(leader.ask(leader.request(1, 10)).verdict == Verdict::kAdmitted);
  leader.stall_disk(true);
  // Behind an admission, the refusal goes through the log.
  for (int copy = 0; copy < 2; ++copy) {
    leader.receive(DecisionRequests{.all = {leader.request(2, 0), leader.request(3, 3)}});
    leader.run(150);
  }
  leader.stall_disk(false);
  const auto replies = leader.replies<DecisionReplies>();
  REQUIRE(replies.size() == 1);
  REQUIRE(replies.front().all.size() == 2);
  CHECK(replies.front().all.back().verdict == Verdict::kRefused);
  CHECK(leader.level() >= Tokens::whole(3));
}

TEST_CASE("a copy that was under way for over a second is sent back, unless it has no date") {
  Leader leader(quick_limit());
  const auto sent_at = [&](Ticket ticket, int ms) {
    DecisionRequest request = leader.request(ticket, 1);
    request.sent = base::milliseconds(ms);
    return leader.ask(request);
  };
  REQUIRE(sent_at(1, 5000).verdict == Verdict::kAdmitted);
  CHECK(sent_at(2, 3900).elsewhere);
  CHECK(sent_at(2, 0).verdict == Verdict::kAdmitted);
}

TEST_CASE("a copy for an earlier leader takes neither tokens nor a slot") {
  bucket::LimitSpec spec = quick_limit();
  spec.in_flight = 1;
  Leader leader(spec);
  DecisionRequest late = leader.request(1, 8);
  --late.round.term;
  const DecisionReply reply = leader.ask(late);
  CHECK(reply.elsewhere);
  CHECK(reply.round.term == leader.term());
  CHECK(leader.ask(leader.request(2, 10)).verdict == Verdict::kAdmitted);
}

TEST_CASE("a copy of a request that was charged is admitted although its key is banned now") {
  bucket::LimitSpec spec = quick_limit();
  spec.ban = {.after = 1, .within = base::seconds(10), .lasts = base::seconds(10)};
  Leader leader(spec);
  const auto ask = [&](Ticket ticket, std::uint64_t round) {
    DecisionRequest request = leader.request(ticket, 10);
    request.key_text = "x";
    request.round.number = round;
    return leader.ask(request);
  };
  REQUIRE(ask(1, 1).verdict == Verdict::kAdmitted);
  ask(2, 2);
  REQUIRE(ask(3, 3).reason == Reason::kBanned);
  CHECK(ask(1, 4).verdict == Verdict::kAdmitted);
}

// ---- requests, at the node that asks ----

DecisionRequest only_ask(Requester& requester, Duration within) {
  requester.run(within);
  const auto asks = requester.take_asks();
  REQUIRE(asks.size() == 1);
  return asks.front();
}

TEST_CASE("a refusal of an earlier round is not told to the client") {
  Requester requester;
  AcquireRequest request = of("queue", 1);
  request.wait = base::seconds(1);
  REQUIRE_FALSE(requester.node().acquire(request, 1, requester.now()));
  const DecisionRequest first = only_ask(requester, {});
  DecisionReply reply{.ticket = first.ticket, .round = {.number = first.round.number}};
  std::uint64_t term = first.round.term;
  SUBCASE("the request has waited for tokens") {
    reply.retry_after = base::milliseconds(100);
  }
  SUBCASE("a later leader has sent it back") {
    reply.elsewhere = true;
    reply.round.term = ++term;
  }
  requester.tell(reply);
  requester.give_turns();
  const DecisionRequest second = only_ask(requester, base::milliseconds(150));
  CHECK(second.round.number > first.round.number);
  CHECK(second.round.term == term);
  requester.tell(DecisionReply{.ticket = first.ticket,
                               .retry_after = std::chrono::hours(1),
                               .round = {.number = first.round.number}});
  CHECK(requester.answered() == 0);
  requester.tell(DecisionReply{.ticket = second.ticket, .verdict = Verdict::kAdmitted});
  CHECK(requester.after({}, 1).admitted());
}

TEST_CASE("retries stay in their round, so that a slow refusal is still told") {
  Requester requester;
  REQUIRE_FALSE(requester.node().acquire(of("few", 1), 1, requester.now()));
  const DecisionRequest first = only_ask(requester, {});
  CHECK(only_ask(requester, base::milliseconds(250)).round.number == first.round.number);
  requester.tell(DecisionReply{.ticket = first.ticket,
                               .retry_after = base::seconds(1),
                               .round = {.number = first.round.number}});
  CHECK(requester.after({}, 1).verdict == Verdict::kRefused);
}

}  // namespace brigade::node::late_copies_test
