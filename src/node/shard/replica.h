// This node's replica of one shard: consensus, the token store it replicates and, while it leads,
// the allocator and the buckets that it owns.
//
// Threads: single-threaded (owner: node). Limits: kHeldMax requests wait, for kHeldFor; others are
// dropped and repeated by their requesters.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/allocator/session_server.h"
#include "node/owner/owned_buckets.h"
#include "node/shard/snapshot_receiver.h"
#include "node/shard/snapshot_sender.h"
#include "node/shard/state_check.h"
#include "node/shard/strict_batches.h"
#include "node/shard/voter_changes.h"
#include "node/store/token_store.h"
#include "node/types/actions.h"
#include "node/types/replica_id.h"
#include "node/types/rules.h"
#include "raft/core.h"

namespace brigade::node {

struct ReplicaConfig {
  ShardId shard;
  std::uint32_t shards = 1;
  raft::Config raft;
  Rules rules;
  base::Duration bms_term = base::seconds(60);    // leadership moves on after this long; 0: never
  base::Duration check_every = base::seconds(5);  // that replicas compare some of their records
  ClusterVersion version = kNewestVersion;        // that this program knows
  std::uint64_t snapshot_every = 10'000;          // entries between compactions
  std::size_t snapshot_part = SnapshotSender::kPartBytes;
};

// What storage kept of one replica.
struct ReplicaState {
  raft::Restored raft;
  std::vector<StateRecord> records;
};

class Replica {
 public:
  static constexpr std::size_t kHeldMax = 8192;
  static constexpr base::Duration kHeldFor = base::seconds(1);

  Replica(ReplicaConfig config, const Codec& codec, base::Prng rng, const ReplicaState& state,
          Instant now);

  // ---- inputs; settle() afterwards ----
  // Storage made these durable.
  void persisted(std::vector<raft::Persist> persists, Instant now);
  // What is not named below is for the sessions. Requires: serves().
  template <class Message>
  void on(NodeId from, const Message& message, Instant now) {
    if (rotation_ == Rotation::kNone) {
      session_server_->on(from, message, now.slow, work_);
    }
  }
  // Adds to the answer of this node's own bucket who else has tokens. Requires: serves().
  void add_lender_hints(NodeId from, const LeaseRequest& request, LeaseReply& reply, Instant now);
  void on(NodeId from, const ProposeRequest& submit, Instant now);
  // A home or strict decision.
  void on(NodeId from, const DecisionRequest& request, Instant now);
  void on(NodeId from, const SettlementRequest& request, Instant now);
  // Leases of keys. Unanswered while this replica has no authority.
  void on(NodeId from, const LeaseRequest& request, Instant now);
  void on(NodeId from, const LeaseReturn& back, Instant now);
  // The same, at once and for this node's own client. Requires: home()->in_authority(now).
  // Nothing: it must be asked for like any other node's, and wait.
  std::optional<DecisionReply> decide(const KeyRequest& take, Instant now) {
    auto reply = owned_->decide(take, now);
    decided_ += reply ? 1 : 0;
    return reply;
  }
  // Requests decided as this shard's leader, for this node and for others.
  [[nodiscard]] std::uint64_t decided() const { return decided_; }
  void make_room(std::size_t more_keys) {
    if (owned_) {
      owned_->make_room(more_keys);
    }
  }
  // This node drains: leadership goes to another voter that is fit for it and up to date, as soon
  // as there is one; until then this replica goes on leading. Where the process ends and no voter
  // is fit, its Handover is for whoever leads next, perhaps this replica when it is back.
  void begin_step_down(bool process_ends, Instant now);
  // Nothing of its leadership is left to hand over.
  [[nodiscard]] bool stepped_down() const {
    return !serves() || rotation_ == Rotation::kOver ||
           (!process_ends_ && !placement_.has_successor());
  }
  // It leaves no more.
  void cancel_step_down(Instant now);

  // replica_conf_changes.cc
  // What other nodes' replicas say; anything may come of them.
  void received(const raft::Message& message, Instant now);
  void on(const SnapshotPart& part, Instant now);
  void on(const SnapshotHave& have, Instant now);
  // Takes the next step towards where this shard's voters should be, if it leads and none is under
  // way. True: a replica begins somewhere, or leadership moves to level the nodes.
  bool place(const PlacementOrder& order, Instant now);
  // The committed configuration has no place for this replica any more.
  [[nodiscard]] bool is_removed() const;
  // The same of another's, if that is certain: its id was placed once and is not now.
  [[nodiscard]] bool is_removed(raft::ReplicaId other) const;
  // What tells it. Requires: is_removed(other).
  [[nodiscard]] ReplicaGone removal_notice(raft::ReplicaId other) const;
  // Whether this node has a vote in the last configuration that this replica knows.
  [[nodiscard]] bool votes_with(NodeId node) const;
  // Harmless words to every voter, which whoever knows that this replica is left out answers.
  [[nodiscard]] std::vector<RaftSend> removal_probes() const;

  // The store with all entries of the log applied, whether or not they were known to be committed:
  // voters that are lost may have committed them. For a shard that goes on without those.
  [[nodiscard]] TokenStore with_whole_log() const;

  // What the wall clock shows; only ends overrides.
  void expire_overrides(std::int64_t wall_ms);
  // Has the calendar windows logged that have begun. Call before every settle().
  void follow_calendar(const WallClock& clock, Instant now);
  // Timers, the allocator's turn, then everything that consensus wants done.
  void settle(Instant now, Actions& out);
  [[nodiscard]] base::TimePoint next_deadline(Instant now) const;

  // ---- state ----
  // Leads and has applied its term's first entry.
  [[nodiscard]] bool serves() const { return session_server_.has_value(); }
  // Stands for election or has just won it: requests may wait here for the outcome.
  [[nodiscard]] bool may_serve_soon() const {
    return !halted_ &&
           (core_.role() == raft::Role::kLeader || core_.role() == raft::Role::kCandidate);
  }
  // It does nothing any more, as if its process had ended: problem() says why.
  [[nodiscard]] bool halted() const { return halted_; }
  [[nodiscard]] const std::string& problem() const { return problem_; }
  [[nodiscard]] NodeId leader() const { return halted_ ? NodeId() : node_of(core_.leader()); }
  [[nodiscard]] const raft::Core& core() const { return core_; }
  [[nodiscard]] const TokenStore& store() const { return store_; }
  [[nodiscard]] const OwnedBuckets* owned() const { return owned_ ? &*owned_ : nullptr; }
  // The shard's time by this leader's clock; nothing while another one leads.
  [[nodiscard]] std::optional<ShardTime> stamp(Instant now) const {
    return session_server_ ? std::optional(session_server_->stamp(now.slow)) : std::nullopt;
  }
  [[nodiscard]] ReplicaReport report(Instant now) const;
  // Ledgers led here, and limits whose tokens are all here.
  [[nodiscard]] std::vector<PoolReport> pools(Instant now) const;
  void check_invariants() const;

 private:
  // What waits for an entry of ours to be applied.
  struct Proposal {
    std::optional<Requester> submitted;
    std::vector<Requester> takes;  // of strict limits
    std::vector<Requester> settles;
    raft::Term term;
    bool change = false;    // of limits
    bool rotation = false;  // a Handover or its cancellation
    bool ahead = false;     // the prepaid buckets'
  };
  // A planned rotation (protocol 3.8). From the proposal of the Handover on, this leader neither
  // decides nor renews nor reclaims, until its CancelHandover is applied.
  // kOver: it said all, and nobody is there to hear it yet.
  enum class Rotation : std::uint8_t { kNone, kHandingOver, kTransferring, kCancelling, kOver };
  struct LastHandover {
    raft::Index index;
    Handover command;
  };

  void propose(Command command, Proposal proposal, Instant now);
  void refuse(const Proposal& proposal, bool unknown);
  void apply(const std::vector<raft::Entry>& entries, Instant now, Actions& out);
  void apply_one(const raft::Entry& entry, Instant now);
  void halt(std::string why);
  // replica_checks.cc
  // Whether it must wait for the cluster's version; then who asked for it has been told, or asks
  // again.
  bool too_new(const Requester& requester, const Command& command);
  void raise_version(const PlacementOrder& order, Instant now);
  void check_state(Instant now);
  void look_at_state(const raft::EntryId& entry, const CheckState& check, Instant now);
  void compare_state(const StateChecked& found);
  void answer(const Proposal& proposal, const Outcome& outcome);
  // The next one of its kind may follow.
  void end(const Proposal& proposal);
  void flush_core(Instant now, Actions& out);
  void hear_core(Instant now, Actions& out);
  void keep(raft::Persist persist, Actions& out);
  // replica_conf_changes.cc
  void switch_conf(const raft::Entry& entry, Instant now);
  void compact(Instant now, Actions& out);
  // A snapshot is only a mark until somebody needs it: the bytes of a large state would otherwise
  // be made, and kept, for nobody.
  void mark_snapshot(Instant now);
  // In place of the mark, what is applied by now.
  void send_snapshot(const raft::Message& install, Instant now);
  // A follower that is there needs entries up to this one.
  [[nodiscard]] bool lags_behind(raft::Index index) const;
  void run_snapshots(Instant now);
  void on_role(const raft::RoleChange& role, Instant now);
  void start_leading(Instant now);
  void stop_leading();
  void finish_read(Instant now);
  void flush_strict(Instant now);
  // The store has no calendar: adds to strict refusals when a window brings what they lack.
  void add_window_waits(const Command& command, Outcome& outcome, Instant now);
  void flush_changes(Instant now);
  void flush_ahead(Instant now);
  void begin_read(Instant now);
  void decide_or_hold(NodeId from, HeldRequest held, Instant now);
  void answer_held(Instant now);
  void answer_after_change(Instant now);
  // Nothing was taken for them: they may ask again.
  void refuse_held();
  [[nodiscard]] base::TimePoint term_end(Instant now) const;
  void rotate(Instant now);
  void begin_rotation(Instant now);
  void rotation_applied(const Command& command, Instant now);
  void cancel_rotation(Instant now);
  void rotation_refused(Instant now);
  [[nodiscard]] bool returns_are_due(Instant now) const;
  void recall_handover();
  // Whom to ask instead of us.
  [[nodiscard]] NodeId hint() const;
  void send(NodeId to, PeerMessage message) {
    work_.sends.push_back({.to = to, .message = std::move(message)});
  }
  void send(NodeId to, const DecisionReply& reply, base::TimePoint expires = base::kNever) {
    send_in_batch(work_.sends, to, reply, expires);
  }
  // `unknown`: something may have happened, or may yet.
  template <class Reply>
  [[nodiscard]] Reply not_here(Ticket ticket, bool unknown) const;
  GroupWrite& write(Actions& out);

  ReplicaConfig config_;
  const Codec& codec_;
  raft::Core core_;
  TokenStore store_;
  std::optional<SessionServer> session_server_;
  std::optional<OwnedBuckets> owned_;
  WallClock wall_clock_;
  base::TimePoint leader_since_{};
  std::uint64_t decided_ = 0;
  base::TimePoint next_rotation_ = base::kNever;
  base::TimePoint returns_until_{};
  raft::Term term_;

  std::uint64_t next_ticket_ = 1;
  std::map<std::uint64_t, Proposal> proposed_;  // by ticket, not accepted yet
  std::map<raft::Index, Proposal> accepted_;
  // The read round under way: it confirms the owner's authority, and that renewals may be answered.
  struct Round {
    std::uint64_t ticket = 0;
    Instant started;
    bool confirmed = false;
  };
  std::optional<Round> round_;
  base::TimePoint next_home_round_{};
  base::TimePoint next_session_round_{};

  // Changes of limits, until nothing is under way of the keys that are led here.
  std::deque<std::pair<std::optional<Requester>, Configure>> changes_;
  base::TimePoint next_change_ = base::kNever;
  StrictBatches strict_;
  HeldRequests held_;             // for leadership, for authority, or for a chunk to be logged
  HeldRequests held_for_change_;  // of their limit; nothing is logged for these meanwhile

  Rotation rotation_ = Rotation::kNone;
  raft::ReplicaId successor_;
  bool leaving_ = false;
  bool process_ends_ = false;
  std::optional<LastHandover> handover_;  // until an entry after its successor's first is applied
  std::uint64_t uncompacted_bytes_ = 0;

  SnapshotSender snapshot_sender_;
  SnapshotReceiver snapshot_receiver_;
  bool conf_changed_ = false;  // since the last snapshot
  StateCheck check_;
  base::TimePoint next_check_{};
  bool changed_ = false;  // since the last check began
  VoterChanges placement_;
  ClusterVersion known_by_all_ = 0;  // members; zero: not known yet
  bool halted_ = false;
  std::string problem_;
  bool tells_problem_ = false;  // with this turn

  SessionWork work_;  // what leaves with this turn
  raft::Actions raft_;
};

}  // namespace brigade::node
