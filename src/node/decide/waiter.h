// One request that may wait, between its tries. Only waiters.cc uses it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/types/messages.h"

namespace brigade::node {

// Its place in the queue of one bucket.
struct WaiterPlace {
  QueuePlace told;  // kGone: it has none
  ShardId shard;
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

struct Waiter {
  // One limit of the request.
  struct Part {
    AcquireRequest request;  // without its texts
    std::string limit;
    std::string key;
    std::string priority;
    std::string id;
    std::string slot_name;
    std::string call;
    base::TimePoint until;
    std::size_t place = 0;
    Queueing queueing = {};

    // As it is tried now. The views point into this.
    [[nodiscard]] AcquireRequest request_at(base::TimePoint now) const {
      AcquireRequest one = request;
      one.limit = limit;
      one.key = key;
      one.priority = priority;
      one.id = id;
      one.slot_name = slot_name;
      one.call = call;
      one.wait = std::max(Duration::zero(), until - now);
      one.queueing = &queueing;
      return one;
    }
  };

  Ticket ticket = 0;
  QueueArrival arrival;
  base::TimePoint begun;
  bool is_several = false;
  // Its only limit is a reservation until it is answered, as each of several is.
  bool is_held = false;
  std::vector<Part> parts = {};
  std::vector<WaiterPlace> places = {};  // empty until its first refusal
  std::size_t awaited = 0;               // the place whose turn it waits for
  std::optional<LedgerId> counted = {};  // in WaitingCounts
  Decision refusal = {};                 // the last one
  base::TimePoint tried_at = {};
  base::TimePoint tries_at = base::kNever;
  bool is_trying = true;
  bool is_sent_away = false;
  std::uint8_t tries = 1;   // stops counting at its largest value
  std::uint8_t misses = 0;  // tries in a row that failed although they had their turn
};

}  // namespace brigade::node
