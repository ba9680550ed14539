// Which shard keeps a limit, and each of its keys: the same at all nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/hashed_name.h"
#include "base/key_hash.h"
#include "node/types/rights.h"

namespace brigade::node {

// How a cluster hashes keys. Only a restore changes it; nodes use the highest generation they know.
struct KeySeed {
  std::uint64_t generation = 0;  // the restore's number; 0: the cluster has its original seed
  std::uint64_t value = 0;
  bool one_owner = false;  // a key is in the same shard in all limits (protocol 6.30)
  friend bool operator==(const KeySeed&, const KeySeed&) = default;
};

struct ShardMap {
  // Part of the stored format, so never change it.
  [[nodiscard]] static std::uint64_t placement(std::string_view limit) {
    return base::hash_key(limit, 0x6272696761646531U).low;
  }
  // Of a key; `placement` is its limit's.
  [[nodiscard]] static ShardId home_of(std::uint64_t placement, const KeyHash& key,
                                       std::uint32_t shards) {
    // The division would take longer than what comes of it; most clusters have 2^n shards.
    const std::uint64_t at = placement ^ key.high;
    const bool simple = (shards & (shards - 1)) == 0;
    return ShardId(static_cast<std::uint32_t>(simple ? at & (shards - 1) : at % shards));
  }
  // Of a limit: every shard knows every limit, one keeps its ledger.
  [[nodiscard]] static ShardId home_of(std::string_view limit, std::uint32_t shards) {
    return home_of(placement(limit), {}, shards);
  }
};

// The keys of one limit. Its name is hashed once, when the limit becomes known, and not with every
// request. The empty key stands for the limit itself, whose only bucket is in the shard of its
// name.
class KeySpace {
 public:
  KeySpace() = default;
  explicit KeySpace(std::string_view limit, const KeySeed& seed = {})
      : limit_(base::HashedName(limit).hash),
        seed_(kSeed ^ (seed.one_owner ? 0 : limit_) ^ seed.value),
        placement_(ShardMap::placement(limit)),
        mask_(seed.one_owner ? KeyHash{.high = placement_ ^ kOnePlacement, .low = limit_}
                             : KeyHash{}) {}

  // Its limit's name. Requires: `limit` is the one that this was made for.
  [[nodiscard]] base::HashedName named(std::string_view limit) const { return {limit, limit_}; }

  [[nodiscard]] KeyHash hash(std::string_view key) const {
    if (key.empty()) {
      return whole({{}, limit_});
    }
    const KeyHash hash = is_redacted(key) ? hash_of_redacted(key) : base::hash_key(key, seed_);
    return {.high = hash.high ^ mask_.high, .low = hash.low ^ mask_.low};
  }
  // Replaces a secret with a key that has the same hash(), and is safe to store and to list: the
  // first `prefix` bytes, "...", the last four, ':' and 32 hex digits.
  void redact(std::string& secret, std::size_t prefix) const;
  [[nodiscard]] static bool is_redacted(std::string_view key) {
    constexpr std::size_t kSuffix = kOmission.size() + kShownEnd + 1 + kHashDigits;
    return key.size() >= kSuffix && key[key.size() - kHashDigits - 1] == ':' &&
           key.substr(key.size() - kSuffix).starts_with(kOmission);
  }
  // The key of a limit's only bucket.
  [[nodiscard]] static KeyHash whole(const base::HashedName& limit) {
    return {.high = 0, .low = limit.hash};
  }
  [[nodiscard]] static bool is_whole(const KeyHash& key) { return key.high == 0; }
  [[nodiscard]] ShardId home(const KeyHash& key, std::uint32_t shards) const {
    return ShardMap::home_of(placement_, key, shards);
  }
  // Clients compute a key's shard from these two, to send it to its owner.
  [[nodiscard]] std::uint64_t seed() const { return seed_; }
  [[nodiscard]] std::uint64_t placement(bool per_key) const {
    return per_key ? placement_ ^ mask_.high : placement_;
  }

 private:
  static constexpr std::uint64_t kSeed = 0x6b65792d68617368;
  // Clients take a placement of 0 for that of a regional limit.
  static constexpr std::uint64_t kOnePlacement = 1;
  // Redacted keys are stored, so never change their form.
  static constexpr std::string_view kOmission = "...";
  static constexpr std::size_t kShownEnd = 4;
  static constexpr std::size_t kHashDigits = 32;

  [[nodiscard]] KeyHash hash_of_redacted(std::string_view key) const;

  std::uint64_t limit_ = 0;  // its name's hash
  std::uint64_t seed_ = 0;
  std::uint64_t placement_ = 0;
  // With one owner, it keeps the limits' hashes of a key apart, and cancels `placement_` in home().
  KeyHash mask_;
};

// Who made an id is in its last bit. A client may repeat its own for minutes; one that a node made,
// for an acquire without any, is repeated by that node only, and must not push clients' ids out.
constexpr KeyHash clients_id(KeyHash hash) {
  hash.low |= 1U;
  return hash;
}
constexpr KeyHash nodes_id(KeyHash hash) {
  hash.low &= ~std::uint64_t{1};
  return hash;
}
constexpr bool is_clients(const KeyHash& id) {
  return (id.low & 1U) != 0;
}

}  // namespace brigade::node
