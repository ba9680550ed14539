// Checks limits whose burst changes. Each lowering starts one more virtual queue, which is judged
// by the largest burst in force since then (protocol 2.4).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/cluster/checkers/cluster_view.h"
#include "sim/cluster/checkers/virtual_queue.h"

namespace brigade::sim {

class LoweringChecker {
 public:
  LoweringChecker(Scene& scene, const KnownLimits& limits, const ClusterView& view)
      : scene_(scene), limits_(limits), view_(view) {}

  void spent(const Bucket& bucket, Tokens cost);
  // Empties the bucket's queues: an operator has reset it.
  void restart(const Bucket& bucket);
  // Notes a burst that was applied in this event. Another change may have replaced it at once.
  void note_burst(const std::string& limit, Tokens burst);
  // Checks each lowering of a bucket of which `phi` could be spent now. Returns the largest burst
  // that the bucket has ever had. `late`: its costs become known late, and could count for the
  // wrong queue, so it is judged by that burst alone.
  Tokens check(const Watched& one, Tokens phi, base::Rate rate, bool late);
  // Call after all buckets are checked.
  void end_event() { passing_.clear(); }

 private:
  struct Lowering {
    Tokens most;  // the largest burst in force since
    VirtualQueue queue;
  };
  struct Bursts {
    Tokens in_force;
    Tokens most;
    std::vector<Lowering> lowerings;
  };

  [[nodiscard]] std::optional<Tokens> burst_in_force(const Watched& one) const;

  Scene& scene_;
  const KnownLimits& limits_;
  const ClusterView& view_;
  std::map<Bucket, Bursts> bursts_;
  std::map<std::string, Tokens> passing_;  // by limit: the largest burst applied in this event
};

}  // namespace brigade::sim
