// V of protocol 2.3: for each bucket, the virtual queue of everything that was admitted or charged.
// Checks at each admission that the bucket is not in debt (protocol 6.12), and passes the admission
// to the checkers of windows and lowerings.
//
// A strict limit takes tokens when its entry is stamped, and may answer seconds later. Its costs
// count from the moment at which the request was made, as in a client's own check (protocol 2.2).
// That is never later than the stamp, so the bound needs no slack.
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
  // Counts a request that was made at `asked` and is admitted now.
  void spent(const Bucket& bucket, Tokens cost, TimePoint asked);
  // Counts what was taken of a cost that was known only afterwards.
  void charged(const Bucket& bucket, Tokens cost, TimePoint asked);
  // Notes tokens that an owner took, apart from spent() and charged(): for a reservation, a request
  // that was given up, or one that is counted already.
  void note_taken(const Bucket& bucket, Tokens cost) { taken_[bucket] += cost; }
  // All that was ever taken of the bucket. Refunds are not subtracted.
  [[nodiscard]] const Tokens& taken(const Bucket& bucket) { return taken_[bucket]; }
  // The reference stays valid.
  [[nodiscard]] VirtualQueue& queue(const Bucket& bucket) { return queues_[bucket]; }

 private:
  void add(const Bucket& bucket, Tokens cost, TimePoint asked);
  void check_debt(const Bucket& bucket);

  Scene& scene_;
  const KnownLimits& limits_;
  WindowChecker& windows_;
  LoweringChecker& lowerings_;
  std::map<Bucket, VirtualQueue> queues_;
  std::map<Bucket, Tokens> taken_;
  // What was charged afterwards in this event: it may have been after an admission that is seen
  // later.
  std::map<Bucket, std::pair<TimePoint, Tokens>> charged_now_;
};

}  // namespace brigade::sim
