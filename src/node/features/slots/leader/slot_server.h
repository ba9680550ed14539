// Slots: a limit with `in_flight` bounds how many requests run at once (protocol 9). This class is
// the leader's side. It answers requests, settlements and renewals from SlotOwner. If the limit
// also has a rate, a request needs a free slot first, and then its tokens from OwnedBuckets.
//
// The problem: a new leader must count the slots that are still in use, but a Raft commit for each
// slot would delay every request. So slots live in the leader's memory. The log has only a *mark*
// for each limit or key and each *holder*, the node's process that asked: the most slots that it
// may have. Marks have room to spare, so steady traffic logs nothing. The first request for an idle
// key waits for one commit.
//
// For example, with `in_flight: 10` and `hold: 30s`, a node has 4 slots under a mark of 5. It gets
// a fifth at once, and a sixth after a higher mark is logged. If the leader crashes instead, the
// next one counts 5 slots as taken, until the node lists its 4. If the node has died too, the 5 end
// after 30 s.
//
// A slot is in one of these states:
//   unmarked  It is counted, and its reply waits until a logged mark covers it.
//   granted   Its client may run. A renewal starts its `hold` again.
//   unknown   A new leader counts it from a mark, for `hold` or until the holder lists its slots.
//   ended     It was settled or cancelled, or `hold` has passed.
//
// Invariant: a slot is given only while fewer than `in_flight` are counted, in any of the first
// three states, and no holder has more granted slots than its logged mark.
//
// Other files: ../owner has the slots (slot_owner.h, slot_pool.h), ../store/slot_marks.h the marks,
// and slot_recovery.h asks the holders. ../decide/slot_client.h is the holder's side. Slots that
// adapt have their controller in features/adaptive/owner.
//
// The core: OwnerPath (leader/owner_path.cc) calls decide() as a request's take, and answer() after
// the reviews in OwnerPath::conclude. Only answer() takes the slot. In leader/shard_leader.cc,
// ShardLeader::on calls settle() and renew(), and ShardLeader::run_slots proposes next_marks().
//
// Threads: single-threaded (owner: ShardLeader).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "node/features/slots/leader/slot_recovery.h"
#include "node/features/slots/owner/slot_owner.h"
#include "node/leader/leader_context.h"
#include "node/leader/recent_ids.h"
#include "node/owner/owned_buckets.h"

namespace brigade::node {

class SlotServer {
 public:
  // `context` and `buckets` must outlive this.
  SlotServer(const LeaderContext& context, OwnedBuckets& buckets, const Handover* handover,
             Instant now);

  // Whether the request is for this class, and not for the buckets alone.
  [[nodiscard]] static bool decides(const OwnerRequest& request) {
    return request.asked.slot.wanted &&
           SlotOwner::has_slots(request.found.policy, request.asked.ledger.key) &&
           !request.spec()->exempt;
  }

  // ---- requests; the first three require decides() and authority ----

  // Returns whether another copy of the request has a slot, which answers this one too.
  bool repeats_grant(const DecisionRequest& asked, Instant now);
  // Looks for a free slot, and then takes the tokens. Nothing: those must wait for the log.
  std::optional<DecisionReply> decide(const OwnerRequest& request, bool has_memory, Instant now);
  // Takes the slot of an admitted request. The reply leaves once a mark in the log covers it.
  void answer(const OwnerRequest& request, DecisionReply reply, Instant now);
  [[nodiscard]] bool is_short_by_unknown(const KeyHash& key) const {
    return pool_of(key) != nullptr && pool_of(key)->is_short_by_unknown();
  }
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
  // What is needed to charge an excess.
  [[nodiscard]] std::string key_text_of(const LedgerId& ledger) const;

 private:
  [[nodiscard]] const SlotPool* pool_of(const KeyHash& key) const {
    const auto found = owner_.pools().find(key);
    return found == owner_.pools().end() ? nullptr : &found->second;
  }
  // Fills in the reply, whose verdict is given.
  DecisionReply refusal(const DecisionRequest& request, DecisionReply reply, Instant now);
  void send_grant(const SlotPool& pool, const Slot& slot, Ticket ticket, Instant now,
                  bool awaited_mark = false);
  void describe(const SlotPool& pool, DecisionReply& reply) const;
  void send(NodeId to, DecisionReply reply, const SlotPool* pool, Instant now);
  // Ends the slots, and adds what became of their tokens to the reply.
  void end_slots(NodeId from, const SlotSettleRequest& request, const std::vector<KeyHash>& ids,
                 SlotSettleReply& reply, Instant now);
  // The same for a slot that has ended already, of which only the reservation may be left.
  void settle_late(const SlotSettleRequest& request, SlotSettleReply& reply, Instant now);
  [[nodiscard]] Settled refund(const KeyHash& id, std::optional<Tokens> actual, Instant now);
  [[nodiscard]] bool is_changing(const KeyHash& id, Instant now) const;

  const LeaderContext& context_;
  OwnedBuckets& buckets_;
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
