// Slots of limits with `in_flight`, as they are asked for, logged, handed over and shown
// (protocol 9).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "adapt/controller.h"
#include "node/types/rights.h"

namespace brigade::node {

// The process that asked for a slot on behalf of its client. After a clean stop, the node's next
// process is the same holder.
struct SlotHolder {
  // The boot of no process. Nobody reports this holder's slots, as if it had crashed.
  static constexpr std::uint64_t kNobody = ~std::uint64_t{0};

  NodeId node;
  std::uint64_t boot = 0;
  friend auto operator<=>(const SlotHolder&, const SlotHolder&) = default;
};

// What a DecisionRequest adds for a limit with slots. The slot gets the request's id.
struct SlotAsk {
  bool wanted = false;
  std::uint64_t boot = 0;    // of the process that asks
  KeyHash name;              // by which a proxy settles it; zero: none
  std::uint64_t tenant = 0;  // zero: none
  Duration wait{0};          // how much longer it may
};

// What a DecisionReply adds for a limit with slots.
struct SlotAnswer {
  std::uint32_t allowed = 0;  // the present limit; zero: the limit has no slots
  std::uint32_t free = 0;
  std::uint64_t term = 0;  // of the leader
  Duration hold{0};
};

struct OpenSlot {
  KeyHash id;
  KeyHash name;
  std::uint64_t tenant = 0;
  Tokens cost;
  Duration age{0};
  Duration left{0};  // it may be in use for this long, at most
};

// The most slots of one limit or key that a holder may have. Also the record that is stored.
struct SlotMark {
  LedgerId ledger;
  SlotHolder holder;
  std::uint32_t most = 0;  // zero erases the mark
  ShardTime ends{0};       // not zero: the holder gets no more, and all have ended by then
  friend bool operator==(const SlotMark&, const SlotMark&) = default;
};

// What the controller of a limit without keys has learned. Also the record that is stored.
struct LearnedSlots {
  std::string limit;
  adapt::Learned learned;
  friend bool operator==(const LearnedSlots&, const LearnedSlots&) = default;
};

// In a Handover: all slots of one limit or key.
struct HandedSlots {
  // The room in a Handover is counted in slots, which take about this much.
  static constexpr std::size_t kBytesPerSlot = 60;

  struct Held {
    SlotHolder holder;
    std::vector<OpenSlot> open;
    std::uint32_t unknown = 0;  // counted since a crash
    Duration unknown_left{0};
  };
  LedgerId ledger;
  std::vector<Held> holders;
  std::optional<adapt::State> controller = {};  // with `adapt`
  std::string key_text = {};  // if its limit has patterns, and the leader knows it
};

// What became of a limit's slots while a process led their shards.
struct SlotTotals {
  std::uint64_t taken = 0;
  std::uint64_t settled = 0;
  std::uint64_t overloaded = 0;  // of the settled ones
  std::uint64_t expired = 0;
};

// A limit's slots at one node or in the cluster. With `per: key`, counts are sums over the keys
// that are in use.
struct SlotsStatus {
  std::string limit;
  std::uint64_t allowed = 0;  // the present limit
  std::uint64_t in_use = 0;
  std::uint64_t unknown = 0;  // of those: counted since a crash, perhaps not in use
  std::uint64_t waiting = 0;
  std::uint64_t keys = 0;
  bool pinned = false;  // by an override
  Duration latency{0};  // smoothed time from admission to settlement; the largest of the keys
  SlotTotals totals;

  // Adds another key, shard or node.
  void add(const SlotsStatus& other);
};

}  // namespace brigade::node
