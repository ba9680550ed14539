// A backup is a sequence of pages, each read from one shard's leader in one turn (protocol 11.1).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "node/types/records.h"
#include "node/types/restore.h"

namespace brigade::node {

// Where the next page of a shard begins. A backup reads each part from all shards before the next.
struct BackupPosition {
  enum class Part : std::uint8_t {
    kSummary,
    kLimits,  // with their node overrides, and the buckets of those without keys
    kKeys,
    kReservations,  // the request ids of strict reservations
    kIds,
    kBans,
    kUsage,
    kCounters,
    kNotices,
    kWindows
  };
  Part part = Part::kSummary;
  std::string limit = {};
  KeyHash key = {};
};

// The first page of a backup has the seed and no contents.
struct BackupPage {
  ClusterVersion version = kOldestVersion;  // that a program must know to read it
  std::uint64_t seed = 0;
  bool one_owner = false;  // as in KeySeed
  std::uint32_t shards = 1;
  ShardId shard;
  std::int64_t taken_ms = 0;  // wall clock
  std::string next = {};      // asks the cluster for the next page; empty: this is the last

  std::vector<bucket::LimitSpec> limits = {};
  std::vector<SavedOverride> overrides = {};
  std::vector<KeyRecord> keys = {};  // with terms of their own
  std::vector<SavedBuckets> buckets = {};
  std::vector<SavedId> ids = {};
  std::vector<BanRecord> bans = {};
  std::vector<SavedUsage> usage = {};
  std::vector<SavedCounters> counters = {};
  std::vector<Notice> notices = {};
  std::vector<WindowEntry> windows = {};  // all of a key are in one page

  [[nodiscard]] bool has_contents() const {
    return !limits.empty() || !keys.empty() || !buckets.empty() || !ids.empty() || !bans.empty() ||
           !usage.empty() || !counters.empty() || !notices.empty() || !windows.empty();
  }
};

// Says why a cluster could not load the page.
base::Status validate(const BackupPage& page);
base::Status validate(const SavedBuckets& saved);

}  // namespace brigade::node
