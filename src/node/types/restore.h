// What a restore writes into a shard's log (protocol 11). Nothing here depends on the shard time or
// the number of shards of the cluster that was backed up.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "bucket/key_buckets.h"
#include "node/types/bans.h"
#include "node/types/counters.h"
#include "node/types/key_space.h"
#include "node/types/notices.h"
#include "node/types/rights.h"
#include "node/types/usage.h"
#include "node/types/window_entry.h"

namespace brigade::node {

// The latest restore that a shard has seen.
struct RestoreState {
  enum class Phase : std::uint8_t { kFinished, kClearing, kLoading };
  std::uint64_t number = 0;  // a later restore has a higher one; 0: there was none
  Phase phase = Phase::kFinished;
  friend bool operator==(const RestoreState&, const RestoreState&) = default;

  // The shard decides nothing meanwhile.
  [[nodiscard]] bool unfinished() const { return phase != Phase::kFinished; }
};

constexpr const char* kUnfinishedRestore =
    "a restore is running or was interrupted: wait for it, or run `brigade restore` again";

// A full bucket that keeps its place after a reset (protocol 4.10).
struct KeptKey {
  KeyHash key;
  Tokens minted;  // until this much more was minted
};

// What some buckets of one limit have spent and owe. The limit may be deleted or blocked: then the
// size is zero.
struct SavedBuckets {
  std::string limit;
  bool per_key = false;
  bool implicit = false;   // CL.THROTTLE: no configuration declares it
  bool ahead = false;      // it is a slow limit
  bool own_terms = false;  // it lists one key, and `terms` are that key's
  bucket::BucketTerms terms;
  bucket::Window window = bucket::Window::kNone;
  bucket::WindowStart window_start = {};
  std::int64_t window_began_ms = 0;  // the number of their window; 0: not known
  bucket::KeyListing buckets;        // `fresh` holds for the unlisted keys of the same shard
  std::uint64_t group = 0;  // the number of the limit's group that has them; 0: its own table
  std::vector<KeptKey> kept = {};  // ignored before kKeptRecordsVersion
};

// An admitted request id of a strict limit.
struct SavedId {
  KeyHash id;
  base::Duration age{0};
  Tokens remaining;
};

// An override of one node's share: a backup has the node's name, and a log entry its id. Without
// either it pins an adaptive limit.
struct SavedOverride {
  std::string limit;
  std::string member;
  NodeId node;
  OverrideRule rule;
};

// Makes a Configure a step of a restore. The Configure itself carries limits and keys' own terms.
struct Restore {
  enum class Step : std::uint8_t {
    kClear,  // stops decisions and deletes a part of the state; repeat while it answers kNotYet
    kLoad,
    kFinish  // adopts the seed and resumes decisions
  };
  Step step = Step::kClear;
  std::uint64_t number = 0;
  std::uint64_t seed = 0;  // kFinish
  bool one_owner = false;  // kFinish: as in KeySeed
  base::Duration age{0};   // kFinish: the time since the backup began
  std::vector<SavedBuckets> buckets = {};
  std::vector<SavedId> ids = {};
  std::vector<SavedOverride> overrides = {};
  std::vector<BanRecord> bans = {};
  std::vector<SavedUsage> usage = {};
  std::vector<SavedCounters> counters = {};
  std::vector<Notice> notices = {};
  std::vector<WindowEntry> windows = {};
};

}  // namespace brigade::node
