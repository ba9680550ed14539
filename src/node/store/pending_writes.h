// The records that a part of the token store has changed since storage last took them.
//
// Threads: single-threaded (owner: a part of the token store).
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "node/types/records.h"

namespace brigade::node {

// A StateRecord is large, so a part that requests change names its one kind of record.
template <class Record>
class PendingWritesOf {
 public:
  // Notes that the record was added or changed.
  void touch(Record record) { changes_.push_back({std::move(record), false}); }
  // Notes that the record was deleted.
  void drop(Record record) { changes_.push_back({std::move(record), true}); }

  // Encodes the last change of each record, in the order of their keys, and forgets all.
  void take(const Codec& codec, std::vector<RecordWrite>& writes) {
    std::vector<std::pair<std::string, std::size_t>> order;
    order.reserve(changes_.size());
    for (const Change& change : changes_) {
      order.emplace_back(record_key(change.record), order.size());
    }
    std::sort(order.begin(), order.end());
    for (std::size_t i = 0; i < order.size(); ++i) {
      if (i + 1 < order.size() && order[i + 1].first == order[i].first) {
        continue;
      }
      RecordWrite& write = writes.emplace_back(RecordWrite{.key = std::move(order[i].first)});
      if (Change& last = changes_[order[i].second]; !last.is_dropped) {
        write.value = codec.encode(StateRecord(std::move(last.record)));
      }
    }
    changes_ = std::vector<Change>();
  }

 private:
  struct Change {
    Record record;
    bool is_dropped = false;
  };

  std::vector<Change> changes_;
};

using PendingWrites = PendingWritesOf<StateRecord>;

}  // namespace brigade::node
