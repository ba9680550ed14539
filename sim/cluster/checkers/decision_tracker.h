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
  // The log has applied a settlement, which may give a strict limit's admission back.
  void applied(const node::StrictSettle& settle);
  // Whether a request that this node made at `asked` may be counted already. If its answer is lost
  // and the node becomes the leader, it answers the request itself without charging it again.
  [[nodiscard]] bool may_be_counted(node::NodeId requester, const Bucket& bucket,
                                    TimePoint asked) const;

 private:
  struct Asked {
    Bucket bucket;
    Tokens cost;
    bool charge = false;
    node::KeyHash id = {};
    TimePoint at;  // of its first send
    bool counted = false;
  };
  // A strict limit's answer that its requester may still give back.
  struct RefundableAnswer {
    node::KeyHash id;
    Bucket bucket;
    VirtualQueue::Entry entry;
  };

  void note_request(node::NodeId from, const node::DecisionRequest& request);
  void note_reply(node::NodeId to, const node::DecisionReply& reply);
  void note_told(RefundableAnswer told);

  Scene& scene_;
  const KnownLimits& limits_;
  Admissions& admissions_;
  // Decisions asked of other nodes, by requester and its ticket.
  std::map<std::pair<node::NodeId, node::Ticket>, Asked> asked_;
  // By requester and bucket: when the newest request that is counted was made.
  std::map<std::pair<node::NodeId, Bucket>, TimePoint> newest_counted_;
  std::deque<RefundableAnswer> told_;  // the latest last
};

}  // namespace brigade::sim
