// Probes the links to the other voters and to leaders, and finds out whether this node is reached
// worse than one of them (protocol 8.8).
//
// Threads: single-threaded (owner: node). Times are on the slow line.
#pragma once

#include <bitset>
#include <cstddef>
#include <map>
#include <set>
#include <vector>

#include "node/cluster/members.h"

namespace brigade::node {

class LinkMonitor {
 public:
  // `members` must outlive this.
  explicit LinkMonitor(const Members& members) : members_(members) {}

  // Call once a second. Sets `slow_network` in `own`. `peers`: those to probe,
  // and the usual round trip to each if it is in another region.
  void observe(LoadReport& own, const std::map<NodeId, base::Duration>& peers, base::TimePoint now);
  // Whether to probe a peer that does not vote with this node: it leads, or the link is in doubt.
  [[nodiscard]] bool matters(NodeId peer) const;
  // The peers that are sent a probe now.
  std::vector<NodeId> probe(base::TimePoint now);
  // False: no probe was sent to this peer at that time.
  bool answered(NodeId peer, base::TimePoint asked, base::TimePoint now);

  [[nodiscard]] base::TimePoint next_deadline() const {
    return links_.empty() ? base::kNever : next_probe_;
  }
  // The peers whose answers are often late or lost.
  [[nodiscard]] const std::vector<NodeId>& late_peers() const { return late_peers_; }

 private:
  static constexpr std::size_t kSeconds = 10;

  struct Link {
    std::set<base::TimePoint> probes;  // that have no answer yet
    base::Duration allowed{0};
    std::bitset<kSeconds + 1> late;  // by second; the first is under way
  };

  // How many of its links both ends call late.
  [[nodiscard]] std::ptrdiff_t bad_links_of(NodeId node) const;
  // Of those, the ones whose other end has no more bad links, and so is no more likely the cause.
  [[nodiscard]] std::ptrdiff_t own_bad_links_of(NodeId node) const;
  [[nodiscard]] bool calls_late(NodeId node, NodeId peer) const;
  [[nodiscard]] const std::vector<NodeId>& late_peers_of(NodeId node) const;

  const Members& members_;
  std::map<NodeId, Link> links_;
  std::vector<NodeId> late_peers_;
  base::TimePoint next_probe_{};
  bool is_slow_ = false;
  int against_ = 0;  // samples in a row that say otherwise
};

}  // namespace brigade::node
