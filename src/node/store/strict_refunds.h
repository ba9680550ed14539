// What can still be refunded to each strict bucket for its acquires without a reservation
// (protocol 6.7). StrictLimits has the rules; this class keeps the sums.
//
// A record whose newer sum began before `oldest` counts as gone. So replicas agree on what there
// is, however far each has got with its sweep.
//
// Threads: single-threaded (owner: StrictLimits). Limits: one record for each key with a bucket.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/cached_map.h"
#include "base/key_map.h"
#include "node/store/pending_writes.h"
#include "node/store/request_ids.h"

namespace brigade::node {

class StrictRefunds {
 public:
  // A key and its sums, in a table that has just grown.
  static constexpr std::size_t kRecordBytes = 76;

  // An acquire can be refunded while its id is known, and joins a sum that began at most so long
  // before it. Older records are therefore of no use.
  [[nodiscard]] static ShardTime oldest(ClusterVersion version, ShardTime now) {
    return version >= kShortRefundsVersion ? now - 2 * RequestIds::kWindow : ShardTime::min();
  }

  [[nodiscard]] std::optional<StrictRefundsRecord> find(const LedgerId& id, ShardTime oldest) const;
  // A record with nothing to refund is deleted.
  void put(const StrictRefundsRecord& record);
  void forget(const LedgerId& id);
  void forget_limits(const std::set<std::string>& limits);
  // Looks at `most` records, and deletes those that are too old.
  void sweep(ShardTime oldest, std::size_t most);

  // With those that the sweep has not reached yet.
  [[nodiscard]] std::size_t size() const { return size_; }
  // As TokenStore::visit_records. Counts `most` down.
  bool visit_records(RecordPosition::Bucket& from, std::size_t& most, ShardTime oldest,
                     const RecordVisit& visit) const;
  // False: its bucket has a record already.
  bool restore(const StrictRefundsRecord& record);
  [[nodiscard]] PendingWritesOf<StrictRefundsRecord>& writes() { return writes_; }

 private:
  struct Sums {
    Refundable older;
    Refundable newer;
  };

  // Visits records from there on. If `visit` returns false, `from` is left at that record.
  template <class Visit>
  bool walk(RecordPosition::Bucket& from, const Visit& visit) const;

  base::CachedMap<std::map<std::string, base::KeyMap<Sums>, std::less<>>> tables_;
  std::size_t size_ = 0;
  RecordPosition::Bucket swept_;
  PendingWritesOf<StrictRefundsRecord> writes_;
};

}  // namespace brigade::node
