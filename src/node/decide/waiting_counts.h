// How many requests wait at this node, for each limit and key, and whether another one may
// (protocol 15.4).
//
// Threads: single-threaded (owner: LocalLimits). Limits: kMost requests, and a quarter of
// `--memory-max`.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "node/types/injected_bugs.h"
#include "node/types/queues.h"

namespace brigade::node {

class WaitingCounts {
 public:
  static constexpr std::size_t kMost = 262'144;
  static constexpr std::size_t kMostOfKeys = 65'536;  // of one limit with keys

  // One request in one queue.
  struct Stay {
    LedgerId ledger;
    base::TimePoint since = {};
    std::size_t bytes = 0;
    std::size_t rooms = 1;  // times `max_waiting`; more if it comes from another node
  };

  // 0: no limit.
  explicit WaitingCounts(std::size_t memory_max = 0)
      : bytes_max_(memory_max == 0 ? SIZE_MAX : memory_max / 4) {}

  // A limit, and a key within it, gets no more places or bytes than it leaves free. So none can
  // take all.
  [[nodiscard]] bool has_room(const bucket::LimitSpec& spec, const Stay& stay, Bug bug = {}) const {
    const auto limit = limits_.find(spec.name);
    if (limit == limits_.end() || bug == Bug::kQueueOverfilled) {
      return all_.count < kMost && all_.bytes + stay.bytes <= bytes_max_;
    }
    const Use& of_limit = limit->second.use;
    const auto own = limit->second.by_key.find(stay.ledger.key);
    const Use of_key = own == limit->second.by_key.end() || !spec.per_key ? Use() : own->second;
    const std::size_t room = stay.rooms * spec.queue.max_waiting;
    if (stay.rooms > 1 && spec.has_slots() && of_key.count >= room) {
      return false;  // the leader checks only newcomers
    }
    return of_limit.count + all_.count < kMost &&
           of_key.bytes + of_limit.bytes + all_.bytes + stay.bytes <= bytes_max_ &&
           (spec.per_key && bug != Bug::kKeysShareRoom ? of_key.count + of_limit.count < kMostOfKeys
                                                       : of_limit.count < room);
  }
  void add(const Stay& stay) {
    Limit& limit = limits_[stay.ledger.limit];
    limit.since.insert(stay.since);
    for (Use* const use : {&all_, &limit.use, &limit.by_key[stay.ledger.key]}) {
      ++use->count;
      use->bytes += stay.bytes;
    }
  }
  // Requires: it was added.
  void remove(const Stay& stay) {
    Limit& limit = limits_.at(stay.ledger.limit);
    limit.since.erase(limit.since.find(stay.since));
    Use& of_key = limit.by_key.at(stay.ledger.key);
    for (Use* const use : {&all_, &limit.use, &of_key}) {
      --use->count;
      use->bytes -= stay.bytes;
    }
    if (limit.since.empty()) {
      limits_.erase(stay.ledger.limit);
    } else if (of_key.count == 0) {
      limit.by_key.erase(stay.ledger.key);
    }
  }
  [[nodiscard]] WaitReport report(std::string_view name, base::TimePoint now) const {
    const auto limit = limits_.find(name);
    if (limit == limits_.end()) {
      return {};
    }
    return {.waiting = static_cast<std::uint32_t>(limit->second.since.size()),
            .longest = std::max(base::Duration::zero(), now - *limit->second.since.begin())};
  }

 private:
  struct Use {
    std::size_t count = 0;
    std::size_t bytes = 0;
  };
  struct Limit {
    Use use;
    std::multiset<base::TimePoint> since;
    std::map<KeyHash, Use> by_key;
  };

  std::map<std::string, Limit, std::less<>> limits_;
  Use all_;
  std::size_t bytes_max_;
};

}  // namespace brigade::node
