// Checks the promise of `in_flight` as clients see it (protocol 9): at most so many slots are
// neither settled nor older than `hold`.
//
// A slot counts from the moment that its client hears of it. It stops counting when the client asks
// to settle it, or `hold` after the client asked for it, since no owner decided earlier than that.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "node/types/messages.h"
#include "sim/cluster/checkers/scene.h"

namespace brigade::sim {

class SlotChecker {
 public:
  // The key is empty unless the limit is per key.
  using Pool = std::pair<std::string, std::string>;

  explicit SlotChecker(Scene& scene) : scene_(scene) {}

  void asked(const Pool& pool);
  // The request that was made at `asked` has got a slot.
  void granted(const Pool& pool, node::Ticket request, TimePoint asked);
  void settled(const Pool& pool, node::Ticket request) { pools_[pool].open.erase(request); }

 private:
  struct Seen {
    std::map<node::Ticket, TimePoint> open;       // when each was asked for
    std::map<std::uint32_t, TimePoint> ceilings;  // when some replica last had this `in_flight`
    Duration hold = Duration::max();              // the shortest that any replica has had
  };

  Scene& scene_;
  std::map<Pool, Seen> pools_;
};

}  // namespace brigade::sim
