// Sends snapshots of one shard to replicas that are far behind, part by part: the next part is read
// and leaves when the receiver has the one before. So a snapshot of any size neither holds up the
// loop nor floods a link, and survives lost, doubled and reordered messages.
//
// What is sent is a copy of the store as it was at the beginning; copying it is the only step that
// takes all of it at once (0.15 s for 4 million keys).
//
// Threads: single-threaded (owner: replica). Memory: the copy, shared by receivers that began at
// the same index, and one part for each of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "node/store/token_store.h"
#include "node/types/actions.h"

namespace brigade::node {

class SnapshotSender {
 public:
  SnapshotSender(ShardId shard, const Codec& codec, std::size_t part_bytes)
      : shard_(shard), codec_(codec), part_bytes_(part_bytes) {}

  // Raft wants `install` to be sent: its receiver gets the store as it is now, which is its state
  // at `last` and under `conf`.
  void begin(const raft::Message& install, const raft::EntryId& last, const raft::ConfState& conf,
             const TokenStore& store, base::TimePoint now, std::vector<Send>& out);
  void on(const SnapshotHave& have, base::TimePoint now, std::vector<Send>& out);
  // Sends again what got no answer. What ended without the receiver's word to Raft, well or badly,
  // is reported and forgotten.
  std::vector<raft::SnapshotSent> tick(base::TimePoint now, std::vector<Send>& out);
  // Raft has moved on with the replicas of which this is true.
  void forget(const std::function<bool(raft::ReplicaId)>& gone) {
    std::erase_if(outgoing_, [&](const auto& one) { return gone(one.first); });
  }
  void clear() { outgoing_.clear(); }
  [[nodiscard]] bool idle() const { return outgoing_.empty(); }
  [[nodiscard]] base::TimePoint next_deadline() const;

 private:
  struct Outgoing {
    std::uint64_t number = 0;
    raft::ReplicaId from;
    raft::Term term;
    raft::EntryId last;
    raft::ConfState conf;
    std::shared_ptr<const TokenStore> store;  // null: all of it is read
    RecordPosition next;                      // to read
    std::string read;                         // and not acknowledged
    std::uint64_t offset = 0;                 // of that in the whole
    base::TimePoint due;                      // when something must have happened
    int tries = 0;
    bool arrived = false;
  };

  [[nodiscard]] std::shared_ptr<const TokenStore> copy_of(const TokenStore& store,
                                                          const raft::EntryId& last) const;
  void send_part(raft::ReplicaId to, Outgoing& one, base::TimePoint now, std::vector<Send>& out);

  ShardId shard_;
  const Codec& codec_;
  std::size_t part_bytes_;
  std::uint64_t last_number_ = 0;
  std::map<raft::ReplicaId, Outgoing> outgoing_;
};

}  // namespace brigade::node
