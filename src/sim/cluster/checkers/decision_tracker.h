// Follows the requests that nodes send to a shard's leader, and counts each decision in V when its
// answer leaves the leader. ReservationTracker counts the requests that reserve.
#pragma once

#include <deque>
#include <map>
#include <utility>

#include "sim/cluster/checkers/admissions.h"

namespace brigade::sim {

class DecisionTracker {
 public:
  DecisionTracker(Scene& scene, const KnownLimits& limits, Admissions& admissions)
      : scene_(scene), limits_(limits), admissions_(admissions) {}

  void sent(node::NodeId from, const node::Send& send);

 private:
  struct Asked {
    Bucket bucket;
    Tokens cost;
    bool charge = false;
    node::KeyHash id = {};
  };
  // A strict limit's answer that its requester may still give back.
  struct RefundableAnswer {
    node::KeyHash id;
    Bucket bucket;
    VirtualQueue::Entry entry;
  };
  static constexpr Duration kGivenBackWithin = base::seconds(3);

  void note_told(RefundableAnswer told);
  void note_given_back(const node::SettlementRequest& settles);

  Scene& scene_;
  const KnownLimits& limits_;
  Admissions& admissions_;
  // Decisions asked of other nodes, by requester and its ticket.
  std::map<std::pair<node::NodeId, node::Ticket>, Asked> asked_;
  std::deque<RefundableAnswer> told_;  // the latest last
};

}  // namespace brigade::sim
