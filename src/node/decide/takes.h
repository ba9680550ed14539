// The last stage of a request: one try, which takes all its tokens or none. A sole part goes
// straight to this node's share or to its owner. MultiAcquires takes parts that must be held until
// the answer.
//
// Threads: single-threaded (owner: node).
#pragma once

#include "node/decide/multi_acquires.h"
#include "node/decide/stage.h"
#include "node/features/regions/decide/deputies.h"

namespace brigade::node {

class Takes {
 public:
  // All must outlive this.
  Takes(LocalLimits& limits, DecisionClient& decisions, Deputies& deputies,
        MultiAcquires& multi_acquires, ReservationClient& reservations)
      : limits_(limits),
        decisions_(decisions),
        deputies_(deputies),
        multi_acquires_(multi_acquires),
        reservations_(reservations) {}

  // kLater: the decision comes as an Answer, at the end of some turn.
  Flow enter(OpenRequest& open, Decision& out, Instant now);
  void leave(const OpenRequest& open, Decision& decision, Instant now);

  // These need no record. They decide into `out`, which is new. False: the answer comes later.
  bool take(ServedLimit& served, const AcquireRequest& request, Ticket ticket, Instant now,
            Decision& out);
  bool throttle(const ThrottleRequest& request, bool is_regional, Ticket ticket, Instant now,
                Decision& out);
  // Gives back what is being taken for the ticket.
  void cancel(Ticket ticket, Instant now);

  // The try waits for no refill any more. Returns true if that has ended it without an Answer.
  bool end_wait(OpenRequest& open);

 private:
  // As take(), but never by a deputy.
  bool take_here(ServedLimit& served, const AcquireRequest& request, Ticket ticket, Instant now,
                 Decision& out);

  LocalLimits& limits_;
  DecisionClient& decisions_;
  Deputies& deputies_;
  MultiAcquires& multi_acquires_;
  ReservationClient& reservations_;
};

}  // namespace brigade::node
