// Bans of keys: their records, their log entry, and what requests say about them (protocol 12).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/key_hash.h"
#include "base/time.h"
#include "node/types/rights.h"

namespace brigade::node {

// Times are Unix milliseconds, by the clock of the leader that began the ban.
struct BanRecord {
  LedgerId id;
  std::string key;  // its first bucket::kKeyMax bytes; empty if the text is not kept
  std::int64_t began_ms = 0;
  std::int64_t ends_ms = 0;
  std::int64_t kept_ms = 0;  // until then the key's next ban grows; 0 without `grow`
  bool over = false;         // a log entry has said that it has ended
  friend bool operator==(const BanRecord&, const BanRecord&) = default;
};

// Applied in the order of its fields.
struct ChangeBans {
  std::int64_t ended_by_ms = 0;  // ends or deletes some of the bans that are due by this time
  std::vector<base::KeyHash> lifted = {};
  std::vector<BanRecord> begun = {};
};

// The part of a DecisionRequest that is about bans.
struct BanAsk {
  base::Duration wait{0};   // the asking node repeats it after a refusal that ends this soon
  bool counts = false;      // it is sent as a peek, but its client is refused
  base::Duration block{0};  // CL.THROTTLE's BLOCK: bans the key for this long
  friend bool operator==(const BanAsk&, const BanAsk&) = default;
};

// Selects bans, in the order of their keys' hashes.
struct BansQuery {
  static constexpr std::uint32_t kMost = 1000;

  std::uint32_t most = 0;   // 0: none are asked for
  std::string limit = {};   // empty: all; bucket::kThrottleName: all of CL.THROTTLE
  std::string key = {};     // empty: all
  base::KeyHash hash = {};  // of `key` in `limit`, for a record that lacks its text
  base::KeyHash after = {};
  std::int64_t wall_ms = 0;  // leaves out those that have ended by then
};

// What a replica has done as a leader since its process started.
struct BanTotals {
  std::uint64_t begun = 0;
  std::uint64_t skipped = 0;  // because the shard had no room for another ban

  BanTotals& operator+=(const BanTotals& other) {
    begun += other.begun;
    skipped += other.skipped;
    return *this;
  }
};

}  // namespace brigade::node
