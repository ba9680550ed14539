// A node's `--memory-max`, shared by the leaders of all its shards (protocol 6.17).
//
// The node measures all its replicas now and then. In between, its leaders add what they admit.
// Only leaders ask for room: a replica stores whatever the log says.
//
// Threads: single-threaded (owner: ReplicaHost).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/time.h"
#include "node/store/token_store.h"

namespace brigade::node {

// What requests have made a node store.
struct MemoryUse {
  // A key's slots, in a table that has just grown and is 64 % full.
  static constexpr std::size_t kBucketBytes = 50;
  static constexpr std::size_t kTallyBytes = 113;
  static constexpr std::size_t kCounterBytes = 175;
  // An empty table of CL.THROTTLE, with its name and its first slots.
  static constexpr std::size_t kTableBytes = 1280;
  // What a std::map and the allocator add to each element.
  static constexpr std::size_t kNodeBytes = 48;

  std::size_t bytes = 0;        // of keys, with their texts, slots and bans
  std::size_t quota_bytes = 0;  // the part of them that stays until a window ends
  std::size_t ids = 0;
  std::size_t reservations = 0;
  std::size_t replicas = 0;

  void add(const TokenStore& store);
};

// Estimates the bytes of all texts in a map from the first few. Its keys are hashes, so those are a
// fair sample.
template <class Map, class TextOf>
[[nodiscard]] std::size_t sampled_text_bytes(const Map& map, const TextOf& text_of) {
  constexpr std::size_t kSample = 64;
  std::size_t bytes = 0;
  std::size_t seen = 0;
  for (auto one = map.begin(); one != map.end() && seen < kSample; ++one, ++seen) {
    bytes += heap_bytes_of(text_of(one->second));
  }
  return seen == 0 ? 0 : bytes * map.size() / seen;
}

class MemoryBudget {
 public:
  // A key without a bucket.
  struct NewKey {
    std::string_view table;
    KeyHash key;
    std::size_t unlogged = 0;  // keys that the table has only at its leader
  };

  // 0: no limit.
  explicit MemoryBudget(std::size_t memory_max = 0);

  // ---- keys ----

  [[nodiscard]] bool is_limited() const { return memory_max_ != 0; }
  // Some new keys are refused.
  [[nodiscard]] bool is_short() const { return use_.bytes >= short_at_; }
  // All new keys are refused, except those of known customers.
  [[nodiscard]] bool is_full() const { return is_limited() && use_.bytes >= memory_max_ / 2; }
  // Known keys get no further slots or bans either.
  [[nodiscard]] bool is_overrun(std::size_t more = 0) const {
    return is_limited() && use_.bytes + more >= memory_max_ / 4 * 3;
  }
  // Whether little can be freed before a window ends.
  [[nodiscard]] bool is_held_by_quotas() const { return use_.quota_bytes > use_.bytes / 2; }

  [[nodiscard]] bool admits(const TokenStore& store, const NewKey& key) const {
    return !is_short() || admits_when_short(store, key);
  }
  void take(std::size_t bytes) { use_.bytes += bytes; }
  // Takes what a new key of a slow or strict limit will need in the store.
  void take_logged(const TokenStore& store, const NewKey& key);
  // The same for a quota with counters. `text` is empty if it is not kept.
  void take_counter(std::string_view text);
  // Takes the memory of a ban, beside `pending` that are not logged yet. False: there is none.
  bool claim_ban(std::string_view text, std::size_t pending);

  // ---- request ids and reservations ----

  // How many of its `count` a shard may keep. 0: all.
  [[nodiscard]] std::uint32_t ids_kept(std::size_t count) const;
  [[nodiscard]] std::uint32_t reservations_kept(std::size_t count) const;

  // ---- measuring ----

  [[nodiscard]] bool is_due(base::TimePoint now) const;
  void measured(const MemoryUse& use, base::TimePoint now);

 private:
  [[nodiscard]] bool admits_when_short(const TokenStore& store, const NewKey& key) const;
  [[nodiscard]] std::uint32_t kept(std::size_t count, std::size_t total, std::size_t most) const;

  std::size_t memory_max_;
  std::size_t short_at_;
  std::size_t ids_max_;
  std::size_t reservations_max_;
  MemoryUse use_;
  std::size_t measured_bytes_ = 0;
  base::TimePoint measured_at_{};
};

}  // namespace brigade::node
