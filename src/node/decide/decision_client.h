// Decides about limits that have an owner: here if this node is the owner, from leases or
// advances of their keys if it has some, else by asking the leader of the bucket's shard
// (protocol 6.1).
//
// Threads: single-threaded (owner: node). Limits: ShardCounts for the decisions asked of leaders at
// once, refused beyond.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "node/decide/local_decisions.h"
#include "node/decide/pending_decision.h"
#include "node/decide/throttle_limits.h"
#include "node/features/regions/decide/held_advances.h"
#include "node/features/slots/decide/slot_client.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

class DecisionClient {
 public:
  // So many are sent to a shard that has stopped deciding, in each kPendingPatience (O4).
  static constexpr std::uint32_t kUnheardMax = 2048;

  // All must outlive this.
  struct Parts {
    LocalLimits& limits;
    KeyBorrower& keys;
    ReservationClient& reservations;
    SlotClient& slots;
    const RegionMap& regions;
    HeldAdvances& advances;
  };

  DecisionClient(const NodeContext& node, const Parts& parts);

  [[nodiscard]] HeldAdvances& advances() { return advances_; }
  [[nodiscard]] bool has_one_owner() const { return node_.config.key_seed.one_owner; }
  // Whether every leader can decide several strict parts of a joint request.
  [[nodiscard]] bool log_decides_jointly() const;
  // The node has another key seed.
  void follow_seed() { implicit_ = ThrottleLimits(node_.config.key_seed); }

  // ---- requests ----

  // These decide into `out`, which is new. False: the answer comes later, and `out` is unchanged.
  bool acquire(ServedLimit& served, const AcquireRequest& request, Ticket ticket, Instant now,
               Decision& out);
  bool throttle(const ThrottleRequest& request, Ticket ticket, Instant now, Decision& out);
  // The decision's `ban_left` is the rest of the pause.
  bool pause(const ServedLimit& served, const PauseRequest& request, Ticket ticket, Instant now,
             Decision& out);
  // Has the owner count an undecided call. Nullopt: a SettleAnswer follows.
  std::optional<SettleReply> report(const SettleRequest& request, Ticket ticket, Instant now);
  // One limit of an acquire of several.
  struct PartId {
    Ticket multi = 0;
    std::size_t index = 0;
    Ticket ticket = 0;  // a new one from the outbox, for cancel()
  };
  // Takes the part, which can be called off if it reserves or is of a strict quota. Nullopt: it
  // ends at on_part().
  std::optional<Decision> acquire_part(ServedLimit& served, const AcquireRequest& request,
                                       const PartId& part, Instant now);
  // The same without a message, if this node is the owner and can decide at once. `kept` settles
  // an admitted part.
  bool take_part_here(ServedLimit& served, const AcquireRequest& request, Instant now,
                      Decision& out, SettlementRequest& kept);
  // One limit of a joint request (protocol 6.30).
  struct JointPart {
    ServedLimit* served = nullptr;
    AcquireRequest request;  // with `reserve` if it needs a reservation
    PartId id = {};
  };
  // The trial of such a part, and its take after that, as take_part_here() does it. In shadow mode
  // a refusal admits.
  bool try_jointly(const JointPart& part, Instant now, Decision& out);
  void take_jointly(const JointPart& part, Instant now, Decision& trial, SettlementRequest& kept);
  // Sends the parts as one request. Only the first may be strict. Each ends at on_part(). False:
  // their shard takes no more requests.
  bool acquire_jointly(std::span<const JointPart> parts, Instant now);
  // For one that is refused already: what this part would be told. It takes nothing.
  // Nullopt: it ends at on_part().
  std::optional<Decision> look_at_part(const ServedLimit& served, const AcquireRequest& request,
                                       const PartId& part, Instant now);
  // Has the owner refund whatever try of this repeatable request it has billed.
  void withdraw(const ServedLimit& served, AcquireRequest request, Instant now);
  // Stops waiting for a request in flight, and calls off what it may have taken.
  void cancel(Ticket request, Instant now);
  // `ours`: it was charged for this acquire, not for another one with the same id.
  using PartDone = std::function<void(const PendingDecision&, Decision, bool ours, Instant)>;
  void on_part(PartDone done) { part_done_ = std::move(done); }
  void abandon(Ticket ticket, Instant now);

  // ---- messages and turns ----

  void on(NodeId from, const DecisionReply& reply, Instant now);
  // Somebody leads this shard: who was asked in vain is asked again.
  void new_leader(ShardId shard, Instant now);
  void run(Instant now);
  void run_keys(Instant now) { local_.run_keys(now); }
  [[nodiscard]] TimePoint next_deadline() const { return due_.next(); }
  // What a wall clock shows: when windows end.
  void wall_clock(const WallClock& clock) { wall_clock_ = clock; }
  // Leases of keys are given back, and all is settled.
  [[nodiscard]] bool holds_nothing() const {
    return reservations_.idle() && slots_.idle() && keys_.count() == 0 && advances_.empty();
  }
  // A settlement, report or charge that this node has accepted is not delivered yet.
  [[nodiscard]] bool owes_settlements() const {
    return reservations_.settling() > 0 || !slots_.idle() ||
           std::any_of(pending_.begin(), pending_.end(),
                       [](const auto& one) { return one.second.request.charge; });
  }
  // For checkers: whether a client waits for the reply with this ticket.
  [[nodiscard]] bool awaits(Ticket request) const { return pending_.contains(request); }

 private:
  using State = PendingDecision::State;
  struct InRoom {
    explicit InRoom(const PendingDecision& pending);

    TimePoint begun;
    Duration age;  // with which it entered
    ShardId shard;
    bool logged;  // it needs a commit
    bool in_memory;
  };
  // The requests that went to a shard since its last decision.
  struct Unheard {
    TimePoint since = base::kNever;
    TimePoint counted_from{};
    std::uint32_t count = 0;
  };

  // CL.THROTTLE with BAN or BLOCK.
  bool throttle_with_ban(const ThrottleRequest& request, Ticket ticket, Instant now, Decision& out);
  // What was used above a reservation.
  void charge(const ReservationClient::Overdraft& used, Instant now);
  // Decides here. False: the leader was asked.
  bool resolve(const Question& question, Ticket ticket, Instant now, Decision& out);
  // The same where this node is not the owner, or the owner cannot decide at once.
  bool decide_elsewhere(const Question& question, Ticket ticket, Instant now, Decision& out);
  // From an advance, or else as resolve() does.
  bool resolve_regional(const Question& question, Ticket ticket, Instant now, Decision& out);
  // For a request that can never fit.
  bool refuse_for_good(const ServedLimit& served, const AcquireRequest& request, Ticket ticket,
                       Instant now, Decision& out);
  [[nodiscard]] PendingDecision pending_for(const Question& question, Instant now);
  void name(PendingDecision& pending, const Question& question);
  // Asks the leader, or returns why it does not.
  std::optional<Decision> begin(PendingDecision&& pending, Instant now);
  std::optional<Decision> begin_part(const Question& question, const PartId& part, Instant now);
  void ask(PendingDecision& pending, Instant now);
  // Notes what the reply tells of the load, and of its shard.
  void note_reply(PendingDecision& pending, NodeId from, const DecisionReply& reply, Instant now);
  void leave_room(const InRoom& request, NodeId from, bool tells_load, Instant now);
  void await_new_leader(PendingDecision& pending, Instant now) const;
  void ask_at(PendingDecision& pending, TimePoint at);
  // `closed`: a leader has refused the request's round, so it charges no copy.
  void settle_doubt(const PendingDecision& pending, Decision& decision, Instant now,
                    bool closed = false);
  // Sets `repeats` if another request with its id was counted.
  Decision decision_from(PendingDecision& pending, NodeId from, const DecisionReply& reply,
                         bool& repeats, Instant now);
  void settle_refusal(const PendingDecision& pending, const DecisionReply& reply,
                      Decision& decision, Instant now);
  using Pendings = std::unordered_map<Ticket, PendingDecision>;
  Pendings::node_type take_out(Ticket ticket);
  void finish(Ticket ticket, Decision decision, bool ours, Instant now) {
    finish(take_out(ticket).mapped(), std::move(decision), ours, now);
  }
  // These three take a request that is not in `pending_`, and use it up.
  void finish(PendingDecision& pending, Decision decision, bool ours, Instant now);
  void finish_part(PendingDecision& part, NodeId from, const DecisionReply& reply, Instant now);
  void give_up(PendingDecision& pending, Instant now);
  void finish_jointly(Ticket ticket, NodeId from, const DecisionReply& reply, Instant now);
  // Parts go on by themselves, each as a reservation.
  void ask_alone(PendingDecision& part, Instant now);
  void disband(PendingDecision& joint, Instant now);
  // Answers whoever waits for the charge or the report.
  void finish_settlement(const PendingDecision& pending, const Decision& decision, Instant now);
  // Has the use of a request counted that is served without tokens. `told` is its decision.
  void count_free_use(PendingDecision&& pending, Decision told, Instant now);
  // False: the owner's refusal stands.
  bool use_leases(PendingDecision& pending, const Decision& refusal, Instant now);
  // After a reply that is not a decision.
  void ask_again(PendingDecision& pending, NodeId from, const DecisionReply& reply, Instant now);
  // `key`: as the client wrote it; empty: the limit has none. If the request `may_wait`, Waiters
  // counts its refusal.
  void count(ServedLimit& served, const Decision& decision, Tokens cost, std::string_view key,
             bool may_wait, Instant now);

  NodeContext node_;
  LocalLimits& limits_;
  KeyBorrower& keys_;
  ReservationClient& reservations_;
  SlotClient& slots_;
  const RegionMap& regions_;
  HeldAdvances& advances_;
  PartDone part_done_;
  ThrottleLimits implicit_;
  Pendings pending_;                         // by our ticket
  ShardCounts counts_{node_.config.shards};  // of those
  base::Schedule<Ticket> due_;
  std::unordered_map<Ticket, Ticket> pending_of_;  // by the client's, or by a part's former one
  std::map<Ticket, InRoom> given_up_;              // their leaders still work on them
  std::vector<Unheard> unheard_;                   // by shard
  std::uint64_t copies_ = 0;                       // sent to leaders
  WallClock wall_clock_;
  LocalDecisions local_{node_, regions_, keys_, reservations_, wall_clock_};
};

}  // namespace brigade::node
