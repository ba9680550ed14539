// The committed bans of one shard (protocol 12.2). The table has no clock: a ban stays until a log
// entry says that it has ended, so readers compare `ends_ms` with their own time.
//
// Threads: single-threaded (owner: TokenStore). Limits: kMost bans, and kMostOfLimit of one limit.
// A full table takes no further ban, and never drops one to make room. Only a restore exceeds them.
// Beside those it keeps up to kMost bans that are over, so that the next ones grow.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/store/limit_catalog.h"
#include "node/store/pending_writes.h"
#include "node/types/bans.h"

namespace brigade::node {

class BanTable {
 public:
  static constexpr std::size_t kMost = 16'384;
  static constexpr std::size_t kMostOfLimit = 4096;
  // The most records that one entry ends or deletes.
  static constexpr std::size_t kSweptAtOnce = 1024;

  using ByKey = std::map<KeyHash, BanRecord>;
  // All limits of CL.THROTTLE count as one, bucket::kThrottleName.
  using CountByLimit = std::map<std::string, std::size_t, std::less<>>;

  // With those that are over.
  [[nodiscard]] const ByKey& all() const { return bans_; }
  [[nodiscard]] const CountByLimit& counts() const { return present_.counts; }
  // Null if the key has no record, or its ban is over.
  [[nodiscard]] const BanRecord* find(const KeyHash& key) const;
  // The same, also if it is over.
  [[nodiscard]] const BanRecord* latest(const KeyHash& key) const;
  // Whether one more ban fits, beside `pending` others that are on their way.
  [[nodiscard]] bool has_room(std::string_view limit, std::size_t pending = 0) const;
  // Whether sweep() has work.
  [[nodiscard]] bool has_ended(std::int64_t wall_ms) const {
    return present_.has_due(wall_ms) || over_.has_due(wall_ms) || over_.due.size() > kMost;
  }
  [[nodiscard]] std::vector<BanRecord> select(const BansQuery& query) const;
  // Whether keys of this limit can be banned: it declares `ban`, or is one of CL.THROTTLE.
  [[nodiscard]] static bool may_ban(std::string_view limit, const ConfigRecord* declared);

  // Begins a ban or replaces the key's present one. Does nothing if there is no room, or if the
  // limit has dropped `ban` since this was proposed.
  void begin(const BanRecord& ban, const LimitCatalog& catalog);
  // The same from a backup, whatever the room.
  void load(const BanRecord& ban, const LimitCatalog& catalog);
  // Returns whether the key had a record.
  bool lift(const KeyHash& key);
  // Deletes bans that have ended, or marks them as over while they are kept.
  void sweep(std::int64_t wall_ms);
  // Deletes the bans of limits that were deleted or have dropped `ban`.
  void follow(const LimitCatalog& catalog);

  // Returns false if the key has a record already.
  bool restore(const BanRecord& ban);
  [[nodiscard]] PendingWrites& writes() { return writes_; }

 private:
  struct Index {
    CountByLimit counts;
    std::set<std::pair<std::int64_t, KeyHash>> due;  // when each is swept

    [[nodiscard]] bool has_due(std::int64_t wall_ms) const {
      return !due.empty() && due.begin()->first <= wall_ms;
    }
  };

  Index& index_of(const BanRecord& ban) { return ban.over ? over_ : present_; }
  ByKey::iterator erase(ByKey::iterator ban);

  ByKey bans_;
  Index present_;
  Index over_;
  PendingWrites writes_;
};

}  // namespace brigade::node
