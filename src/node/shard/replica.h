// This node's replica of one shard: it drives Raft, applies the log to the token store, and sends
// and receives snapshots. While it leads, it has a ShardLeader.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/leader/shard_leader.h"
#include "node/shard/record_pages.h"
#include "node/shard/snapshot_receiver.h"
#include "node/shard/snapshot_sender.h"
#include "node/shard/state_check.h"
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
  std::size_t snapshot_part = SnapshotPart::kBytes;
  std::shared_ptr<MemoryBudget> memory = std::make_shared<MemoryBudget>();  // the node's
};

class Replica {
 public:
  Replica(ReplicaConfig config, const Codec& codec, base::Prng rng, const ReplicaState& state,
          Instant now);

  // ---- inputs; settle() afterwards ----
  // Storage made these durable.
  void persisted(std::vector<raft::Persist> persists, Instant now);
  // A message for the shard's leader. Requires: serves().
  template <class Message>
  void on(NodeId from, const Message& message, Instant now) {
    stir();
    leader_->on(from, message, now);
  }
  void on(NodeId from, const ProposeRequest& submit, Instant now);
  // May also wait for the outcome of an election. Requires: serves() or may_serve_soon().
  void on(NodeId from, const DecisionRequest& request, Instant now);
  // Null unless serves().
  [[nodiscard]] ShardLeader* leading() {
    stir();
    return leader_ ? &*leader_ : nullptr;
  }
  // Requests decided as this shard's leader, for this node and for others.
  [[nodiscard]] std::uint64_t decided() const { return totals_.decided; }
  [[nodiscard]] const BanTotals& ban_totals() const { return totals_.bans; }
  // This node drains: leadership goes to another voter that is fit for it and up to date, as soon
  // as there is one; until then this replica goes on leading. Where the process ends and no voter
  // is fit, its Handover is for whoever leads next, perhaps this replica when it is back.
  void begin_step_down(bool process_ends, Instant now);
  // Nothing of its leadership is left to hand over.
  [[nodiscard]] bool stepped_down() const {
    return !serves() || leader_->rotation().is_over() ||
           (!step_down_.process_ends && !placement_.has_successor());
  }
  // It leaves no more.
  void cancel_step_down(Instant now);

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

  // Has the calendar windows logged that have begun. Call before every settle().
  void follow_calendar(const WallClock& clock, Instant now);
  // Timers, the allocator's turn, then everything that consensus wants done.
  void settle(Instant now, Actions& out);
  [[nodiscard]] base::TimePoint next_deadline(Instant now) const;
  // It has had no input since settle(), and nothing is due. Work that nobody waits for needs no
  // deadline: every heartbeat ends the rest of its leader and followers.
  [[nodiscard]] bool rests(Instant now) const {
    return rests_until_ && now.slow < std::min(*rests_until_, state_due_);
  }

  // ---- state ----
  // Leads, has applied its term's first entry, and is at kOldestVersion or later.
  [[nodiscard]] bool serves() const { return leader_.has_value(); }
  [[nodiscard]] bool hands_over() const { return leader_ && leader_->rotation().under_way(); }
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
  [[nodiscard]] const OwnedBuckets* owned() const { return leader_ ? &leader_->owned() : nullptr; }
  // The shard's time by this leader's clock; nothing while another one leads.
  [[nodiscard]] std::optional<ShardTime> stamp(Instant now) const {
    return leader_ ? std::optional(leader_->stamp(now)) : std::nullopt;
  }
  [[nodiscard]] ReplicaReport report(Instant now) const;
  // Ledgers led here, and limits whose tokens are all here.
  [[nodiscard]] std::vector<PoolReport> pools(Instant now) const {
    return leader_ ? leader_->pools(now) : std::vector<PoolReport>();
  }
  // Adaptive limits whose controllers run here. With `only`, the slots of other limits are left
  // out.
  [[nodiscard]] std::vector<AdaptStatus> adapting(Instant now, std::string_view only = {}) const {
    return leader_ ? leader_->adapting(now, only) : std::vector<AdaptStatus>();
  }
  [[nodiscard]] std::vector<WatchStatus> watches(Instant now) const {
    return leader_ ? leader_->watches(now) : std::vector<WatchStatus>();
  }
  // Adds the slots that are owned here, and the totals of this replica's terms, by limit. With
  // `only`, it may leave out other limits.
  void add_slots(std::map<std::string, SlotsStatus>& by_limit, std::string_view only) const;
  // The last resizes of this limit's shares, as far as this replica made them, in whatever term.
  [[nodiscard]] std::vector<ShareResize> resizes(const std::string& limit, Instant now) const;
  void check_invariants() const;

 private:
  struct LastHandover {
    raft::Index index;
    Handover command;
  };

  // Every input that may leave work calls this.
  void stir() { rests_until_.reset(); }
  void apply(const std::vector<raft::Entry>& entries, Instant now, Actions& out);
  void apply_one(const raft::Entry& entry, Instant now);
  // Hands the applied state to storage, with the commit index that it needs.
  void write_state(Actions& out);
  void halt(std::string why);
  // replica_checks.cc
  // Whether it must wait for the cluster's version; then who asked for it has been told, or asks
  // again.
  bool too_new(const Requester& requester, const Command& command);
  void raise_before_serving(Instant now);
  void raise_version(const PlacementOrder& order, Instant now);
  void check_state(Instant now);
  void look_at_state(const raft::EntryId& entry, const CheckState& check, Instant now);
  void compare_state(const StateChecked& found);
  void flush_core(Instant now, Actions& out);
  void hear_core(Instant now, Actions& out);
  void keep(raft::Persist persist, Actions& out);
  // replica_conf_changes.cc
  void switch_conf(const raft::Entry& entry, Instant now);
  // replica_snapshots.cc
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
  void recall_handover();
  void send(NodeId to, PeerMessage message) {
    work_.sends.push_back({.to = to, .message = std::move(message)});
  }
  GroupWrite& write(Actions& out);

  ReplicaConfig config_;
  const Codec& codec_;
  raft::Core core_;
  TokenStore store_;
  RecordPages pages_;
  raft::Term term_;
  base::TimePoint leader_since_{};
  WallClock wall_clock_;
  StepDown step_down_;
  LeaderTotals totals_;
  ResizeLog former_resizes_;  // of its earlier terms as the leader
  HeldRequests awaiting_election_;
  std::optional<LastHandover> handover_;  // until an entry after its successor's first is applied
  std::uint64_t uncompacted_bytes_ = 0;
  // What the log can redo, and storage has not got yet: state until then, and the commit index.
  base::TimePoint state_due_ = base::kNever;
  std::size_t unwritten_bytes_ = 0;  // of the entries whose state that is
  std::optional<raft::HardState> unwritten_commit_;

  SnapshotSender snapshot_sender_;
  SnapshotReceiver snapshot_receiver_;
  bool conf_changed_ = false;  // since the last snapshot
  StateCheck check_;
  base::TimePoint next_check_{};
  bool changed_ = false;  // since the last check began
  VoterChanges placement_;
  ClusterVersion known_by_all_ = 0;  // members; zero: not known yet
  bool halted_ = false;
  std::optional<base::TimePoint> rests_until_;  // the deadline, as settle() left it
  std::string problem_;
  bool tells_problem_ = false;  // with this turn

  SessionWork work_;  // what leaves with this turn
  raft::Actions raft_;
  std::optional<ShardLeader> leader_;
};

}  // namespace brigade::node
