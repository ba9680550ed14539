// The requests that a shard's leader cannot decide yet. Each has one reason, which sets its
// deadline.
//
// Threads: single-threaded (owner: ShardLeader). Limits: kMost requests for each reason; others are
// dropped, and their nodes repeat them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "node/owner/held_requests.h"

namespace brigade::node {

// What a request waits for.
enum class Wait : std::uint8_t {
  kLog,       // authority, or a chunk of its key
  kChange,    // the end of its limit's change; nothing is logged for it meanwhile
  kRecall,    // its key's advances
  kCounters,  // of a quota: a window, a handover or authority
  kQueue,     // the places of its bucket's queue, after a Handover
  kRefill,    // the first tokens of its bucket, after a crash
};

class WaitingRequests {
 public:
  static constexpr std::size_t kMost = 8192;

  explicit WaitingRequests(HeldRequests for_log);

  // Requires: no copy of the request waits.
  void add(Wait reason, NodeId from, HeldRequest held);
  void remove(NodeId from, Ticket ticket);
  // Removes the requests with this reason, or only those of `key`. Returns the ones whose deadline
  // has not passed.
  [[nodiscard]] HeldRequests take(Wait reason, base::TimePoint now, const KeyHash* key = nullptr);
  // The same, whatever their deadlines.
  [[nodiscard]] HeldRequests take_all(Wait reason);

  [[nodiscard]] const HeldRequests& of(Wait reason) const { return all_[index_of(reason)]; }
  [[nodiscard]] bool any(Wait reason) const { return !of(reason).empty(); }
  // Whether a copy from the same round of this request waits.
  [[nodiscard]] bool has_round_of(NodeId from, const DecisionRequest& request) const;

 private:
  static constexpr std::size_t index_of(Wait reason) { return static_cast<std::size_t>(reason); }

  std::array<HeldRequests, 6> all_;  // by reason
};

}  // namespace brigade::node
