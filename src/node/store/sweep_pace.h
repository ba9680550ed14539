// Decides how much of LoggedBuckets a log entry sweeps (protocol 6.8).
//
// The sweep follows shard time and the spends, so an entry with few spends is cheap. When a limit
// could reach its max_keys before the sweep has passed over all keys, every entry sweeps the full
// amount instead, as it always does before kAllowanceVersion.
//
// Every replica must get the same budgets. The class only caches what follows from the records, so
// a store that was restored answers like one that applied the whole log.
//
// Threads: single-threaded (owner: token store).
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string_view>

#include "node/store/limit_catalog.h"
#include "node/store/logged_buckets.h"
#include "node/types/records.h"

namespace brigade::node {

class SweepPace {
 public:
  using Budget = LoggedBuckets::SweepBudget;

  // An entry sweeps one key for each such period that it moves shard time forward.
  static constexpr base::Duration kTimePerKey = base::milliseconds(1);

  // The most that an entry with so many spends sweeps for them.
  [[nodiscard]] static Budget full(std::size_t spends);
  // For an entry that moves shard time forward; at most full(0).
  [[nodiscard]] static Budget for_time(ShardTime from, ShardTime to);
  // For an entry that can add so many keys. Requires: count_room() since the last change.
  [[nodiscard]] Budget for_spends(std::size_t spends, const LoggedBuckets& buckets) const;

  // Updates the room of the limits that changed since the last call.
  void count_room(LoggedBuckets& buckets, const LimitCatalog& catalog);
  // Updates the room in all tables of a limit, whose `max_keys` may have changed.
  void recount_room(std::string_view limit, const LoggedBuckets& buckets,
                    const LimitCatalog& catalog);

 private:
  void update(const LoggedBuckets::Name& name, const LoggedBuckets& buckets,
              const LimitCatalog& catalog);

  // How many more keys each limit can take. Only limits that have keys and accept new ones.
  std::map<LoggedBuckets::Name, std::size_t> room_of_;
  std::multiset<std::size_t> rooms_;  // the values of room_of_
};

}  // namespace brigade::node
