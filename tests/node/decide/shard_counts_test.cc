// The room that shards have in a node's tables (protocol 6.26).
#include "node/decide/shard_counts.h"

#include <cstddef>
#include <cstdint>

#include <doctest/doctest.h>

namespace brigade::node::shard_counts_test {

TEST_CASE("shards that are stuck leave each other shard its own room") {
  ShardCounts counts(3);
  const auto fill = [&](std::uint32_t shard) {
    std::size_t added = 0;
    for (; !counts.is_full(base::ShardId(shard)); ++added) {
      counts.add(base::ShardId(shard));
    }
    return added;
  };
  CHECK(fill(0) == ShardCounts::kShared);
  CHECK(fill(1) == ShardCounts::kOwn);
  CHECK(fill(2) == ShardCounts::kOwn);
  counts.remove(base::ShardId(2));
  CHECK(fill(0) == 0);
  CHECK(fill(2) == 1);
}

}  // namespace brigade::node::shard_counts_test
