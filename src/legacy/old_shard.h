// A shard's replicated state as release b7c2029 had it, and how that release applied its log.
//
// These rules are frozen. One replica may have applied an entry with the old program, while another
// one replays it here. Both must arrive at the same state.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "legacy/old_ledger.h"
#include "node/types/key_space.h"
#include "node/types/records.h"
#include "raft/messages.h"

namespace brigade::legacy {

using base::KeyHash;
using base::NodeId;
using node::LedgerId;

struct OldConfig {
  bucket::LimitSpec spec;
  node::Version version;
  node::Version created;  // the entry that began this life of the limit
  friend bool operator==(const OldConfig&, const OldConfig&) = default;
};

// A deleted limit. If it is declared again within `refill`, it starts empty.
struct OldTombstone {
  ShardTime deleted{0};
  base::Duration refill{0};
  friend bool operator==(const OldTombstone&, const OldTombstone&) = default;
};

// The buckets of a limit that takes over 10 s to refill.
struct OldSlowLimit {
  bucket::BucketTerms terms;
  OldLevel fresh;         // of every key that is not listed
  bool implicit = false;  // made by CL.THROTTLE
  std::map<KeyHash, OldLevel> keys = {};
  friend bool operator==(const OldSlowLimit&, const OldSlowLimit&) = default;
};

struct OldStrictBucket {
  OldLevel level;
  // A refusal or a peek made the bucket in memory only, so other replicas may not have it.
  bool stored = true;
};

struct OldShard {
  OldShard(base::ShardId id, std::uint32_t count) : shard(id), shards(count) {}

  base::ShardId shard;
  std::uint32_t shards;
  ShardTime now{0};
  node::Version config_version;
  LedgerId swept;  // where the next sweep of slow keys begins
  std::map<std::string, OldConfig> limits;
  std::map<std::string, OldTombstone> tombstones;
  std::map<Account, node::SessionRecord> sessions;
  std::map<LedgerId, OldLedger> ledgers;
  std::map<std::string, OldSlowLimit> slow;
  std::map<LedgerId, OldStrictBucket> strict;  // one bucket for each limit, even with `per: key`
  std::map<KeyHash, node::StrictIdRecord> ids;
  node::Reservations reservations{65'536, false, {}};
  std::map<std::pair<std::string, NodeId>, node::SetOverride> overrides;
  std::map<NodeId, node::NodeRecord> nodes;

  [[nodiscard]] const bucket::LimitSpec* spec_of(const std::string& limit) const;
  [[nodiscard]] bool is_home(std::string_view limit) const {
    return node::ShardMap::home_of(limit, shards) == shard;
  }
  // For how much longer a limit of this name starts empty, because one was deleted.
  [[nodiscard]] base::Duration starts_empty_for(const std::string& limit) const;
  [[nodiscard]] bool starts_empty(const std::string& limit) const {
    return starts_empty_for(limit) > base::Duration::zero();
  }
};

// Whether that release gave every node a share of the limit.
[[nodiscard]] bool was_spread(const bucket::LimitSpec& spec);
// Whether it kept the limit's buckets in OldShard::slow.
[[nodiscard]] bool was_slow(const bucket::LimitSpec& spec);
[[nodiscard]] Tokens level_at(const OldLevel& from, const bucket::BucketTerms& terms,
                              ShardTime now);

// Adds a stored record. Requires: records come in the order of their keys.
base::Status restore(OldShard& shard, std::string_view record);
// Applies the next entry of the log. After an error the shard is of no use.
base::Status apply(OldShard& shard, const raft::Entry& entry);

}  // namespace brigade::legacy
