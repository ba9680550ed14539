// What is kept from priority classes: whoever may not spend the part f of every bucket gets at most
// (1 - f) x burst + rate x time of a shared limit in any time (protocol 6.14).
//
// The same potential as W, of the classes from which f or more is kept: V of what they were
// admitted, and Phi of what they could still spend. Room and tokens are looked at together: a part
// of the limit that holds x tokens in room for B has x - f x B for them. What is divided evenly and
// put together in any way has never more.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "sim/cluster/checkers/lease_tracker.h"
#include "sim/cluster/checkers/virtual_queue.h"

namespace brigade::sim {

class ClassChecker {
 public:
  ClassChecker(Scene& scene, const KnownLimits& limits, const ClusterView& view,
               const LeaseTracker& leases)
      : scene_(scene), limits_(limits), view_(view), leases_(leases) {}

  void spent_by(const std::string& priority, const Bucket& bucket, Tokens cost);
  void check(const Watched& one);

 private:
  [[nodiscard]] Tokens free_for(const Watched& one, bucket::Permille reserved) const;

  Scene& scene_;
  const KnownLimits& limits_;
  const ClusterView& view_;
  const LeaseTracker& leases_;
  std::map<std::pair<Bucket, std::string>, VirtualQueue> kept_from_;  // V by class
};

}  // namespace brigade::sim
