// Several limits in one acquire, all or nothing (protocol 6.10).
//
// Spread limits are taken first, and none of them is held while the request is parked. Limits with
// an owner follow, each as a reservation. They are asked at once, so each owner node gets one
// message. If any refuses, the reservations are called off, and the limits that were not asked are
// queried to report the longest wait. Parts that advances cover are taken last, so that nothing has
// to go back to an advance. So are borrowed tokens that would not fit into this node's bucket.
// Otherwise a sole strict quota is asked last, and needs no reservation. Limits that have the same
// key and one owner are asked as a joint request instead (protocol 6.30). This is one try of a
// request that may wait: Waiters does the waiting.
//
// Threads: single-threaded (owner: node). The state of a try is in its OpenRequest.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "node/decide/decision_client.h"
#include "node/decide/holds.h"
#include "node/decide/recent_refusals.h"

namespace brigade::node {

class MultiAcquires {
 public:
  // All must outlive this.
  MultiAcquires(LocalLimits& limits, DecisionClient& decisions, ReservationClient& reservations,
                SlotClient& slots, Outbox& outbox);

  // Nothing: the answer comes later.
  std::optional<Decision> acquire(OpenRequest& open, Instant now);
  // Also call it in the turn in which an admission is withdrawn (protocol 3.5).
  void abandon(Ticket ticket, Instant now);
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline(Instant now) const;
  // For checkers: what is kept here while other parts are asked for, by part; empty when nothing
  // is.
  [[nodiscard]] std::vector<ReservationId> keeping(Ticket ticket) const;

 private:
  // Why it is no request that can be decided; nullopt: it is one.
  std::optional<Decision> begin(OpenRequest& open, Instant now);
  // The part that no wait can help, if there is one. It gets its refusal.
  const RequestPart* find_hopeless(OpenRequest& open);

  // Takes the shares if it can, and goes on to the owners.
  std::optional<Decision> advance(OpenRequest& open, Instant now);
  // Takes nothing. The first spread limit that lacks tokens gets its refusal.
  RequestPart* find_short(OpenRequest& open, Instant now);
  // Takes all or none. Returns the part that refused.
  RequestPart* take_shares(OpenRequest& open, Instant now);
  bool take_share(RequestPart& part, const AcquireRequest& request, Instant now);
  // Nullopt: it waits for the tokens of the part, or for replies to its looks.
  std::optional<Decision> wait_or_refuse(OpenRequest& open, RequestPart& part, Instant now);

  std::optional<Decision> ask_owners(OpenRequest& open, Instant now);
  void find_advanced(OpenRequest& open, Instant now);
  // Takes all such parts. False: it takes none, and their owners must be asked.
  bool take_advanced(OpenRequest& open, Instant now);
  // Has all parts with an owner decided in one step. Returns the part that this node has refused as
  // their owner.
  const RequestPart* ask_jointly(OpenRequest& open, Instant now);
  // False: this node cannot decide joint_parts_ at once.
  bool take_jointly(OpenRequest& open, const RequestPart*& refused, Instant now);
  // Asks for the next parts elsewhere; the decision when there is none left, or no way to ask.
  std::optional<Decision> ask_next(OpenRequest& open, Instant now);
  // Gives back the parts that were taken too long ago, to ask for them again. False: none was.
  bool retake_stale(OpenRequest& open, Instant now);
  // Returns false if the part is refused without a message.
  bool ask(OpenRequest& open, RequestPart& part, Instant now);
  void on_part(const PendingDecision& pending, Decision decision, bool ours, Instant now);

  // What was charged is now either a reservation of the client's or used.
  Decision admit(OpenRequest& open, Instant now);
  void give_back_shares(OpenRequest& open, Instant now);
  void give_back(OpenRequest& open, Instant now);
  // Gives back all that is held. Nullopt: replies about other parts are due.
  std::optional<Decision> refuse(OpenRequest& open, const RequestPart& refused, Instant now);
  void look_at(OpenRequest& open, RequestPart& part, Instant now);
  void cancel_in_flight(OpenRequest& open, Instant now);
  Decision sum_up_refusal(const OpenRequest& open, Instant now);

  LocalLimits& limits_;
  DecisionClient& decisions_;
  ReservationClient& reservations_;
  HeldAdvances& advances_;
  Outbox& outbox_;
  Holds holds_;
  RecentRefusals refusals_;
  std::vector<DecisionClient::JointPart> joint_parts_;  // of the present call
  std::map<Ticket, OpenRequest*> under_way_;
  std::uint64_t round_ = 0;  // counts the calls of run()
};

}  // namespace brigade::node
