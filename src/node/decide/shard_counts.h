// Counts the entries that each shard has in a table, so that no shard uses up the room of the
// others (protocol 6.26).
//
// Threads: single-threaded (owner: node). Limits: kShared entries, and kOwn more for each shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.h"

namespace brigade::node {

class ShardCounts {
 public:
  static constexpr std::size_t kShared = 65'536;
  static constexpr std::size_t kOwn = 4096;

  explicit ShardCounts(std::uint32_t shards) : counts_(shards) {}

  [[nodiscard]] bool is_full(base::ShardId shard) const {
    return all_ >= kShared && counts_.at(shard.value()) >= kOwn;
  }
  [[nodiscard]] std::size_t of(base::ShardId shard) const { return counts_.at(shard.value()); }
  void add(base::ShardId shard) {
    ++counts_.at(shard.value());
    ++all_;
  }
  void remove(base::ShardId shard) {
    --counts_.at(shard.value());
    --all_;
  }

 private:
  std::vector<std::size_t> counts_;
  std::size_t all_ = 0;
};

}  // namespace brigade::node
