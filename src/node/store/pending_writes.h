// The records that a part of the token store has changed since storage last took them. Only the
// last change of each record is kept.
//
// Threads: single-threaded (owner: a part of the token store).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/types/records.h"

namespace brigade::node {

class PendingWrites {
 public:
  // Notes that the record was added or changed.
  void touch(StateRecord record) {
    std::string key = record_key(record);
    by_key_.insert_or_assign(std::move(key), std::move(record));
  }
  // Notes that the record was deleted.
  void drop(const StateRecord& record) {
    by_key_.insert_or_assign(record_key(record), std::nullopt);
  }
  // Moves the changes of another part here. Requires: no record is in both.
  void take_from(PendingWrites& other) { by_key_.merge(other.by_key_); }
  // Encodes the changes in the order of their keys, and forgets them.
  std::vector<RecordWrite> take(const Codec& codec) {
    std::vector<RecordWrite> taken;
    taken.reserve(by_key_.size());
    for (const auto& [key, record] : std::exchange(by_key_, {})) {
      taken.push_back(
          {.key = key, .value = record ? std::optional(codec.encode(*record)) : std::nullopt});
    }
    return taken;
  }

 private:
  std::map<std::string, std::optional<StateRecord>> by_key_;  // nullopt: deleted
};

}  // namespace brigade::node
