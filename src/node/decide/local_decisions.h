// Decides about a limit that has an owner without a message: because this node is the owner, or
// from its leases and what the owner said last (protocol 5.4 and 6.1).
//
// Threads: single-threaded (owner: DecisionClient).
#pragma once

#include "node/decide/question.h"
#include "node/decide/reservation_client.h"
#include "node/features/regions/cluster/region_map.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

class LocalDecisions {
 public:
  // All must outlive this.
  LocalDecisions(const NodeContext& node, const RegionMap& regions, KeyBorrower& keys,
                 ReservationClient& reservations, const WallClock& wall_clock)
      : node_(node),
        regions_(regions),
        keys_(keys),
        reservations_(reservations),
        wall_clock_(wall_clock) {}

  // These return false if the leader must be asked. With `kept`, a reservation goes there and gets
  // no id.
  bool decide_as_owner(const Question& question, Instant now, Decision& out,
                       SettlementRequest* kept = nullptr);
  bool decide_from_leases(const Question& question, Instant now, Decision& out);
  [[nodiscard]] static bool may_use_leases(const Question& question);
  void run_keys(Instant now);

 private:
  NodeContext node_;
  const RegionMap& regions_;
  KeyBorrower& keys_;
  ReservationClient& reservations_;
  const WallClock& wall_clock_;
};

}  // namespace brigade::node
