// A leader's side of the slot protocol: it answers requests and settlements from SlotOwner, and
// takes the tokens of a limit that also has a rate from OwnedBuckets (protocol 9).
//
// Threads: single-threaded (owner: ShardLeader).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "node/features/bans/leader/ban_gate.h"
#include "node/features/slots/leader/slot_recovery.h"
#include "node/features/slots/owner/slot_owner.h"
#include "node/features/waiting/leader/queue_server.h"
#include "node/leader/leader_context.h"
#include "node/leader/recent_ids.h"
#include "node/leader/repeated_requests.h"
#include "node/owner/owned_buckets.h"

namespace brigade::node {

class SlotServer {
 public:
  // The leader's other parts that have a say in a request.
  struct Deciders {
    OwnedBuckets& buckets;
    BanGate& bans;
    RepeatedRequests& repeated;
    QueueServer& queues;  // is not used before the first request
  };
  // `context` and the deciders must outlive this.
  SlotServer(const LeaderContext& context, const Deciders& deciders, const Handover* handover,
             Instant now);

  // Whether the request is for this class, and not for the buckets alone.
  [[nodiscard]] static bool decides(const DecisionRequest& request, const ConfigRecord* policy) {
    return request.slot.wanted && SlotOwner::has_slots(policy, request.ledger.key) &&
           !policy->spec.exempt;
  }

  // ---- requests ----

  // Answers the request. Returns false if its tokens must wait for the log.
  // Requires: decides() and authority. `spec` is the key's policy.
  bool decide(NodeId from, const DecisionRequest& request, const bucket::LimitSpec& spec,
              bool has_memory, Instant now);
  // Returns false if the settlement must be repeated later.
  bool settle(NodeId from, const SlotSettleRequest& request, Instant now);
  // Likewise.
  bool renew(NodeId from, const SlotRenewRequest& request, Instant now);
  // Ends the slot of a request that came to nothing.
  void call_off(const SettlementRequest& request, Instant now);
  void on(NodeId from, const SlotsReport& report, Instant now);
  void opens_session(NodeId node) { recovery_.ask_now(node); }
  // The requests that have no answer yet.
  [[nodiscard]] std::vector<Requester> unanswered() const;

  // ---- the log ----

  // The marks to propose now. Call applied() or refused() before there are more.
  std::optional<MarkSlots> next_marks(ShardTime stamp, Instant now);
  void applied(Instant now);
  void refused();
  void follow_limits(Instant now) { owner_.follow(now.slow); }
  void hand_over(Handover& handover, Instant now) const { owner_.hand_over(handover, now.slow); }

  // ---- turns and state ----

  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline(Instant now) const;
  [[nodiscard]] const SlotOwner& owner() const { return owner_; }
  [[nodiscard]] SlotOwner& owner() { return owner_; }
  [[nodiscard]] SlotControllers& controllers() { return owner_.controllers(); }

 private:
  void admit(NodeId from, const DecisionRequest& request, const DecisionReply& tokens,
             SlotPool& pool, Instant now);
  void refuse(NodeId from, const DecisionRequest& request, DecisionReply reply, Instant now);
  void send_grant(const SlotPool& pool, const Slot& slot, Ticket ticket, Instant now,
                  bool awaited_mark = false);
  void describe(const SlotPool& pool, DecisionReply& reply) const;
  void send(NodeId to, DecisionReply reply, const SlotPool* pool);
  // Ends the slots, and adds what became of their tokens to the reply.
  void end_slots(NodeId from, const SlotSettleRequest& request, const std::vector<KeyHash>& ids,
                 SlotSettleReply& reply, Instant now);
  // The same for a slot that has ended already, of which only the reservation may be left.
  void settle_late(const SlotSettleRequest& request, SlotSettleReply& reply, Instant now);
  [[nodiscard]] Settled refund(const KeyHash& id, std::optional<Tokens> actual, Instant now);
  // What the holder needs to charge an overdraft.
  [[nodiscard]] std::string key_text_of(const LedgerId& ledger) const;
  [[nodiscard]] bool is_changing(const KeyHash& id, Instant now) const;

  const LeaderContext& context_;
  OwnedBuckets& buckets_;
  BanGate& bans_;
  RepeatedRequests& repeated_;
  QueueServer& queues_;
  std::uint64_t term_;
  SlotOwner owner_;
  SlotRecovery recovery_;
  RecentIds ended_;  // settled or called off; during a recovery also names
  RecentAnswers<SlotSettleReply> settled_{base::seconds(10)};
  std::map<NodeId, SlotsEnded> to_tell_;  // leaves with this turn
  std::optional<MarkSlots> proposed_;
  bool was_refused_ = false;
  TimePoint next_marks_{};
  TimePoint next_stamp_{};
};

}  // namespace brigade::node
