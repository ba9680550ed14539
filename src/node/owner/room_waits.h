// How long a new key that finds no room is told to wait (protocol 6.8).
#pragma once

#include <string_view>

#include "bucket/key_buckets.h"
#include "node/store/token_store.h"

namespace brigade::node {

// What must be minted until one of the table's keys can be dropped, judged by a few behind `from`.
[[nodiscard]] Tokens lack_of_fullest(const bucket::KeyBuckets& keys, const KeyHash& from,
                                     base::TimePoint now);

// The waits of slow and strict limits.
struct RoomWaits {
  const TokenStore& store;
  ShardTime stamp;
  Instant now;

  // `spec` is the policy of `table`. Zero: there may be room at any moment.
  [[nodiscard]] base::Duration of(const bucket::LimitSpec& spec, std::string_view table,
                                  const KeyHash& key) const;
};

}  // namespace brigade::node
