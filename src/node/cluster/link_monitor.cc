#include "node/cluster/link_monitor.h"

#include <algorithm>
#include <cmath>

namespace brigade::node {
namespace {

constexpr base::Duration kProbeEvery = base::milliseconds(500);
constexpr base::Duration kDoubtedProbeEvery = base::milliseconds(100);
// TCP needs longer than this to repeat a lost packet.
constexpr base::Duration kLateAfter = base::milliseconds(100);
constexpr std::size_t kLateSeconds = 4;
// Longer than the ends of other links take to notice and tell that theirs are late too.
constexpr int kSlowSamples = 4;
constexpr int kMendedSamples = 5;

// Its own loop may have made the answer late.
bool is_busy(const LoadReport& load) {
  return load.overloaded || base::milliseconds(std::llround(load.queue_ms)) > kLateAfter / 2;
}

}  // namespace

std::vector<NodeId> LinkMonitor::probe(base::TimePoint now) {
  std::vector<NodeId> peers;
  if (now < next_deadline()) {
    return peers;
  }
  const bool doubts =
      std::ranges::any_of(links_, [](const auto& one) { return one.second.late.any(); });
  const base::Duration every = doubts ? kDoubtedProbeEvery : kProbeEvery;
  next_probe_ = base::grid_before(now, every) + every;
  for (auto& [peer, link] : links_) {
    while (!link.probes.empty() && *link.probes.begin() + link.allowed + base::seconds(1) < now) {
      link.probes.erase(link.probes.begin());
    }
    link.probes.insert(now);
    peers.push_back(peer);
  }
  return peers;
}

bool LinkMonitor::answered(NodeId peer, base::TimePoint asked, base::TimePoint now) {
  const auto link = links_.find(peer);
  if (link == links_.end() || link->second.probes.erase(asked) == 0) {
    return false;
  }
  link->second.late[0] = link->second.late[0] || now - asked > link->second.allowed;
  return true;
}

const std::vector<NodeId>& LinkMonitor::late_peers_of(NodeId node) const {
  static const std::vector<NodeId> kNone;
  const NodeDigest* const digest = members_.digest(node);
  return node == members_.self().id ? late_peers_ : digest != nullptr ? digest->late_peers : kNone;
}

bool LinkMonitor::calls_late(NodeId node, NodeId peer) const {
  return std::ranges::count(late_peers_of(node), peer) > 0;
}

std::ptrdiff_t LinkMonitor::bad_links_of(NodeId node) const {
  return std::ranges::count_if(late_peers_of(node),
                               [&](NodeId peer) { return calls_late(peer, node); });
}

std::ptrdiff_t LinkMonitor::own_bad_links_of(NodeId node) const {
  return std::ranges::count_if(late_peers_of(node), [&](NodeId peer) {
    return calls_late(peer, node) && bad_links_of(peer) <= bad_links_of(node);
  });
}

bool LinkMonitor::matters(NodeId peer) const {
  const NodeDigest* const digest = members_.digest(peer);
  const auto link = links_.find(peer);
  return (digest != nullptr && digest->leading > 0) || calls_late(peer, members_.self().id) ||
         (link != links_.end() && link->second.late.any());
}

void LinkMonitor::observe(LoadReport& own, const std::map<NodeId, base::Duration>& peers,
                          base::TimePoint now) {
  std::erase_if(links_, [&](const auto& one) { return !peers.contains(one.first); });
  late_peers_.clear();
  for (const auto& [peer, distance] : peers) {
    Link& link = links_[peer];
    link.allowed = kLateAfter + 2 * distance;
    const auto lost = std::erase_if(link.probes, [&](auto at) { return at + link.allowed < now; });
    const NodeDigest* const digest = members_.digest(peer);
    link.late[0] = (link.late[0] || lost > 0) && !is_busy(own) &&
                   (digest == nullptr || !is_busy(digest->load));
    link.late <<= 1;
    if (link.late.count() >= kLateSeconds && late_peers_.size() < NodeDigest::kMaxLatePeers) {
      late_peers_.push_back(peer);
    }
  }
  const std::ptrdiff_t bad = own_bad_links_of(members_.self().id);
  const bool is_worse = std::ranges::any_of(
      peers, [&](const auto& one) { return own_bad_links_of(one.first) < bad; });
  against_ = is_worse == is_slow_ ? 0 : against_ + 1;
  if (against_ >= (is_slow_ ? kMendedSamples : kSlowSamples)) {
    is_slow_ = is_worse;
    against_ = 0;
  }
  own.slow_network = is_slow_;
}

}  // namespace brigade::node
