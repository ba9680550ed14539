// The records that a part of the token store has changed since storage last took them. Only the
// last change of each record is kept.
//
// Threads: single-threaded (owner: a part of the token store).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/types/records.h"

namespace brigade::node {

class PendingWrites {
 public:
  // Notes that the record was added or changed.
  void touch(StateRecord record);
  // Notes that the record was deleted.
  void drop(const StateRecord& record);
  // Moves the changes of another part here. Requires: no record is in both.
  void take_from(PendingWrites& other);
  // Encodes the changes in the order of their keys, and forgets them.
  std::vector<RecordWrite> take(const Codec& codec);

 private:
  std::map<std::string, std::optional<StateRecord>> by_key_;  // nullopt: deleted
};

}  // namespace brigade::node
