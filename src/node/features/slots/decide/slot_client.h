// A node's side of the slot protocol: it names the slots that its clients ask for, keeps the list
// of those that it holds, and settles or renews any slot at its owner (protocol 9.4).
//
// Threads: single-threaded (owner: node). Limits: those of ShardCounts, refused beyond.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>

#include "base/schedule.h"
#include "node/decide/pending_decision.h"
#include "node/features/slots/decide/held_slots.h"
#include "node/features/slots/decide/slot_pressure.h"

namespace brigade::node {

class SlotClient {
 public:
  // All must outlive this. `is_last_process`: no later one continues its list (protocol S10).
  SlotClient(const NodeContext& node, LocalLimits& limits, ReservationClient& reservations,
             std::function<bool()> is_last_process);

  // ---- acquires ----

  // Makes a request for a limit with slots ask for one.
  void prepare(PendingDecision& pending, const bucket::LimitSpec& spec,
               const AcquireRequest& request, Instant now);
  // Gives it another id, under which a request that has no slot is counted and settled.
  static void prepare_counted(PendingDecision& pending);
  // Takes the owner's answer to such a request. Returns false if it must be asked again.
  bool heard(PendingDecision& pending, const DecisionReply& reply, Instant now);
  // What a client settles an admission with that has a slot, or would have one but for `shadow`.
  [[nodiscard]] static ReservationId id_for(const PendingDecision& pending,
                                            const Decision& decision);
  // The slot is called off, and no client has heard of it.
  void release(const KeyHash& id) { held_.erase(id); }

  // ---- settlements ----

  // Answers at once, or answers `ticket` later.
  std::optional<SettleReply> settle(const SettleRequest& request, Ticket ticket, Instant now);
  void on_overdraft(ReservationClient::Charge charge) { charge_ = std::move(charge); }

  // ---- messages and turns ----

  void on(NodeId from, const SlotSettleReply& reply, Instant now);
  void on(NodeId from, const SlotsQuery& query, Instant now);
  void on(const SlotsEnded& ended);
  void on(const SlotRenewed& renewed, Instant now);
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline() const { return due_.next(); }
  [[nodiscard]] const HeldSlots& held() const { return held_; }
  [[nodiscard]] bool idle() const { return settlements_.empty(); }

 private:
  enum class Act : std::uint8_t { kSettle, kRenew, kRenewOrphan, kTrimMarks };
  struct Settlement {
    Act act = Act::kSettle;
    SlotSettleRequest request;                  // other acts use only its shard, ticket and id
    Ticket client = 0;                          // 0: it waits no longer
    std::optional<SlotsReport::One> held = {};  // by this process, until now
    TimePoint begun;
    Duration pause{0};  // until it is asked again
  };

  // Fills in the shard and the id. Returns the answer if there is nobody to ask.
  std::optional<SettleVerdict> address(const SettleRequest& request, SlotSettleRequest& out);
  // The node that took the slot is a guest that has left, or is no member at all.
  [[nodiscard]] bool is_orphan(const ReservationId& id) const;
  void begin(Settlement settlement, Instant now);
  void trim_marks(Instant now);
  void ask(Settlement& settlement, Instant now);
  void finish(const Settlement& settlement, const SlotSettleReply& reply, Instant now);

  NodeContext node_;
  LocalLimits& limits_;
  ReservationClient& reservations_;
  std::function<bool()> is_last_process_;
  HeldSlots held_;
  std::set<ShardId> marked_;  // those that may have marks above its open slots
  SlotPressure pressure_;
  std::map<Ticket, Settlement> settlements_;  // by our ticket
  ShardCounts counts_{node_.config.shards};
  base::Schedule<Ticket> due_;
  ReservationClient::Charge charge_;
};

}  // namespace brigade::node
