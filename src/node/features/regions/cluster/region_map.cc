#include "node/features/regions/cluster/region_map.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/endian.h"

namespace brigade::node {
namespace {

// What gossip says sooner than this may be older than the silence.
constexpr base::Duration kSilentAtLeast = base::seconds(1);

}  // namespace

void RegionMap::heard(NodeId peer, base::TimePoint now) {
  const auto silent = silent_since_.find(peer);
  if (silent != silent_since_.end() && now >= silent->second + kSilentAtLeast) {
    silent_since_.erase(silent);
  }
  table_.is_current = false;
}

void RegionMap::fell_silent(NodeId peer, base::TimePoint now) {
  silent_since_[peer] = now;
  table_.is_current = false;
}

// Rendezvous hashing: a node that comes or goes moves only its own groups.
const RegionMap::Table& RegionMap::table() const {
  if (table_.is_current) {
    return table_;
  }
  const NodeConfig& self = members_.self();
  const auto is_far = [&](const auto& one) {
    return one.second.live && one.second.home.region != self.home.region;
  };
  table_ = {.is_current = true,
            .active = members_.spans_regions() || std::ranges::any_of(members_.peers(), is_far)};
  std::vector<NodeId> near{self.id};
  for (const auto& [id, peer] : members_.peers()) {
    const NodeDigest* const digest = members_.digest(id);
    if (peer.state == "alive" && peer.home.region == self.home.region &&
        (digest == nullptr || !digest->draining) && !silent_since_.contains(id)) {
      near.push_back(id);
    }
  }
  // A deputy that crashes loses its advances, and guests do that daily.
  const auto is_guest = [&](NodeId id) { return members_.is_guest(id); };
  if (!std::ranges::all_of(near, is_guest)) {
    std::erase_if(near, is_guest);
  }
  for (std::size_t group = 0; table_.active && group < kGroups; ++group) {
    table_.deputies.at(group) = std::ranges::max(near, {}, [&](NodeId id) {
      std::string bytes;
      base::append_le(bytes, id.value());
      return base::hash_key(bytes, group).low;
    });
  }
  return table_;
}

}  // namespace brigade::node
