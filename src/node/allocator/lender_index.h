// What the leader of a shard knows of who has tokens of one spread limit: every request and report
// that reaches it says so. It names lenders to whoever asks, and says when there are no tokens
// anywhere, so that nobody asks in vain (protocol 5.4).
//
// Threads: single-threaded (owner: allocator). Memory: one entry for each node of the cluster.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "base/time.h"
#include "bucket/lease_policy.h"
#include "node/types/messages.h"

namespace brigade::node {

class LenderIndex {
 public:
  // Peers named in one answer, and told of tokens that turned up.
  static constexpr std::size_t kNamedMost = 16;
  static constexpr std::size_t kToldMost = 4;

  void heard(NodeId node, const bucket::BucketState& state, base::TimePoint now) {
    known_[node] = {.state = state, .at = now};
  }

  // The node has this besides, before it says so itself.
  void granted(NodeId node, const GrowShare& grow, base::TimePoint now);

  struct Question {
    NodeId from;
    Rate rate;                // of the limit
    Tokens unit;              // peers with less are of no use
    bool load_moved = false;  // the requester's load has just jumped
    // More is asked for than there is, and the requester has its fair share: it waits for its own.
    bool served = false;
    bucket::Reserves reserves = {};
  };
  // Adds who has tokens, most first, and whether nobody does.
  void answer(const Question& question, base::TimePoint now, LeaseReply& reply);
  // This node has tokens to spare: who was sent away lately, and is told now.
  std::vector<NodeId> found_at(NodeId node, Rate rate, base::TimePoint now);
  [[nodiscard]] PeerBucket bucket_of(NodeId node, base::TimePoint now) const;
  void forget(const std::function<bool(NodeId)>& gone);

 private:
  struct Known {
    bucket::BucketState state;
    base::TimePoint at;
  };
  std::map<NodeId, Known> known_;
  std::map<NodeId, base::TimePoint> sent_away_;
};

}  // namespace brigade::node
