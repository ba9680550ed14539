#include "sim/cluster/checkers/slot_checker.h"

#include <algorithm>

#include "node/types/key_space.h"

namespace brigade::sim {

// Any replica of the pool's shard may have led it, so the settings of all of them count.
void SlotChecker::asked(const Pool& pool) {
  Seen& seen = pools_[pool];
  const node::KeySpace keys(pool.first);
  const node::KeyHash key = keys.hash(pool.second);
  for (const Machine* machine : scene_.machines()) {
    if (!machine->node) {
      continue;
    }
    const node::Replicas& replicas = machine->node->replicas();
    const auto replica = replicas.find(keys.home(key, scene_.shards()));
    const node::ConfigRecord* config =
        replica == replicas.end()
            ? nullptr
            : replica->second->store().policy_of(pool.first, key, pool.second);
    if (config != nullptr && config->spec.has_slots()) {
      std::int64_t most = config->spec.in_flight;
      const auto& overrides = replica->second->store().overrides();
      if (const auto pin = overrides.find({pool.first, node::NodeId()}); pin != overrides.end()) {
        most = std::min(most, pin->second.rule.pin.value_or(Tokens::whole(most)).floor());
      }
      seen.ceilings[static_cast<std::uint32_t>(most)] = scene_.now();
      seen.hold = std::min(seen.hold, config->spec.hold);
    }
  }
}

// All open slots were open at the owner when it granted the last of them, which was after `asked`.
void SlotChecker::granted(const Pool& pool, node::Ticket request, TimePoint asked) {
  this->asked(pool);
  Seen& seen = pools_[pool];
  seen.open.emplace(request, asked);
  std::erase_if(seen.open, [&](const auto& one) { return scene_.now() - one.second > seen.hold; });
  std::uint32_t ceiling = 0;
  for (const auto& [in_flight, at] : seen.ceilings) {
    ceiling = at >= asked ? in_flight : ceiling;
  }
  if (ceiling > 0 && seen.open.contains(request) && seen.open.size() > ceiling) {
    scene_.fail(pool.first + (pool.second.empty() ? "" : " of " + pool.second) + " has " +
                std::to_string(seen.open.size()) + " slots in use, above its in_flight or pin " +
                std::to_string(ceiling) + ", at " + std::to_string(scene_.elapsed_us()) + " us");
  }
}

}  // namespace brigade::sim
