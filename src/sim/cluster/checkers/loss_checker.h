// Checks what a change of leader costs a prepaid bucket (protocol 6.3 and 6.4).
#pragma once

#include <map>
#include <optional>

#include "sim/cluster/checkers/cluster_view.h"

namespace brigade::sim {

class LossChecker {
 public:
  LossChecker(Scene& scene, const ClusterView& view) : scene_(scene), view_(view) {}

  void check(const Watched& one);
  // The key's terms changed or it was reset, so its next level cannot be compared with the last.
  void forget(const Bucket& bucket) { last_leaders_.erase(bucket); }

 private:
  // What a slow key's last leader had of it.
  struct LastLeaderView {
    raft::Term term;
    node::Version version;
    node::ShardTime stamp;  // the shard's time by its clock
    raft::Index applied;
    Tokens left;
  };

  [[nodiscard]] std::optional<Tokens> logged_since(const node::Replica& replica, raft::Index index,
                                                   const node::LedgerId& id) const;

  Scene& scene_;
  const ClusterView& view_;
  std::map<Bucket, LastLeaderView> last_leaders_;
};

}  // namespace brigade::sim
