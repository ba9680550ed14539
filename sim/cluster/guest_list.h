// What gossip tells the nodes of guests (protocol 8.11): one that is silent for a while has left,
// and is forgotten later. One that was only paused or cut off comes back.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "node/types/admin.h"

namespace brigade::sim {

struct Machine;

class GuestList {
 public:
  using Machines = std::vector<std::unique_ptr<Machine>>;

  // `machines` must outlive this.
  GuestList(const Machines& machines, base::Duration forget_after)
      : machines_(machines), forget_after_(forget_after) {}

  // The machine's process has started, or has said goodbye. Others than guests are ignored.
  void came(const Machine& machine, base::TimePoint now);
  void left(const Machine& machine, base::TimePoint now);
  // Call in every round of gossip.
  void follow(base::TimePoint now);
  [[nodiscard]] bool is_live(node::NodeId id) const {
    return guests_.contains(id) && guests_.at(id).info.live;
  }
  // Some guest runs although it counts as left, so no change of limits waits for it.
  [[nodiscard]] bool misses_one() const;

 private:
  struct Guest {
    node::MemberInfo info;
    base::TimePoint heard_at;
  };
  void tell(Guest& guest, bool live, base::TimePoint now);

  const Machines& machines_;
  base::Duration forget_after_;
  std::map<node::NodeId, Guest> guests_;
};

}  // namespace brigade::sim
