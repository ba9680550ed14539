// Decides when a leader hands its shard over, and follows the transfer (protocol 3.8).
//
// From the proposal of its Handover until its CancelHandover is applied, a leader neither decides
// nor renews nor reclaims.
//
// Threads: single-threaded (owner: ShardLeader).
#pragma once

#include <cstdint>
#include <optional>

#include "node/leader/leader_context.h"
#include "node/owner/owned_buckets.h"
#include "node/owner/strict_batches.h"
#include "node/types/replica_id.h"

namespace brigade::node {

class Rotation {
 public:
  // How often a handover or a change of limits looks whether the owners have wound down.
  static constexpr base::Duration kLookAgain = base::milliseconds(10);

  // What the leader must do next.
  enum class Step : std::uint8_t {
    kNone,
    kHandOver,  // propose a Handover
    kCancel,    // propose a CancelHandover
    kResume     // lead on
  };

  // All must outlive this.
  Rotation(const LeaderContext& context, OwnedBuckets& owned, const StrictBatches& strict,
           Instant now);

  // Call in every turn.
  [[nodiscard]] Step run(Instant now);
  // Starts the transfer, now that the Handover is applied.
  [[nodiscard]] Step handover_applied(Instant now);
  // Raft refused the Handover or its cancellation.
  [[nodiscard]] Step refused();
  // Ends the attempt and plans the next one.
  void resume(Instant now);

  // Only such a rotation, or that of a node that steps down, may go to another region.
  void begin_now(Instant now) {
    due_ = now.slow;
    ordered_ = true;
  }
  void plan_full_term(Instant now) { due_ = term_end(now); }

  [[nodiscard]] bool under_way() const { return phase_ != Phase::kNone; }
  // The Handover is logged, the process ends, and no voter is there to lead next.
  [[nodiscard]] bool is_over() const { return phase_ == Phase::kOver; }
  [[nodiscard]] base::TimePoint due() const { return due_; }
  // The voter that a rotation would hand over to; see Successors::successor().
  [[nodiscard]] std::optional<raft::ReplicaId> next_leader(bool behind) const {
    return context_.successors.successor(behind, !ordered_ && !context_.step_down.wanted);
  }
  // Names the leader, or else its successor. `unknown`: the request may have had its effect.
  template <class Reply>
  [[nodiscard]] Reply not_here(Ticket ticket, bool unknown) const {
    Reply reply;
    reply.ticket = ticket;
    reply.elsewhere = !unknown;
    reply.unknown = unknown;
    reply.leader = node_of(context_.core.leader() ? context_.core.leader() : successor_);
    return reply;
  }

 private:
  enum class Phase : std::uint8_t { kNone, kHandingOver, kTransferring, kCancelling, kOver };

  [[nodiscard]] base::TimePoint term_end(Instant now) const;
  [[nodiscard]] bool returns_are_due(Instant now) const;
  [[nodiscard]] Step cancel();

  const LeaderContext& context_;
  OwnedBuckets& owned_;
  const StrictBatches& strict_;
  Phase phase_ = Phase::kNone;
  base::TimePoint due_ = base::kNever;
  bool ordered_ = false;  // by begin_now()
  raft::ReplicaId successor_;
};

}  // namespace brigade::node
