// Requests that wait, and the queues in which they have their places (protocol 15).
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "bucket/limit_spec.h"
#include "node/types/reason.h"
#include "node/types/rights.h"

namespace brigade::node {

// Whether `max_waiting` holds for each bucket in the whole cluster (protocol 15.4). Its default
// does so only for slots: batches of a rate or quota may be far larger.
[[nodiscard]] inline bool bounds_whole_queue(const bucket::LimitSpec& spec) {
  return spec.has_slots() || spec.queue.max_waiting != bucket::QueueSpec().max_waiting;
}

// When a request that may wait came to its node. It names the request, and orders every queue.
struct QueueArrival {
  std::int64_t micros = 0;    // by the agreed clock; a process uses no value twice
  std::uint64_t process = 0;  // as Attempt::sender
  friend auto operator<=>(const QueueArrival&, const QueueArrival&) = default;

  explicit operator bool() const { return *this != QueueArrival(); }
};

// What one try of a waiting request adds for each of its limits.
struct Queueing {
  QueueArrival arrival;        // none: the cluster has no queues yet
  std::uint64_t group = 0;     // the same for requests that name the same buckets; 0: it names one
  std::uint16_t tries = 0;     // before this one; it wraps around
  bool is_retry = false;       // an earlier try has counted as demand
  bool has_turn = false;       // it may wait here for a spread limit's refill
  bool turn_is_paced = false;  // by the queue, so this node's pacer lets it pass
  // Of several limits: a take that is older than this when the last one admits is repeated.
  base::Duration fresh_for = base::Duration::max();
};

// The part of a DecisionRequest that is about the bucket's queue. BanAsk has the rest of its wait.
struct QueueAsk {
  QueueArrival arrival;
  std::uint64_t group = 0;
  friend bool operator==(const QueueAsk&, const QueueAsk&) = default;
};

struct PlaceId {
  KeyHash key;  // of the bucket
  QueueArrival arrival;
  friend auto operator<=>(const PlaceId&, const PlaceId&) = default;
};

// What a node says about one of its requests in one queue. The latest word stands.
struct QueuePlace {
  enum class State : std::uint8_t {
    kGone,
    kWaiting,
    kElsewhere,  // it waits for another of its limits, and holds nobody up here
  };

  PlaceId id;
  State state = State::kGone;
  std::string limit = {};
  std::string key_text = {};  // as in DecisionRequest
  std::string priority = {};
  Tokens cost = {};
  std::uint64_t tenant = 0;
  std::uint64_t group = 0;
  base::Duration wait{0};      // what is left of it
  bool is_accepted = false;    // a leader has let it in, so it is not judged as a newcomer again
  Tokens paced = {};           // the client's cost, if `cost` is a capped price (protocol 10.1)
  bool was_elsewhere = false;  // of one that moves: it waited in a shared queue, and not here

  // Its node drains, and its client may ask another node within `wait` (protocol 15.3).
  [[nodiscard]] bool is_moving() const {
    return state == State::kGone && wait > base::Duration::zero();
  }
};

// The calls that one client holds for the same buckets (protocol 15.10). In a message, the lines of
// a group are neighbours, and replace the earlier ones.
struct HeldLine {
  static constexpr std::size_t kMostOfGroup = 64;
  static constexpr base::Duration kLasts = base::seconds(3);

  std::uint64_t group = 0;
  std::uint32_t calls = 0;  // 0: the group has no lines
  Tokens cost = {};
  Tokens sent = {};  // in a node's first line: the cost of the group's requests that wait there
  std::uint32_t fresh = 0;    // of its calls, which have only just come
  std::uint32_t settled = 0;  // in a first line: all other calls and requests of the group there
  base::Duration age{0};      // since its node told it
  // The bucket that they wait for, and their class there. Zero: it is a shared limit's, and their
  // tenant's own limit may hold them back for longer.
  KeyHash key = {};
  bucket::Permille reserved = 0;
};

// Sent whenever places have changed, and every 200 ms while the node has any.
struct QueueUpdate {
  static constexpr std::size_t kMost = 512;

  ShardId shard;
  std::uint64_t process = 0;
  std::uint64_t number = 0;    // ascends; a leader ignores one that another has overtaken
  base::Duration farthest{0};  // the sender's longest round trip
  std::vector<QueuePlace> places = {};
  std::vector<HeldLine> held = {};
};

// What a leader has to tell one process.
struct QueueNews {
  enum class Word : std::uint8_t { kTurn, kHopeless, kFull };
  struct One {
    PlaceId id;
    Word word = Word::kTurn;
  };

  ShardId shard;
  std::uint64_t process = 0;
  bool elsewhere = false;  // not the leader: ask `leader`
  NodeId leader = {};
  std::uint64_t era = 0;                  // if it changes, the leader lacks the earlier places
  std::vector<std::uint64_t> heard = {};  // numbers of updates
  std::vector<One> words = {};
  std::vector<HeldLine> held = {};  // of other processes, for the groups that this one has told of
};

// Tells all nodes that requests wait for a spread limit, so that no newcomer takes their tokens.
struct QueueNotice {
  std::string limit;
  std::uint64_t number = 0;       // ascends, also from term to term
  base::Duration lasts{0};        // zero: nobody waits any more
  bucket::Permille reserved = 0;  // of the highest class that waits; higher ones may pass
  Tokens cost = {};               // of that class's requests
  Tokens held = {};               // the cost of the calls that clients hold behind them
};

// A draining node tells all others the dates of its requests that name a shared limit.
struct WaitersMoved {
  static constexpr std::size_t kMost = 4096;
  struct One {
    std::uint64_t group = 0;
    std::int64_t arrival = 0;         // as QueueArrival::micros
    std::int64_t shared_arrival = 0;  // 0: it still waits for its own limits
  };

  std::vector<One> all;
};

// In a Handover: the next leader awaits these places before it decides the bucket.
struct HandedQueue {
  LedgerId ledger;
  std::uint32_t waiting = 0;
};

// The requests that wait for one limit at one node.
struct WaitReport {
  std::uint32_t waiting = 0;
  base::Duration longest{0};  // so far, of those
  friend bool operator==(const WaitReport&, const WaitReport&) = default;
};

}  // namespace brigade::node
