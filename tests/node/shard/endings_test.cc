// A leader reviews every decision in the same way, whichever part of it has made that decision.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "tests/node/shard/played_leader.h"

namespace brigade::node::endings_test {

using played::kLimit;
using played::Leader;
using played::quick_limit;

constexpr bucket::BanSpec kBan{.after = 1, .within = base::seconds(5), .lasts = base::seconds(60)};

TEST_CASE("a ban does not take back the slot of a request whose answer was lost") {
  bucket::LimitSpec spec = quick_limit();
  spec.in_flight = 1;
  spec.ban = kBan;
  Leader leader(spec);
  DecisionRequest holder = leader.request(1, 1);
  REQUIRE(leader.ask(holder).verdict == Verdict::kAdmitted);
  REQUIRE(leader.ask(leader.request(2, 1)).reason == Reason::kBanned);
  holder.round.number = 3;
  const DecisionReply again = leader.ask(holder);
  CHECK(again.verdict == Verdict::kAdmitted);
  CHECK(again.slots.hold > Duration::zero());
}

TEST_CASE("a request that finds no slot is also told of the queue before it") {
  bucket::LimitSpec spec = keyed_limit(kLimit, 10);
  spec.in_flight = 1;
  spec.queue.max_wait = base::seconds(30);
  Leader leader(spec);
  leader.run(10'000);
  REQUIRE(leader.ask(leader.request(1, 10)).verdict == Verdict::kAdmitted);
  DecisionRequest waits = leader.request(2, 8);
  waits.queue.set({.arrival = {.micros = 1, .process = 77}});
  waits.ban.wait = base::seconds(30);
  REQUIRE(leader.ask(waits).verdict == Verdict::kRefused);
  CHECK(leader.ask(leader.request(3, 1)).retry_after > base::seconds(8));
}

TEST_CASE("a request that finds no memory for its slot is told to wait, as for a full table") {
  Leader leader({.name = kLimit, .per_key = true, .in_flight = 1}, 30'000);
  DecisionReply reply;
  for (Ticket ticket = 1; ticket < 200 && reply.verdict != Verdict::kTooManyKeys; ++ticket) {
    DecisionRequest request = leader.request(ticket, 1);
    request.ledger.key = KeySpace(kLimit).hash(std::to_string(ticket));
    reply = leader.ask(request);
  }
  REQUIRE(reply.verdict == Verdict::kTooManyKeys);
  CHECK(reply.retry_after > Duration::zero());
}

TEST_CASE("a banned key's request that was held while a block began is told when that ends") {
  constexpr std::int64_t kNoon = 1'773'144'000'000;
  bucket::LimitSpec spec = quick_limit();
  spec.ban = kBan;
  Leader leader(spec);
  leader.node().wall_clock(kNoon, leader.now());
  leader.run(3000);
  leader.ask(leader.request(1, 10));
  REQUIRE(leader.ask(leader.request(2, 10)).reason == Reason::kBanned);
  leader.slow_disk(base::milliseconds(30));
  const bucket::KeyTerms blocked{.rate = {.amount = {}, .period = base::seconds(1)}, .burst = {}};
  const OverrideRule rule{.terms = blocked, .expires_ms = kNoon + 600'000};
  leader.node().admin(PutOverride{{.limit = kLimit, .rule = rule, .key = "x"}}, 1000, leader.now());
  const LedgerId id = leader.request(3, 1).ledger;
  for (int ms = 0; ms < 1000 && !leader.replica().owned()->changing(id.limit, id.key); ++ms) {
    leader.run(1);
  }
  const DecisionReply reply = leader.ask(leader.request(3, 1));
  CHECK(reply.reason == Reason::kBlocked);
  CHECK(reply.retry_after < base::seconds(600));
}

}  // namespace brigade::node::endings_test
