// One node's world: its buckets, its sessions, its replicas, and how a request finds the tokens it
// needs. Pure: time is handed in, everything that must be done comes out in Actions.
//
// This class passes requests and messages on to its parts and runs their turns:
//   RequestPath        the stages of a request         Sessions       with the shards
//   LocalLimits        buckets of spread limits        ReplicaHost    replicas of shards here
//   DecisionClient     limits with an owner            Lifecycle      draining and leaving
//   ReservationClient  what may be given back          AdminOperations
//   QuotaLimits        parts that proxies use alone    LimitReporter  outcomes and samples
//   SlotClient         slots that it holds
//
// Threads: single-threaded. Order: inputs, then settle(); every turn of the driver ends with one.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/admin/admin_operations.h"
#include "node/admin/lifecycle.h"
#include "node/admin/limit_copies.h"
#include "node/cluster/agreed_clock.h"
#include "node/cluster/lag_detector.h"
#include "node/cluster/link_monitor.h"
#include "node/cluster/overload_detector.h"
#include "node/decide/quota_limits.h"
#include "node/decide/request_path.h"

namespace brigade::node {

class Node {
 public:
  // `codec` must outlive the node.
  Node(NodeConfig config, const Codec& codec, base::Prng rng, Instant now);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;
  ~Node();

  // ---- the data path ----
  // Decides, or parks the request and returns nullopt; its Answer{ticket} comes out of a settle().
  std::optional<Decision> acquire(const AcquireRequest& request, Ticket ticket, Instant now) {
    return path_.acquire(request, ticket, now);
  }
  std::optional<Decision> acquire_all(std::span<const AcquireRequest> requests, Ticket ticket,
                                      Instant now) {
    return path_.acquire_all(requests, ticket, now);
  }
  std::optional<Decision> throttle(const ThrottleRequest& request, Ticket ticket, Instant now) {
    return path_.throttle(request, ticket, now);
  }
  // Settles at once, or lets a shard's leader or the node that keeps the reservation, and answers
  // SettleAnswer{ticket} out of a settle().
  std::optional<SettleReply> settle_reservation(const ReservationId& id, Tokens actual,
                                                Ticket ticket, Instant now) {
    return settle_reservation({.id = id, .actual = actual}, ticket, now);
  }
  // The same, also for a slot by its name and with an outcome.
  std::optional<SettleReply> settle_reservation(const SettleRequest& request, Ticket ticket,
                                                Instant now);
  // How admitted requests ended. Returns false unless the limit takes reports.
  bool report(std::string_view limit, std::span<const Completion> ended, Instant now) {
    return ceilings_.report(limit, ended, now) || reporter_.report(limit, ended, now);
  }
  void report_gate(std::string_view limit, const adapt::GateReport& gate,
                   const GateRefusals& refusals, Instant now) {
    ceilings_.report(limit, gate, now);
    if (gate.refused > 0) {
      history_.note_gate(limit, refusals, now);
    }
  }
  // A proxy wants a part of a limit to use by itself, or tells how it goes.
  AssignmentReply assign(const AssignmentRequest& request, Instant now) {
    return quotas_.assign(request, now);
  }
  // It does so no more; what it has counts until its time is over.
  void end_assignment(std::string_view limit, ProxyId proxy, Instant now) {
    quotas_.leave(limit, proxy, now);
  }
  // The verdict that acquire() would give at once, if that is_mistake().
  [[nodiscard]] std::optional<Verdict> mistake_in(const AcquireRequest& request) {
    const auto refusal = limits_.refusal(limits_.find(request.limit), request);
    return refusal && is_mistake(*refusal) ? refusal : std::nullopt;
  }
  // Nobody waits for this ticket any more.
  void abandon(Ticket ticket, Instant now) { path_.abandon(ticket, now); }
  // Counts a call that its client holds, until it is abandoned. See HeldCalls::add.
  bool hold(std::span<const AcquireRequest> requests, Ticket ticket, Instant now) {
    return waiters_.held().add(requests, ticket, now.slow);
  }
  // Like an acquire. If it is decided, `ban_left` is the rest of the pause. kBadRequest: the limit
  // has no `max_pause`.
  std::optional<Decision> pause(const PauseRequest& request, Ticket ticket, Instant now);
  // From 1 on, the driver should hold further requests back (protocol O1).
  [[nodiscard]] double room_taken(Instant now) {
    return config_.rules.bug == Bug::kRoomUnlimited ? 0 : outbox_.backpressure().fill(now.slow);
  }

  // ---- inputs ----
  // A replica that storage kept, or that this node founds.
  void add_replica(const ReplicaConfig& config, const ReplicaState& state, Instant now) {
    replica_host_.add(config, state, now);
  }
  [[nodiscard]] ReplicaConfig replica_config(ShardId shard, raft::ReplicaId self) const;
  // Storage kept the tombstone of a replica that was removed.
  void had_replica(ShardId shard, raft::ReplicaId id) { replica_host_.had(shard, id); }
  void received(NodeId from, const PeerMessage& message, Instant now);
  void received(ShardId shard, const raft::Message& message, Instant now) {
    replica_host_.received(shard, message, now);
  }
  // These writes are durable.
  void persisted(GroupWrite write, Instant now) { replica_host_.persisted(std::move(write), now); }
  void seen(const MemberInfo& peer, Instant now);
  void forgotten(NodeId peer);
  void heard(NodeId peer, const NodeDigest& digest, Instant now);
  // A sample of the load monitoring agent; offered load and pressure are the node's own findings.
  void loaded(const LoadReport& load, Instant now);
  // A sample of a service that this node watches.
  void watched(std::string_view service, const WatchSample& sample, Instant now) {
    reporter_.watched(service, sample, now);
    ceilings_.sampled(service, sample, now);
  }
  // A sample of this node's machine or container. Call every second, and four times a second
  // while needs_samples().
  void sampled(const adapt::ServiceLoad& server, Instant now) {
    ceilings_.sampled({}, {.problem = {}, .load = server}, now);
  }
  [[nodiscard]] bool has_ceilings() const { return !ceilings_.empty(); }
  [[nodiscard]] bool needs_samples(Instant now) const { return ceilings_.are_in_use(now); }
  // What this machine's wall clock shows. The agreed time ends overrides and begins calendar
  // windows. No limit with windows is decided here before the first call.
  void wall_clock(std::int64_t wall_ms, Instant now);
  // The same, but only if that clock has jumped. Returns whether it has.
  bool notice_jump(std::int64_t wall_ms, Instant now) {
    const bool jumped = agreed_clock_.is_jump(wall_ms, now);
    if (jumped) {
      wall_clock(wall_ms, now);
    }
    return jumped;
  }
  void skip_wall_time(std::int64_t ms, Instant now) { agreed_clock_.skip(ms, now); }
  void admin(AdminRequest request, Ticket ticket, Instant now);
  // Clients of this node changed limits or overrides: every member can tell of it from now on.
  void changed(const std::vector<ChangeEvent>& changes) { admin_.changed(changes); }
  // Clean stop: refuses new requests, hands rights back, moves leaderships. For good: only an
  // operator's Drain can be undone.
  void drain() { lifecycle_.drain(true); }
  // Before a stop for good: moves the replicas to other members, and decides meanwhile.
  void vacate() { lifecycle_.vacate(); }
  void stop_vacating(Instant now) { lifecycle_.stop_vacating(now); }
  [[nodiscard]] bool may_be_relieved() const { return lifecycle_.may_be_relieved(); }
  [[nodiscard]] bool draining() const { return lifecycle_.draining(); }
  [[nodiscard]] bool leaving() const { return lifecycle_.leaving(); }
  [[nodiscard]] bool drained() const { return lifecycle_.drained(); }
  [[nodiscard]] const Lifecycle& lifecycle() const { return lifecycle_; }
  [[nodiscard]] bool left() const { return lifecycle_.left(); }
  [[nodiscard]] bool removed() const { return lifecycle_.is_removed(); }

  void settle(Instant now, Actions& out);
  [[nodiscard]] TimePoint next_deadline(Instant now) const;
  // When what was decided at once or reported since the last turn needs the next. Any other input
  // needs one at once.
  [[nodiscard]] TimePoint turn_due(Instant now) const;

  // ---- state ----
  // Every shard's leader has answered since the start, at least half of them still do, and this
  // node is neither drained nor removed.
  [[nodiscard]] bool ready(Instant now) const;
  [[nodiscard]] std::string not_ready_because(Instant now) const;
  // Whose clocks this node awaits. Empty: it has the agreed time.
  [[nodiscard]] std::string clock_wait() const;
  [[nodiscard]] NodeDigest digest(Instant now);
  // The cluster's, as far as this node's shards know; that of a new shard if it keeps none.
  [[nodiscard]] ClusterVersion version() const;
  [[nodiscard]] const NodeConfig& config() const { return config_; }
  [[nodiscard]] const Replicas& replicas() const { return replicas_; }
  // The leader that this node would forward a request to; zero when it knows none.
  [[nodiscard]] NodeId leader_of(ShardId shard) const { return outbox_.leaders().leader(shard); }
  // Requests decided here as a shard's leader, for this node and for others, since it began.
  [[nodiscard]] std::uint64_t decided() const { return replica_host_.decided(); }
  [[nodiscard]] BanTotals ban_totals() const { return replica_host_.ban_totals(); }
  [[nodiscard]] const ConfigsByName& limits() const { return limits_.configs(); }
  // If limits() lacks this name, there is no such limit.
  [[nodiscard]] bool would_know(std::string_view limit) const {
    return sessions_.knows_limits_of(ShardMap::home_of(limit, config_.shards));
  }
  // The bucket of this ledger here, if there is one.
  [[nodiscard]] const SharedLimit* bucket(const LedgerId& id) const { return limits_.bucket(id); }
  // What proxies have of this limit from here; null: nothing.
  [[nodiscard]] const QuotaShare* quota(std::string_view limit) const {
    return quotas_.find(limit);
  }
  [[nodiscard]] const WallClock& agreed_time() const { return wall_clock_; }
  // For the NodeConfig of the next process.
  [[nodiscard]] std::size_t members_expected() const { return members_.expected(); }
  [[nodiscard]] const LoadReport& load() const { return load_; }
  [[nodiscard]] const std::map<NodeId, MemberInfo>& peers() const { return members_.peers(); }
  [[nodiscard]] const NodeDigest* digest_of(NodeId peer) const { return members_.digest(peer); }
  [[nodiscard]] double refunds_dropped(std::string_view limit) {
    const ServedLimit* const served = limits_.find(limit);
    return served != nullptr ? served->refunds_dropped : 0;
  }
  [[nodiscard]] std::vector<BucketReport> buckets(Instant now) { return limits_.buckets(now); }
  // By limit: the slots of the shards that this node leads, and its totals as a leader.
  [[nodiscard]] std::vector<SlotsStatus> slots(Instant now) const;
  // The calls for a limit that clients hold at this node, of which no leader knows.
  [[nodiscard]] std::size_t held_calls(std::string_view limit) const {
    return limits_.waiting().held(limit);
  }
  // For NodeConfig::held_slots of the next process. Requires: no client is answered afterwards.
  [[nodiscard]] std::optional<SlotsReport> held_slots(Instant now) const {
    return limits_.has_seen_slots() ? slots_.held().all(now.slow) : config_.held_slots;
  }
  [[nodiscard]] const KeyBorrower& key_borrower() const { return key_borrower_; }
  [[nodiscard]] const RegionMap& regions() const { return regions_; }
  [[nodiscard]] const HeldAdvances& advances() const { return advances_; }
  [[nodiscard]] const PeerTable& peer_table() const { return limits_.peers(); }
  // For checkers: the tokens that this request would take now.
  [[nodiscard]] Tokens price(const AcquireRequest& request) const {
    return priced_.price(request).tokens;
  }
  // For checkers: whether a client here waits for the reply with this ticket.
  [[nodiscard]] bool awaits(Ticket request) const { return decisions_.awaits(request); }
  // For checkers: what an acquire of several limits keeps here while it asks for its other parts,
  // by part; empty when it does not.
  [[nodiscard]] std::vector<ReservationId> keeping(Ticket ticket) const {
    return multi_acquires_.keeping(ticket);
  }
  void check_invariants() const;

 private:
  // For the leader of a shard: if it is not here, who may lead is told.
  template <class Message>
  void to_leader(NodeId from, ShardId shard, const Message& message, Instant now);
  [[nodiscard]] LeaderHint other_leader(ShardId shard) const;
  void on(NodeId from, const RenewReply& reply, Instant now);
  void on(NodeId from, const LeaseRequest& request, Instant now);
  void on(NodeId from, const LeaseReply& reply, Instant now);
  void on(NodeId from, const LeaderHint& hint, Instant now);
  void on(NodeId from, const ClockQuery& query, Instant now);
  void on(NodeId from, const ClockReply& reply, Instant now);
  // True when that is news.
  bool note_leader(ShardId shard, NodeId leader, std::uint64_t term, Instant now);
  // Hashes keys with this seed from now on, unless a later restore has set the present one.
  void adopt(const KeySeed& seed);
  // The nodes whose wall clocks count beside its own.
  [[nodiscard]] std::vector<NodeId> clock_sources() const;
  // Those of the voters that answer probes, and how far each is.
  [[nodiscard]] std::map<NodeId, Duration> links_to(const std::set<NodeId>& voters);
  void ask_clocks(Instant now);
  void follow_agreed_time(Instant now);
  void run_replicas(Instant now, Actions& out);
  void share_memory(Instant now);
  void flush(std::vector<Send> outward, Instant now, Actions& out);

  NodeConfig config_;
  base::Prng rng_;
  Members members_;
  Replicas replicas_;
  Outbox outbox_;
  NodeContext context_;
  Sessions sessions_;
  LocalLimits limits_;
  QuotaLimits quotas_;
  KeyBorrower key_borrower_;
  ReservationClient reservations_;
  SlotClient slots_;
  RegionMap regions_;
  HeldAdvances advances_;
  DecisionClient decisions_;
  Deputies deputies_;
  MultiAcquires multi_acquires_;
  Takes takes_{limits_, decisions_, deputies_, multi_acquires_, reservations_};
  AgreedClock agreed_clock_;
  OpenRequests requests_;
  Waiters waiters_;
  LimitReporter reporter_;
  PricedRequests priced_;
  ServerCeilings ceilings_;
  ReplicaHost replica_host_;
  Lifecycle lifecycle_;
  WallClock wall_clock_;
  LoadReport load_;
  OverloadDetector overload_;
  LagDetector lag_;
  LinkMonitor links_{members_};
  DecisionHistory history_;
  RequestPath path_;
  AdminOperations admin_;
  LimitCopies limit_copies_;
};

}  // namespace brigade::node
