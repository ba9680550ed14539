// Decides the requests that reach a bucket's owner as messages: it takes each past changes,
// advances and queues, and has its reply reviewed. All parts of a joint request are decided in one
// step (protocol 6.30).
//
// Threads: single-threaded (owner: ShardLeader).
#pragma once

#include <cstdint>
#include <optional>
#include <variant>

#include "node/features/bans/leader/ban_gate.h"
#include "node/features/regions/leader/given_advances.h"
#include "node/features/waiting/leader/queue_server.h"
#include "node/leader/first_refill.h"
#include "node/leader/repeated_requests.h"
#include "node/leader/waiting_requests.h"

namespace brigade::node {

class OwnerDecisions {
 public:
  // All must outlive this.
  struct Parts {
    OwnedBuckets& owned;
    GivenAdvances& advances;
    BanGate& bans;
    RepeatedRequests& repeated;
    QueueServer& queues;
  };
  OwnerDecisions(const LeaderContext& context, const Parts& parts)
      : context_(context), parts_(parts) {}

  FirstRefill& first_refill() { return first_refill_; }
  [[nodiscard]] const FirstRefill& first_refill() const { return first_refill_; }

  // All of these require the owner's authority.

  // What the request must wait for before it is decided, if anything.
  std::optional<Wait> screen(NodeId from, DecisionRequest& request, const ConfigRecord* policy,
                             Instant now);
  // Nothing: it waits for the log.
  std::optional<DecisionReply> decide(NodeId from, DecisionRequest& request,
                                      const ConfigRecord* policy, Instant now);

  // The reply to a joint request that is sent back or declined. Nothing: decide it.
  std::optional<DecisionReply> screen_others(DecisionRequest& request, const ConfigRecord* policy,
                                             bool is_strict, ShardTime stamp) const;
  // Who decides the first part of a joint request.
  enum class First : std::uint8_t {
    kOwner,
    kLog,        // which will admit it
    kLogInDoubt  // so the other parts are spared, lest they lack for other requests meanwhile (J4)
  };
  // Takes all parts or none. Of a first part for the log, the reply says only whether it is spared.
  std::variant<Wait, DecisionReply> decide_jointly(NodeId from, HeldRequest& held, First first,
                                                   Instant now);

 private:
  [[nodiscard]] KeyEngine engine_of(const DecisionRequest& part) const {
    return context_.store.engine_of(part.ledger, part.key_text, false);
  }
  bool awaits_refill(const DecisionRequest& request, const ConfigRecord* policy, Instant now);
  // Whether its trial lets the other parts be taken, if it is enforced.
  [[nodiscard]] bool passes(const DecisionRequest& part, const DecisionReply& trial) const;
  // Screens the part, and puts the reply to its trial into `out`.
  std::optional<Wait> try_part(NodeId from, DecisionRequest& part, Instant now, DecisionReply& out);
  void review(NodeId from, const DecisionRequest& request, const ConfigRecord* policy,
              DecisionReply& reply, Instant now);

  const LeaderContext& context_;
  Parts parts_;
  FirstRefill first_refill_;
};

}  // namespace brigade::node
