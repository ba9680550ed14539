// How a node that has no replica of a shard finds the shard's leader.
#include <doctest/doctest.h>

#include "node/node.h"
#include "wire/store_codec.h"

namespace brigade::node::leader_search_test {

TEST_CASE("a node that was told of a leader asks it, however long nobody knew any") {
  constexpr NodeId kLeader(50);
  const wire::StoreCodec codec;
  base::TimePoint time{base::seconds(1000)};
  const auto now = [&] { return Instant{.slow = time, .fast = time}; };
  Node node({.id = NodeId(1), .boot = {1, 1}, .name = "n1", .shards = 1}, codec, base::Prng(1),
            now());
  for (std::uint64_t i = 2; i <= 100; ++i) {
    node.seen({.id = NodeId(i), .name = "n" + std::to_string(i), .live = true}, now());
  }
  // Every third node that is asked knows `answer`.
  int asked = 0;
  const auto asked_within = [&](int ms, const LeaderHint& answer) {
    for (int i = 0; i < ms; ++i) {
      time += base::milliseconds(1);
      Actions out;
      node.settle(now(), out);
      for (const Send& send : out.sends) {
        if (std::holds_alternative<RenewRequest>(send.message)) {
          if (send.to == answer.leader) {
            return true;
          }
          const bool knows = ++asked % 3 == 0;
          node.received(send.to, knows ? answer : LeaderHint{.shard = ShardId(0)}, now());
        }
      }
    }
    return false;
  };
  CHECK_FALSE(asked_within(5000, {.shard = ShardId(0), .leader = {}, .term = 0}));
  CHECK(asked_within(500, {.shard = ShardId(0), .leader = kLeader, .term = 3}));
  // It is deaf, and still the one that everybody names: from time to time others are asked as well.
  CHECK(asked_within(1000, {.shard = ShardId(0), .leader = NodeId(51), .term = 4}));
}

}  // namespace brigade::node::leader_search_test
