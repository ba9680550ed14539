// The open slots that this process was granted, for a new leader who asks (protocol 9.5).
//
// Threads: single-threaded (owner: SlotClient). Limits: a slot is listed for its `hold` at most,
// and takes memory for a few seconds more.
// All times are on the slow line.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/key_map.h"
#include "node/cluster/node_config.h"
#include "node/types/messages.h"

namespace brigade::node {

class HeldSlots {
 public:
  // Continues the holder of `config.held_slots`, if there is one.
  HeldSlots(const NodeConfig& config, TimePoint now);

  // Names this holder among those of its node.
  [[nodiscard]] std::uint64_t boot() const { return boot_; }

  // Lists a granted slot. Returns false if this process has already sent its list to a later
  // leader, which therefore does not count the slot: then it must not be used.
  bool add(const DecisionRequest& request, const SlotAnswer& grant, TimePoint now);
  enum class Renewal : std::uint8_t { kListed, kUnknown, kOutdated };
  // Lists the slot for longer. kOutdated: a later leader was told of its old end.
  Renewal renew(const SlotRenewed& renewed, TimePoint now);
  // Returns the slot if it was listed.
  std::optional<SlotsReport::One> erase(const KeyHash& id);
  void expire(TimePoint now);
  SlotsReport report(const SlotsQuery& query, TimePoint now);
  // The slots of all shards.
  [[nodiscard]] SlotsReport all(TimePoint now) const;

 private:
  struct Held {
    ShardId shard;
    SlotsReport::One listed;
    TimePoint since;
    TimePoint ends;

    [[nodiscard]] SlotsReport::One as_of(TimePoint now) const;
  };

  // Null: it is not listed.
  [[nodiscard]] Held* find(const KeyHash& id);

  Drift drift_;
  Bug bug_;
  std::uint64_t boot_;
  base::KeyMap<Held> slots_;
  TimePoint ended_{};  // those that end until then are no longer listed
  TimePoint next_sweep_{};
  std::map<ShardId, std::uint64_t> reported_to_;  // the latest term that has asked
};

}  // namespace brigade::node
