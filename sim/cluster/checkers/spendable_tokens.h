// Phi of protocol 2.3: every token of a bucket that anybody could still spend, in the pool, in
// shares, at proxies, in leases, at its owner, in the log, or in flight between them.
//
// While it counts, it checks two rules whose breach W shows only by bad luck: nobody spends from an
// account that has ended (protocol 3.4), and a node's leases fit into its share (protocol L2).
#pragma once

#include "sim/cluster/checkers/cluster_view.h"
#include "sim/cluster/checkers/lease_tracker.h"

namespace brigade::sim {

class SpendableTokens {
 public:
  SpendableTokens(Scene& scene, const KnownLimits& limits, ClusterView& view,
                  const LeaseTracker& leases)
      : scene_(scene), limits_(limits), view_(view), leases_(leases) {}

  // A limit that changes its kind may have tokens in two places for a while.
  [[nodiscard]] Tokens all(const Watched& one) {
    return one.strictly + at_nodes(one) + at_owner(one) + in_advances(one);
  }
  // In the pool, in shares, at proxies and in leases.
  [[nodiscard]] Tokens at_nodes(const Watched& one);

 private:
  [[nodiscard]] Tokens at_owner(const Watched& one) const;
  [[nodiscard]] Tokens in_advances(const Watched& one) const;
  [[nodiscard]] Tokens at_proxies(const Watched& one);
  [[nodiscard]] static Tokens room_of(const Watched& one, node::NodeId holder);
  // What a node could spend of a bucket, and what is in flight between that and the ledger.
  [[nodiscard]] static Tokens share_tokens(const node::ShareBucket& own, const node::Share* share,
                                           Instant now);

  Scene& scene_;
  const KnownLimits& limits_;
  ClusterView& view_;
  const LeaseTracker& leases_;
};

}  // namespace brigade::sim
