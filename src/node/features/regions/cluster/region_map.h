// Whether the cluster spans regions, and which node of this one is the deputy of a key (protocol
// 6.25).
//
// A key's deputy depends only on its text, so one node holds a customer's advances of all limits.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include "node/cluster/members.h"

namespace brigade::node {

class RegionMap {
 public:
  // Keys are hashed to so many groups, as to shards, so that CLIENT ROUTE can list their deputies.
  static constexpr std::size_t kGroups = 64;
  using Deputies = std::array<NodeId, kGroups>;

  // `members` must outlive this.
  explicit RegionMap(const Members& members) : members_(members) {}

  // Call when gossip says anything of this peer.
  void heard(NodeId peer, base::TimePoint now);
  // The peer is no deputy until gossip has heard of it again.
  void fell_silent(NodeId peer, base::TimePoint now);

  // Whether this node decides the limit's keys in its region. `implicit`: it is CL.THROTTLE's.
  [[nodiscard]] bool is_regional(const bucket::LimitSpec& spec, bool implicit) const {
    return (implicit ? members_.self().regional_throttle && !spec.ban.enabled() : spec.regional) &&
           is_active();
  }
  // Members name several regions, and all of them know advances.
  [[nodiscard]] bool is_active() const { return table().active; }
  [[nodiscard]] std::uint64_t seed() const { return members_.self().key_seed.value; }
  [[nodiscard]] const Deputies& deputies() const { return table().deputies; }
  [[nodiscard]] NodeId deputy_of(std::string_view key) const {
    return deputies().at(base::hash_key(key, seed()).high % kGroups);
  }

 private:
  struct Table {
    bool is_current = false;
    bool active = false;
    Deputies deputies = {};
  };
  [[nodiscard]] const Table& table() const;

  const Members& members_;
  std::map<NodeId, base::TimePoint> silent_since_;
  mutable Table table_;
};

}  // namespace brigade::node
