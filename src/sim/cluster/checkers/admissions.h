// V of protocol 2.3: for each bucket, the virtual queue of everything that was admitted or charged.
// Checks at each admission that the bucket is not in debt (protocol 6.12), and passes the admission
// to the checkers of windows and lowerings.
#pragma once

#include <map>
#include <utility>

#include "sim/cluster/checkers/lowering_checker.h"
#include "sim/cluster/checkers/virtual_queue.h"
#include "sim/cluster/checkers/window_checker.h"

namespace brigade::sim {

class Admissions {
 public:
  Admissions(Scene& scene, const KnownLimits& limits, WindowChecker& windows,
             LoweringChecker& lowerings)
      : scene_(scene), limits_(limits), windows_(windows), lowerings_(lowerings) {}

  // Lets the bucket's costs become known long after they were taken, as those of a strict limit do.
  // Requires: nothing was admitted of it yet.
  void expect_late(const Bucket& bucket) { queues_.emplace(bucket, VirtualQueue(kAppliedWithin)); }
  // Counts a request that is admitted now.
  void spent(const Bucket& bucket, Tokens cost);
  // Counts what was taken of a cost that was known only afterwards.
  void charged(const Bucket& bucket, Tokens cost);
  // The reference stays valid.
  [[nodiscard]] VirtualQueue& queue(const Bucket& bucket) { return queues_[bucket]; }

 private:
  void check_debt(const Bucket& bucket);

  Scene& scene_;
  const KnownLimits& limits_;
  WindowChecker& windows_;
  LoweringChecker& lowerings_;
  std::map<Bucket, VirtualQueue> queues_;
  // What was charged afterwards in this event: it may have been after an admission that is seen
  // later.
  std::map<Bucket, std::pair<TimePoint, Tokens>> charged_now_;
};

}  // namespace brigade::sim
