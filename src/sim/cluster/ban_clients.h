// Clients of limits with `ban`, and the checker of the rule of protocol 12: no request that begins
// after its key's ban is committed is admitted while that ban lasts.
//
// The checker remembers every ban that it has seen in a replica, so a ban that the cluster loses
// also breaks the rule. Worlds that use it must not reset keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "sim/cluster/world.h"

namespace brigade::sim {

class BanClients {
 public:
  struct Ask {
    std::size_t machine = 0;
    std::string limit;  // empty: CL.THROTTLE, with the numbers of `throttle`
    std::string key;
    std::int64_t cost = 1;
    Duration wait{0};
    node::ThrottleRequest throttle = {};
  };

  // Sets the world's wall clocks, and becomes its listener. `world` must outlive this.
  explicit BanClients(World& world);
  BanClients(const BanClients&) = delete;
  BanClients& operator=(const BanClients&) = delete;

  node::Ticket ask(const Ask& ask);
  [[nodiscard]] const std::optional<node::Decision>& decision(node::Ticket request) const {
    return requests_.at(request).decision;
  }

 private:
  struct Request {
    std::string key;
    std::int64_t ban_ends_ms = 0;  // of the latest committed ban when it began
    std::optional<node::Decision> decision = {};
  };

  [[nodiscard]] std::int64_t wall_ms() const;
  void note_bans(const node::Node& node);
  void decided(node::Ticket ticket, const node::Decision& decision);

  World& world_;
  TimePoint began_;
  std::map<node::Ticket, Request> requests_;
  std::map<std::string, std::int64_t> ends_ms_;  // by key; no two limits use the same key
};

}  // namespace brigade::sim
