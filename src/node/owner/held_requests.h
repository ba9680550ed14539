// Requests that wait at a shard's leader.
#pragma once

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "node/owner/owner_request.h"
#include "node/types/requester.h"

namespace brigade::node {

struct HeldRequest {
  DecisionRequest request;
  base::TimePoint since;                   // slow clock
  std::size_t waits_at = 0;                // of a joint request: the part that waits
  std::vector<Screening> screenings = {};  // by part; none before its first screening

  // The parts of a joint request arrive without the fields that they share.
  static HeldRequest of(const DecisionRequest& asked, base::TimePoint now) {
    HeldRequest held{.request = asked, .since = now};
    for (DecisionRequest& other : held.request.others) {
      other.attempt = asked.attempt;
      other.attempt_age = asked.attempt_age;
      other.round = asked.round;
    }
    return held;
  }
  [[nodiscard]] Screening screening_of(std::size_t part) const {
    return part < screenings.size() ? screenings[part] : Screening();
  }
  void keep(const OwnerRequest& screened) {
    waits_at = screened.waits_at;
    screenings = {screened.screening};
    for (const OwnerRequest& other : screened.others) {
      screenings.push_back(other.screening);
    }
  }
};
using HeldRequests = std::map<std::pair<NodeId, Ticket>, HeldRequest>;

}  // namespace brigade::node
