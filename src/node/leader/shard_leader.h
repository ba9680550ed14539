// The work of a shard's leader: sessions and shares, decisions of every kind of limit that has an
// owner, changes of limits, and the handover to the next leader.
//
// A ShardLeader exists from the application of its term's first entry to the end of that term, so
// nothing of it has to be reset.
//
// Threads: single-threaded (owner: Replica). Limits: kHeldMax requests wait, for kHeldFor; others
// are dropped and repeated by their requesters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "node/leader/accepted_commands.h"
#include "node/leader/ban_gate.h"
#include "node/leader/closed_rounds.h"
#include "node/leader/given_advances.h"
#include "node/leader/leader_context.h"
#include "node/leader/proposals.h"
#include "node/leader/read_rounds.h"
#include "node/leader/reported_limits.h"
#include "node/leader/rotation.h"
#include "node/leader/slot_server.h"
#include "node/owner/owned_buckets.h"
#include "node/owner/strict_batches.h"
#include "node/types/actions.h"
#include "node/types/replica_id.h"

namespace brigade::node {

class ShardLeader {
 public:
  static constexpr std::size_t kHeldMax = 8192;
  static constexpr base::Duration kHeldFor = base::seconds(1);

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
  void on(NodeId from, const DecisionRequest& request, Instant now);
  void on(NodeId from, const SettlementRequest& request, Instant now);
  void on(NodeId from, const SlotSettleRequest& request, Instant now);
  void on(NodeId from, const SlotRenewRequest& request, Instant now);
  void on(NodeId from, const SlotsReport& report, Instant now) { slots_.on(from, report, now); }
  void on(NodeId from, const BackupRequest& request, Instant now);
  void on(NodeId from, const UsageRequest& request, Instant now);
  void on(NodeId from, const AdaptReports& reports, Instant now) {
    reported_.on(from, reports, now.slow, context_.work.sends);
  }
  // Leases of keys. Unanswered while this leader has no authority.
  void on(NodeId from, const LeaseRequest& request, Instant now);
  void on(NodeId from, const LeaseReturn& back, Instant now);
  // Decides at once, for a client of this node. Returns nothing if the request must wait, and has
  // to be sent like another node's. Requires: owned().in_authority(now).
  std::optional<DecisionReply> decide(const KeyRequest& take, Instant now) {
    // One return statement, so that the reply is not copied.
    auto reply = restoring() || advances_.has(take.key) ? std::nullopt
                 : bans_.may_concern(take) ? decide_beside_bans(copy_by_fields(take), now)
                                           : owned_.decide(take, now);
    context_.counters.decided += reply ? 1 : 0;
    return reply;
  }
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

  // Answers what can be answered, and proposes what has gathered. Then call rotate().
  void run(Instant now);
  void rotate(Instant now) { take_step(rotation_.run(now), now); }
  [[nodiscard]] base::TimePoint next_deadline(Instant now) const;
  void expire_overrides(std::int64_t wall_ms, Instant now);
  void follow_calendar(const WallClock& clock, Instant now) {
    owned_.ahead().windows().follow(clock, now);
    owned_.counters().log().windows().follow(clock, now);
    bans_.follow_clock(clock);
  }
  // Adds what this leader keeps besides the store.
  void add_memory_use(MemoryUse& use) const;
  // Call after the node has measured its memory.
  void free_memory(Instant now);

  // ---- state ----

  [[nodiscard]] bool rotating() const { return rotation_.under_way(); }
  [[nodiscard]] Rotation& rotation() { return rotation_; }
  [[nodiscard]] const Rotation& rotation() const { return rotation_; }
  [[nodiscard]] const OwnedBuckets& owned() const { return owned_; }
  [[nodiscard]] const GivenAdvances& advances() const { return advances_; }
  [[nodiscard]] const SlotOwner& slots() const { return slots_.owner(); }
  [[nodiscard]] SlotControllers& slot_controllers() { return slots_.controllers(); }
  // The shard's time by this leader's clock.
  [[nodiscard]] ShardTime stamp(Instant now) const { return sessions_.stamp(now.slow); }
  // Ledgers led here, and limits whose tokens are all here.
  [[nodiscard]] std::vector<PoolReport> pools(Instant now) const;
  [[nodiscard]] const ShareAllocator& shares() const { return sessions_.shares(); }
  // Adaptive limits whose controllers run here.
  [[nodiscard]] std::vector<AdaptStatus> adapting(Instant now) const;
  // The services that limits of this shard watch.
  [[nodiscard]] std::vector<WatchStatus> watches(Instant now) const {
    return reported_.watches(now.slow);
  }

 private:
  [[nodiscard]] bool restoring() const {
    return context_.store.meta().restore.unfinished() &&
           context_.rules.bug != Bug::kDecidedWhileRestoring;
  }
  // False during a restore, and for keys hashed with the seed from before one (protocol 11.2).
  [[nodiscard]] bool decides_keys_of(std::uint64_t seed_generation) const {
    return !restoring() && (seed_generation >= context_.store.meta().seed.generation ||
                            context_.rules.bug == Bug::kOldSeedDecided);
  }
  std::optional<DecisionReply> decide_beside_bans(const KeyRequest& take, Instant now);
  // Whether the log and this leader's memory add up to what each key has used.
  [[nodiscard]] bool knows_use(Instant now);
  void decide_or_hold(NodeId from, HeldRequest held, Instant now);
  // Returns whether it has answered that this copy cannot be decided.
  bool sends_back(NodeId from, const DecisionRequest& request, const ConfigRecord* policy,
                  Instant now);
  // Whether an earlier leader may have logged a copy of this request, and its id may be gone.
  [[nodiscard]] bool outlasts_its_id(const DecisionRequest& request, Instant now) const;
  // Returns whether this is a late or repeated copy, which it has answered if need be.
  bool sends_back(NodeId from, const ProposeRequest& submit);
  // Whether a copy from the same round of this request waits here.
  [[nodiscard]] bool holds_round_of(NodeId from, const DecisionRequest& request) const;
  // Tells the sender to ask again in a new round.
  void send_round_back(NodeId from, const DecisionRequest& request);
  // These return false if the request must wait in held_.
  bool decide_owned(NodeId from, HeldRequest& held, const ConfigRecord* policy, Instant now);
  bool decide_strict(NodeId from, const DecisionRequest& request, const bucket::LimitSpec& spec,
                     Instant now);
  // These take the memory that the request needs, and return false if there is none.
  bool claim_strict_key(const DecisionRequest& request, const bucket::LimitSpec& spec);
  bool claim_slot(const DecisionRequest& request, const bucket::LimitSpec& spec);
  bool refuses_slot_for_memory(NodeId from, const DecisionRequest& request,
                               const bucket::LimitSpec& spec, Instant now);
  [[nodiscard]] RoomWaits room_waits(Instant now) const { return owned_.ahead().room_waits(now); }
  void answer_held(Instant now);
  void wake_waiters(Instant now);
  void answer_after_change(Instant now);
  void answer_after_recall(const KeyHash& key, Instant now);
  // Nothing was taken for them: they may ask again.
  void refuse_held();

  void propose(Command command, Proposal proposal, Instant now);
  void answer(const Proposal& proposal, const Outcome& outcome, Instant now);
  void answer_not_here(const Proposal& proposal, bool unknown);
  // The next one of its kind may follow.
  void end(const Proposal& proposal);
  void flush_strict(Instant now);
  void flush_bans(Instant now);
  void flush_changes(Instant now);
  void flush_ahead(Instant now);
  [[nodiscard]] bool may_log_counters() const;
  void answer_counted(Instant now);
  void flush_counters(Instant now);
  [[nodiscard]] base::TimePoint counters_deadline(Instant now) const;
  // Sends the replies whose spends are logged now.
  void send_released(Instant now);
  void refuse_counted();
  // Whether the log may decide a strict request under this policy, which has windows.
  [[nodiscard]] bool has_logged_window(const bucket::LimitSpec& policy, const KeyHash& key,
                                       Instant now);
  void look_for_quotas(const Command& command, std::size_t ledgers);
  void convert_quotas();
  void list_counters(const CounterTables::Table& table, const UsageRequest& request,
                     std::size_t room, UsageReply& reply) const;
  void run_slots(Instant now);
  void begin_read(Instant now);
  void finish_read(Instant now);
  void take_step(Rotation::Step step, Instant now);

  template <class Reply>
  [[nodiscard]] Reply not_here(Ticket ticket, bool unknown) const {
    Reply reply;
    reply.ticket = ticket;
    reply.elsewhere = !unknown;
    reply.unknown = unknown;
    reply.leader = node_of(context_.core.leader() ? context_.core.leader() : rotation_.successor());
    return reply;
  }
  void send(NodeId to, PeerMessage message) {
    context_.work.sends.push_back({.to = to, .message = std::move(message)});
  }
  void send(NodeId to, const DecisionReply& reply, base::TimePoint expires = base::kNever) {
    send_in_batch(context_.work.sends, to, reply, expires);
  }

  LeaderContext context_;
  SessionServer sessions_;
  OwnedBuckets owned_;
  GivenAdvances advances_;
  BanGate bans_;
  ClosedRounds closed_{context_};
  SlotServer slots_;
  StrictBatches strict_;
  Rotation rotation_;
  ReadRounds rounds_;
  ShardTime began_;
  Proposals proposals_;
  AcceptedCommands accepted_;
  ReportedLimits reported_{context_.store, context_.core.term().value()};
  // Changes of limits, until nothing is under way of the keys that are led here.
  std::deque<std::pair<std::optional<Requester>, Configure>> changes_;
  base::TimePoint next_change_ = base::kNever;
  HeldRequests held_;               // for authority, or for a chunk to be logged
  HeldRequests held_for_change_;    // of their limit; nothing is logged for these meanwhile
  HeldRequests held_for_recall_;    // of their keys' advances
  HeldRequests held_for_counters_;  // for a window, a handover or authority
  base::TimePoint next_counted_{};  // when these are decided again
  bool may_lack_counters_ = true;   // some quota may have to be converted
};

}  // namespace brigade::node
