// What a shard's leader counts and claims of `--memory-max` (protocol 6.17).
//
// Threads: single-threaded (owner: ShardLeader).
#pragma once

#include "node/leader/leader_context.h"
#include "node/owner/owned_buckets.h"

namespace brigade::node {

class LeaderMemory {
 public:
  // All must outlive this.
  LeaderMemory(const LeaderContext& context, OwnedBuckets& owned, const SlotOwner& slots)
      : context_(context), owned_(owned), slots_(slots) {}

  // Adds what the leader keeps besides the store.
  void add_use(MemoryUse& use) const;
  // These take the memory that the request needs, and return false if there is none.
  bool claim_strict_key(const OwnerRequest& request);
  bool claim_slot(const OwnerRequest& request);

 private:
  bool claim_window_entry(const OwnerRequest& request);

  const LeaderContext& context_;
  OwnedBuckets& owned_;
  const SlotOwner& slots_;
};

}  // namespace brigade::node
