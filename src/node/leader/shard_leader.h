// The work of a shard's leader: sessions and shares, decisions of every kind of limit that has an
// owner, changes of limits, and the handover to the next leader.
//
// A ShardLeader exists from the application of its term's first entry to the end of that term, so
// nothing of it has to be reset.
//
// Threads: single-threaded (owner: Replica).
#pragma once

#include <cstddef>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "node/features/adaptive/leader/reported_limits.h"
#include "node/leader/accepted_commands.h"
#include "node/leader/change_queue.h"
#include "node/leader/leader_context.h"
#include "node/leader/owner_path.h"
#include "node/leader/proposals.h"
#include "node/leader/read_rounds.h"
#include "node/owner/owned_buckets.h"
#include "node/owner/strict_batches.h"
#include "node/types/actions.h"
#include "node/types/key_request.h"

namespace brigade::node {

class ShardLeader {
 public:
  // `handover` is the entry directly before the term's first, if it is one. `held` came while the
  // election was undecided.
  ShardLeader(const LeaderContext& context, const Handover* handover, const WallClock& clock,
              HeldRequests held, Instant now);
  ShardLeader(const ShardLeader&) = delete;
  ShardLeader& operator=(const ShardLeader&) = delete;
  // Answers every request that still waits. Call before destroying this.
  void stop();

  // ---- requests ----

  // Messages that are not named below are for the sessions.
  template <class Message>
  void on(NodeId from, const Message& message, Instant now) {
    if constexpr (std::is_same_v<Message, OpenSessionRequest>) {
      slots_.opens_session(from);
    }
    if (!rotating()) {
      sessions_.on(from, message, now.slow, context_.work);
    }
  }
  void on(NodeId from, const ProposeRequest& submit, Instant now);
  void on(NodeId from, const DecisionRequest& request, Instant now) {
    path_.on(from, request, now);
  }
  void on(NodeId from, const SettlementRequest& request, Instant now);
  void on(NodeId from, const SlotSettleRequest& request, Instant now);
  void on(NodeId from, const SlotRenewRequest& request, Instant now);
  void on(NodeId from, const LastMarksRequest& request, Instant now);
  void on(NodeId from, const SlotsReport& report, Instant now) { slots_.on(from, report, now); }
  void on(NodeId from, const QueueUpdate& update, Instant now) { queues_.on(from, update, now); }
  void on(NodeId from, const BackupRequest& request, Instant now);
  void on(NodeId from, const UsageRequest& request, Instant now);
  void on(NodeId from, const AdaptReports& reports, Instant now) {
    reported_.on(from, reports, now.slow, context_.work.sends);
  }
  // Leases of keys. Unanswered while this leader has no authority.
  void on(NodeId from, const LeaseRequest& request, Instant now);
  void on(NodeId from, const LeaseReturn& back, Instant now);
  // As OwnerPath::decide_at_once().
  std::optional<DecisionReply> decide(const KeyRequest& take, Instant now) {
    return path_.decide_at_once(take, now);
  }
  void expect_waiter(const LedgerId& ledger) { queues_.expect(ledger); }
  // Adds to the answer of this node's own bucket who else has tokens.
  void add_lender_hints(NodeId from, const LeaseRequest& request, LeaseReply& reply, Instant now) {
    sessions_.shares().asked(from, request, now.slow, reply);
  }

  // ---- the log ----

  // Refused during a rotation: nothing may follow a Handover.
  void propose(Command command, Instant now) { propose(std::move(command), {}, now); }
  // Takes what Raft says of proposals and read rounds.
  void hear(const raft::Actions& actions, Instant now);
  // Call before each entry is applied. Returns what waits for it, for applied() or refuse().
  [[nodiscard]] Proposal take_proposal(const raft::EntryId& entry);
  // The store has applied the command, and had `ledgers` ledgers before.
  void applied(raft::Index index, const Command& command, Outcome outcome, const Proposal& ours,
               std::size_t ledgers, Instant now);
  // `unknown`: the entry may have had its effect, or may have it yet.
  void refuse(const Proposal& proposal, bool unknown);

  // ---- turns ----

  // Begins a read round if one is due. Call before a heartbeat, which it then replaces.
  void begin_read(Instant now);
  // Answers what can be answered, and proposes what has gathered. Then call rotate().
  void run(Instant now);
  void rotate(Instant now) { take_step(rotation_.run(now), now); }
  [[nodiscard]] base::TimePoint next_deadline(Instant now) const;
  void expire_overrides(std::int64_t wall_ms, Instant now) {
    changes_.expire_overrides(wall_ms, stamp(now), now);
  }
  void follow_calendar(const WallClock& clock, Instant now) {
    owned_.quotas().follow_clock(clock, stamp(now), now);
    bans_.follow_clock(clock);
    queues_.follow_clock(clock);
  }
  // Adds what this leader keeps besides the store.
  void add_memory_use(MemoryUse& use) const { memory_.add_use(use); }
  // Call after the node has measured its memory.
  void free_memory(Instant now);

  // ---- state ----

  [[nodiscard]] bool rotating() const { return rotation_.under_way(); }
  [[nodiscard]] Rotation& rotation() { return rotation_; }
  [[nodiscard]] const Rotation& rotation() const { return rotation_; }
  [[nodiscard]] const OwnedBuckets& owned() const { return owned_; }
  [[nodiscard]] const GivenAdvances& advances() const { return advances_; }
  [[nodiscard]] const SlotOwner& slots() const { return slots_.owner(); }
  [[nodiscard]] const QueueServer& queues() const { return queues_; }
  [[nodiscard]] SlotControllers& slot_controllers() { return slots_.controllers(); }
  // For checkers: the entries that it keeps about senders.
  [[nodiscard]] std::size_t senders() const {
    return accepted_.senders() + repeated_.senders() + advances_.senders() + reported_.senders();
  }
  // The shard's time by this leader's clock.
  [[nodiscard]] ShardTime stamp(Instant now) const { return sessions_.stamp(now.slow); }
  // Ledgers led here, and limits whose tokens are all here.
  [[nodiscard]] std::vector<PoolReport> pools(Instant now) const;
  [[nodiscard]] const ShareAllocator& shares() const { return sessions_.shares(); }
  // Adaptive limits whose controllers run here.
  [[nodiscard]] std::vector<AdaptStatus> adapting(Instant now, std::string_view only) const;
  // The services that limits of this shard watch.
  [[nodiscard]] std::vector<WatchStatus> watches(Instant now) const {
    return reported_.watches(now.slow);
  }

 private:
  // Whether the log and this leader's memory add up to what each key has used.
  [[nodiscard]] bool knows_use(Instant now);
  // Returns whether this is a late or repeated copy, which it has answered if need be.
  bool sends_back(NodeId from, const ProposeRequest& submit);
  [[nodiscard]] RoomWaits room_waits(Instant now) const { return owned_.ahead().room_waits(now); }
  [[nodiscard]] bool is_strict(std::string_view table) const;
  // Finds the bucket of a client's settlement. Returns its answer if the log has that already.
  [[nodiscard]] std::optional<Settled> address(SettlementRequest& request, Instant now) const;
  // The request names its ledger, unless no such call is known.
  void settle(NodeId from, const SettlementRequest& request, Instant now);
  void settle_as_owner(NodeId from, const SettlementRequest& request, Instant now);
  void settle_unpaid(Instant now);
  void step_unasked(const Reservation& one, CallStep step, Tokens actual, Instant now);
  void settle_lapsed(Instant now);

  void propose(Command command, Proposal proposal, Instant now);
  void answer(const Proposal& proposal, const Outcome& outcome, Instant now);
  void answer_not_here(const Proposal& proposal, bool unknown);
  // The next one of its kind may follow.
  void end(const Proposal& proposal);
  // Answers the strict requests that need no entry, and those that have waited too long for one.
  void thin_strict(Instant now);
  void flush_strict(Instant now);
  void flush_bans(Instant now);
  void flush_changes(Instant now);
  void flush_ahead(Instant now);
  [[nodiscard]] bool may_log_counters() const;
  void flush_counters(Instant now);
  [[nodiscard]] base::TimePoint counters_deadline(Instant now) const;
  // Sends the replies whose spends are logged now.
  void send_released(Instant now);
  void run_slots(Instant now);
  void finish_read(Instant now);
  void take_step(Rotation::Step step, Instant now);

  void send(NodeId to, PeerMessage message) {
    context_.work.sends.push_back({.to = to, .message = std::move(message)});
  }
  void send(NodeId to, DecisionReply reply, base::TimePoint expires = base::kNever) {
    send_in_batch(context_.work.sends, to, std::move(reply), expires);
  }

  LeaderContext context_;
  SessionServer sessions_;
  OwnedBuckets owned_;
  GivenAdvances advances_;
  BanGate bans_;
  RepeatedRequests repeated_;
  SlotServer slots_;
  ReportedLimits reported_{context_.store, context_.core.term().value()};
  QueueServer queues_;
  StrictBatches strict_;
  Rotation rotation_;
  ReadRounds rounds_;
  Proposals proposals_;
  AcceptedCommands accepted_;
  LeaderMemory memory_{context_, owned_, slots_.owner()};
  ChangeQueue changes_{context_, owned_, advances_, rotation_};
  OwnerPath path_;
  base::TimePoint next_counted_{};  // when the waiting requests of quotas are decided again
  base::TimePoint senders_swept_at_{};
  base::TimePoint next_lapses_{};
  // The settlements whose excess waits for a chunk, by id and `settler`.
  std::map<std::pair<KeyHash, std::uint64_t>, std::pair<NodeId, SettlementRequest>> unpaid_;
};

}  // namespace brigade::node
