// Asks of other nodes that wait at their leader for a chunk of a slow key to be logged.
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::held_requests_test {

constexpr NodeId kAsker(7);

// A leader with a slow key, whose disk stands still.
struct Leader {
  Alone alone;

  Leader() {
    alone.declare({keyed_limit("slow", 1000)});
    alone.take_sent();
    alone.stall_disk(true);
  }
  void ask(Ticket ticket) {
    const DecisionRequest request{.shard = ShardId(0),
                                  .ticket = ticket,
                                  .ledger = {.limit = "slow", .key = KeySpace("slow").hash("x")},
                                  .cost = Tokens::whole(10)};
    alone.node().received(kAsker, DecisionRequests{.all = {request}}, alone.now());
  }
  // The tickets of those that were admitted since the last call.
  std::vector<Ticket> admitted() {
    std::vector<Ticket> tickets;
    for (const Send& send : alone.take_sent()) {
      if (const auto* replies = std::get_if<DecisionReplies>(&send.message)) {
        for (const DecisionReply& told : replies->all) {
          CHECK(told.verdict == Verdict::kAdmitted);
          tickets.push_back(told.ticket);
        }
      }
    }
    return tickets;
  }
  std::int64_t left() {
    AcquireRequest look = of_key("slow", "x", 1);
    look.peek = true;
    return alone.acquire(look).remaining.floor();
  }
};

TEST_CASE("a request that is repeated while it waits is decided and charged once") {
  Leader leader;
  leader.ask(1);
  leader.alone.run(200);
  leader.ask(1);
  leader.ask(2);
  leader.alone.run(100);
  CHECK(leader.admitted().empty());
  leader.alone.stall_disk(false);
  leader.alone.run(20);
  CHECK(leader.admitted() == std::vector<Ticket>{1, 2});
  CHECK(leader.left() == 980);
}

TEST_CASE("a request that waited too long is not charged: its sender has given up") {
  Leader leader;
  leader.ask(1);
  leader.alone.run(1100);
  leader.alone.stall_disk(false);
  leader.alone.run(20);
  CHECK(leader.admitted().empty());
  CHECK(leader.left() == 1000);
}

}  // namespace brigade::node::held_requests_test
