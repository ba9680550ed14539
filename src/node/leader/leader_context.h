// What a shard's leader uses of the replica that it runs on.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "node/allocator/session_server.h"
#include "node/features/slots/owner/slot_owner.h"
#include "node/owner/memory_budget.h"
#include "node/store/token_store.h"
#include "node/types/rules.h"
#include "raft/core.h"

namespace brigade::node {

// The voters that could lead the shard next.
class Successors {
 public:
  virtual ~Successors() = default;
  // Whether the node drains or leaves, and so must not be given leadership.
  [[nodiscard]] virtual bool ineligible(base::NodeId node) const = 0;
  // Whether some voter is in another region.
  [[nodiscard]] virtual bool has_far_voter() const = 0;
  // Whether this node is slow, and a majority of the voters is there and is not.
  [[nodiscard]] virtual bool is_outrun() const = 0;
  // Whether some other voter, up to date or not, may lead next.
  [[nodiscard]] virtual bool has_successor() const = 0;
  // The best voter that has all committed entries, or with `behind` also one that lacks some.
  // With `near`, only one in this node's region.
  [[nodiscard]] virtual std::optional<raft::ReplicaId> successor(bool behind, bool near) const = 0;
};

// A node's wish to lead no more. It outlasts terms.
struct StepDown {
  bool wanted = false;
  bool process_ends = false;
  base::TimePoint since;
};

// Numbers that run on from one term to the next.
struct LeaderTotals {
  std::uint64_t next_ticket = 1;  // of proposals and read rounds
  std::uint64_t decided = 0;      // requests, for this node and for others
  SlotTotalsByLimit slots;
  BanTotals bans;
};

// All references outlive the leader.
struct LeaderContext {
  ShardId shard;
  base::Duration term_length;  // leadership moves on after about this long; 0: never
  const Rules& rules;
  const Codec& codec;
  raft::Core& core;
  const TokenStore& store;
  const Successors& successors;
  const StepDown& step_down;
  LeaderTotals& totals;
  SessionWork& work;  // what leaves with this turn
  std::shared_ptr<MemoryBudget> memory;
};

}  // namespace brigade::node
