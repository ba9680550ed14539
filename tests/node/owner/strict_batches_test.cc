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
  const TokenStore store(ShardId(0), 1);
  StrictBatches strict;
  CHECK_FALSE(strict.next(ShardTime(1)));
  strict.decide({.node = NodeId(1), .ticket = 11},
                {strict.take_for(take(11), Tokens::whole(5), store)});
  strict.settle(NodeId(2), settle(21), store);
  const auto first = strict.next(ShardTime(2));
  REQUIRE(first);
  CHECK(first->command.stamp == ShardTime(2));
  REQUIRE(first->command.takes.size() == 1);
  CHECK(first->command.takes[0].floor == Tokens::whole(5));
  CHECK(first->command.takes[0].holder == 11);
  CHECK(first->command.settles.size() == 1);
  CHECK(first->takes[0].node == NodeId(1));
  CHECK(first->settles[0].ticket == 21);
  strict.decide({.node = NodeId(1), .ticket = 12}, {strict.take_for(take(12), {}, store)});
  CHECK_FALSE(strict.next(ShardTime(3)));
  strict.ended();
  CHECK(strict.next(ShardTime(3))->takes[0].ticket == 12);
}

TEST_CASE("an entry takes so many, in the order in which they came") {
  const TokenStore store(ShardId(0), 1);
  StrictBatches strict;
  for (Ticket i = 0; i < StrictBatches::kBatchMax + 3; ++i) {
    strict.decide({.node = NodeId(1), .ticket = i}, {strict.take_for(take(i), {}, store)});
  }
  CHECK(strict.next(ShardTime(1))->takes.size() == StrictBatches::kBatchMax);
  const StrictBatches::Batch rest = strict.clear();
  REQUIRE(rest.takes.size() == 3);
  CHECK(rest.takes[0].ticket == StrictBatches::kBatchMax);
  CHECK_FALSE(strict.next(ShardTime(1)));
}

TEST_CASE("the takes of one request are joined, and never in two entries") {
  const TokenStore store(ShardId(0), 1);
  StrictBatches strict;
  for (Ticket i = 0; i < StrictBatches::kBatchMax; ++i) {
    strict.decide({.node = NodeId(1), .ticket = i, .logged = 0b111},
                  std::vector(3, strict.take_for(take(i), {}, store)));
  }
  const auto first = strict.next(ShardTime(1));
  REQUIRE(first->command.takes.size() == 3 * (StrictBatches::kBatchMax / 3));
  CHECK(first->takes.size() == StrictBatches::kBatchMax / 3);
  for (std::size_t i = 0; i < first->command.takes.size(); ++i) {
    CHECK(first->command.takes[i].joins_next == (i % 3 != 2));
  }
  CHECK(needed_version(first->command) == kJointTakesVersion);
}

TEST_CASE("a request goes by its former id only if the shard remembers that for its bucket") {
  constexpr KeyHash kId{.high = 1, .low = 1};
  constexpr KeyHash kCharged{.high = 2, .low = 1};
  constexpr KeyHash kReserved{.high = 3, .low = 1};
  constexpr KeyHash kElsewhere{.high = 4, .low = 1};
  constexpr KeyHash kUnknown{.high = 5, .low = 1};
  TokenStore store(ShardId(0), 1);
  REQUIRE(store.restore({StrictIdRecord{.id = kCharged},
                         Reservation{.id = kReserved, .bucket = take(0).ledger},
                         Reservation{.id = kElsewhere, .bucket = {.limit = "b", .key = {}}}}));
  for (const auto& [former, used] : {std::pair(kCharged, kCharged), std::pair(kReserved, kReserved),
                                     std::pair(kElsewhere, kId), std::pair(kUnknown, kId)}) {
    DecisionRequest request = take(1);
    SettlementRequest settlement = settle(2);
    request.id = settlement.id = kId;
    request.former_id = settlement.former_id = former;
    StrictBatches strict;
    strict.decide({.node = NodeId(1), .ticket = request.ticket},
                  {strict.take_for(request, {}, store)});
    strict.settle(NodeId(1), settlement, store);
    const StrictBatch entry = strict.next(ShardTime(1))->command;
    CHECK(entry.takes.at(0).id == used);
    CHECK(entry.settles.at(0).id == used);
  }
}

}  // namespace brigade::node::strict_batches_test
