// The requests that wait for a slot of one limit or key (protocol 9.6).
//
// Threads: single-threaded (owner: SlotPool). Choosing the next request takes one step for each
// class and tenant that waits; everything else is O(log n).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "node/types/messages.h"

namespace brigade::node {

// A request and the node that sent it.
struct SlotRequest {
  NodeId from;
  DecisionRequest request;
};

class SlotQueue {
 public:
  // Nodes repeat a waiting request every 200 ms. One that is silent for this long is dropped.
  static constexpr Duration kSilence = base::seconds(1);

  // How many slots the tenant has, or nothing if its class or its share forbids another.
  using Standing =
      std::function<std::optional<std::uint32_t>(bucket::Permille reserved, std::uint64_t tenant)>;

  // Adds the request, or renews the one with its id, which keeps its place.
  void push(SlotRequest waiter, bucket::Permille reserved, TimePoint now);
  void erase(const KeyHash& id);
  // Takes out the request that gets the next slot, with its waiting times as of `now`.
  std::optional<SlotRequest> pop_next(const Standing& standing, TimePoint now);
  // Takes out a request whose wait is over. Silent ones are dropped on the way.
  std::optional<SlotRequest> pop_overdue(TimePoint now);

  [[nodiscard]] bool contains(const KeyHash& id) const { return waiters_.contains(id); }
  [[nodiscard]] std::size_t size() const { return waiters_.size(); }
  [[nodiscard]] TimePoint next_deadline() const {
    return deadlines_.empty() ? base::kNever : deadlines_.begin()->first;
  }
  template <class Visit>
  void visit(const Visit& each) const {
    for (const auto& [id, waiter] : waiters_) {
      each(waiter.asked);
    }
  }

 private:
  struct Place {
    bucket::Permille reserved = 0;
    std::uint64_t tenant = 0;
    TimePoint since;
    KeyHash id;
    friend auto operator<=>(const Place&, const Place&) = default;
  };
  struct Waiter {
    SlotRequest asked;
    Place place;
    TimePoint until;     // the end of its wait
    TimePoint deadline;  // that, or the end of kSilence
  };

  SlotRequest take(const KeyHash& id, TimePoint now);

  std::map<KeyHash, Waiter> waiters_;
  std::set<Place> places_;
  std::set<std::pair<TimePoint, KeyHash>> deadlines_;
};

}  // namespace brigade::node
