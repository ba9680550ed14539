// What Waiters keeps in the record of a request that may wait.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "node/features/waiting/decide/waiting_counts.h"
#include "node/types/messages.h"

namespace brigade::node {

// Its place in the queue of one bucket.
struct WaiterPlace {
  QueuePlace told;  // kGone: it has none
  ShardId shard;
  bool is_shared = false;  // as its parts
  bool may_exist = false;  // also a refused try makes one
  bool has_turn = false;
  base::TimePoint until;  // the end of its wait
  // While the request waits for another limit, it keeps a turn for about `keeps_for`. That doubles
  // with each turn that it has given up.
  Duration keeps_for{0};
  std::uint8_t yielded = 0;
  base::TimePoint yields_at = base::kNever;

  [[nodiscard]] LedgerId ledger() const { return {.limit = told.limit, .key = told.id.key}; }
};

struct PartWait {
  base::TimePoint until = {};
  std::size_t place = 0;   // among the Waiter's; parts that name one bucket share it
  bool is_shared = false;  // by tenants, each with a limit of its own in this request
  Queueing queueing = {};  // of the present try
};

struct Waiter {
  QueueArrival arrival;
  // Its date in shared queues: when its own limits let it through.
  QueueArrival shared_arrival;
  bool awaits_own_limits = false;  // until then; it has no place in a shared queue
  base::TimePoint begun;
  base::TimePoint awaits_own_from;  // earlier than that if a draining node has said so
  bool has_moved = false;           // it has waited at another node
  bool awaits_dates = false;        // from that node, before its first try
  bool was_held = false;            // a node has counted it while its client held it
  // A quota's owner remembers a call only if it is reserved (protocol 15.8).
  bool reserves_single_limit = false;
  std::vector<WaiterPlace> places = {};  // empty until its first refusal
  std::optional<WaitingCounts::Stay> counted = {};
  Decision refusal = {};      // the last one
  TimePoint refused_at = {};  // when that try began
  base::TimePoint tried_at = {};
  base::TimePoint tries_at = base::kNever;
  std::uint8_t tries = 1;   // stops counting at its largest value
  std::uint8_t misses = 0;  // tries in a row that failed although they had their turn

  [[nodiscard]] QueueArrival arrival_of(const PartWait& part) const {
    return part.is_shared ? shared_arrival : arrival;
  }
};

}  // namespace brigade::node
