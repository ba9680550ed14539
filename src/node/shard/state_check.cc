#include "node/shard/state_check.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/key_hash.h"

namespace brigade::node {

StateChecked StateCheck::look(const raft::EntryId& entry, const CheckState& check,
                              raft::ReplicaId self, const TokenStore& store, const Codec& codec) {
  StateChecked found{.at = entry.index, .replica = self};
  const auto add = [&](const StateRecord& record) {
    found.hash = base::hash_key(codec.encode(record), found.hash).low;
  };
  if (check.from == RecordPosition()) {
    was_undecided_ = std::exchange(undecided_, false);
  }
  next_ = check.from;
  if (!store.visit_records(next_, kRecords, add)) {
    next_ = {};
  }
  at_ = entry.index;
  found_.clear();
  return found;
}

void StateCheck::heard(const StateChecked& found, const raft::JointQuorum& voters) {
  if (!is_awaited(found)) {
    return;
  }
  found_.emplace(found.replica, found.hash);
  // Whether most voters have what this one has.
  const auto result = [&](std::uint64_t hash) {
    raft::Votes votes;
    for (const auto& [replica, other] : found_) {
      votes[replica] = other == hash;
    }
    return voters.result(votes);
  };
  undecided_ |= std::all_of(found_.begin(), found_.end(), [&](const auto& one) {
    return result(one.second) == raft::VoteResult::kLost;
  });
  for (const auto& [replica, hash] : found_) {
    if (result(hash) == raft::VoteResult::kWon) {
      for (const auto& [other, differs] : found_) {
        if (differs != hash) {
          wrong_.insert(other);
        }
      }
      return;
    }
  }
}

}  // namespace brigade::node
