#include "node/owner/strict_batches.h"

#include <doctest/doctest.h>

namespace brigade::node::strict_batches_test {

DecisionRequest take(Ticket ticket) {
  return {.ticket = ticket, .ledger = {.limit = "a", .key = {}}, .cost = Tokens::whole(1)};
}
SettlementRequest settle(Ticket ticket) {
  return {.ticket = ticket, .ledger = {.limit = "a", .key = {}}, .actual = Tokens::whole(1)};
}

TEST_CASE("all that wait are one entry, and the next one follows when that has ended") {
  StrictBatches strict;
  CHECK_FALSE(strict.next(ShardTime(1)));
  strict.decide(NodeId(1), take(11), Tokens::whole(5));
  strict.settle(NodeId(2), settle(21));
  const auto first = strict.next(ShardTime(2));
  REQUIRE(first);
  CHECK(first->command.stamp == ShardTime(2));
  REQUIRE(first->command.takes.size() == 1);
  CHECK(first->command.takes[0].floor == Tokens::whole(5));
  CHECK(first->command.takes[0].holder == 11);
  CHECK(first->command.settles.size() == 1);
  CHECK(first->takes[0].node == NodeId(1));
  CHECK(first->settles[0].ticket == 21);
  strict.decide(NodeId(1), take(12), {});
  CHECK_FALSE(strict.next(ShardTime(3)));
  strict.ended();
  CHECK(strict.next(ShardTime(3))->takes[0].ticket == 12);
}

TEST_CASE("an entry takes so many, in the order in which they came") {
  StrictBatches strict;
  for (Ticket i = 0; i < StrictBatches::kBatchMax + 3; ++i) {
    strict.decide(NodeId(1), take(i), {});
  }
  CHECK(strict.next(ShardTime(1))->takes.size() == StrictBatches::kBatchMax);
  const StrictBatches::Batch rest = strict.clear();
  REQUIRE(rest.takes.size() == 3);
  CHECK(rest.takes[0].ticket == StrictBatches::kBatchMax);
  CHECK_FALSE(strict.next(ShardTime(1)));
}

}  // namespace brigade::node::strict_batches_test
