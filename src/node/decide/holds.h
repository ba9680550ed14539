// Ends a part's Hold: spends it if the request is admitted, and otherwise gives it back
// (protocol 6.10).
//
// Threads: single-threaded (owner: MultiAcquires).
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "node/decide/hold.h"
#include "node/decide/stage.h"
#include "node/features/slots/decide/slot_client.h"

namespace brigade::node {

class Holds {
 public:
  // All must outlive this.
  Holds(LocalLimits& limits, ReservationClient& reservations, SlotClient& slots)
      : limits_(limits), reservations_(reservations), slots_(slots) {}

  // These leave the part's Hold empty, which it may be already.
  void give_back(RequestPart& part, Instant now);
  // The tokens become the client's reservation, or are used.
  void spend(const OpenRequest& open, RequestPart& part, Instant now);

  // Refunds the quotas of an admission that has expired before it was sent (protocol 3.5). Call it
  // in the turn of that admission.
  void withdraw(Ticket ticket, Instant now);
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline(Instant now) const {
    return unclosed_.empty() ? base::kNever : now.slow + Duration(1);
  }

 private:
  // The quotas of an admission that may yet be withdrawn, and their costs.
  struct Unclosed {
    std::vector<std::pair<Hold::AtOwner, Tokens>> parts = {};
    TimePoint admitted;
  };

  void close(Hold::AtOwner& owned, Tokens cost, Instant now);

  LocalLimits& limits_;
  ReservationClient& reservations_;
  SlotClient& slots_;
  std::map<Ticket, Unclosed> unclosed_;
};

}  // namespace brigade::node
