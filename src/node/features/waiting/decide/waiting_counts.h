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

  // One request in one queue, or the calls that clients hold for it.
  struct Stay {
    LedgerId ledger;
    base::TimePoint since = {};
    std::size_t bytes = 0;
    std::size_t rooms = 1;   // times `max_waiting`; more if a node has let it in before
    std::size_t held = 0;    // so many calls; 0: it is a request
    bool is_shared = false;  // they are a tenant's, and take no places of a shared limit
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
    const Use of_key = use_of_key(limit->second, spec, stay);
    return !is_full(spec, stay) && of_limit.count + all_.count < kMost &&
           of_key.bytes + of_limit.bytes + all_.bytes + stay.bytes <= bytes_max_ &&
           (!spec.per_key ||
            (bug == Bug::kKeysShareRoom ? of_limit.count < stay.rooms * spec.queue.max_waiting
                                        : of_key.count + of_limit.count < kMostOfKeys));
  }
  // Whether `max_waiting` refuses it.
  [[nodiscard]] bool is_full(const bucket::LimitSpec& spec, const Stay& stay) const {
    const auto limit = limits_.find(spec.name);
    if (limit == limits_.end() || (spec.per_key && !bounds_whole_queue(spec))) {
      return false;
    }
    const Use use = spec.per_key ? use_of_key(limit->second, spec, stay) : limit->second.use;
    // The leader of a key checks newcomers, but knows no held calls.
    const bool leader_checks = spec.per_key && stay.rooms == 1 && use.placed + stay.held == 0;
    return !leader_checks && use.count + use.placed >= stay.rooms * spec.queue.max_waiting;
  }
  void add(const Stay& stay) {
    Limit& limit = limits_[stay.ledger.limit];
    limit.since.insert(stay.since);
    for (Use* const use : {&all_, &limit.use, &limit.by_key[stay.ledger.key]}) {
      use->count += stay.held == 0 ? 1 : 0;
      use->bytes += stay.bytes;
      use->held += stay.held;
      use->placed += stay.is_shared ? 0 : stay.held;
    }
  }
  // Requires: it was added.
  void remove(const Stay& stay) {
    Limit& limit = limits_.at(stay.ledger.limit);
    limit.since.erase(limit.since.find(stay.since));
    Use& of_key = limit.by_key.at(stay.ledger.key);
    for (Use* const use : {&all_, &limit.use, &of_key}) {
      use->count -= stay.held == 0 ? 1 : 0;
      use->bytes -= stay.bytes;
      use->held -= stay.held;
      use->placed -= stay.is_shared ? 0 : stay.held;
    }
    if (limit.since.empty()) {
      limits_.erase(stay.ledger.limit);
    } else if (of_key.count + of_key.held == 0) {
      limit.by_key.erase(stay.ledger.key);
    }
  }
  [[nodiscard]] std::size_t held(std::string_view name) const {
    const auto limit = limits_.find(name);
    return limit == limits_.end() ? 0 : limit->second.use.held;
  }
  [[nodiscard]] WaitReport report(std::string_view name, base::TimePoint now) const {
    const auto limit = limits_.find(name);
    if (limit == limits_.end()) {
      return {};
    }
    const Use& use = limit->second.use;
    return {.waiting = static_cast<std::uint32_t>(use.count + use.held),
            .longest = std::max(base::Duration::zero(), now - *limit->second.since.begin())};
  }

 private:
  struct Use {
    std::size_t count = 0;  // of requests
    std::size_t bytes = 0;
    std::size_t held = 0;
    std::size_t placed = 0;  // those of them that count for `max_waiting`
  };
  struct Limit {
    Use use;
    std::multiset<base::TimePoint> since;
    std::map<KeyHash, Use> by_key;
  };

  static Use use_of_key(const Limit& limit, const bucket::LimitSpec& spec, const Stay& stay) {
    const auto own = limit.by_key.find(stay.ledger.key);
    return own == limit.by_key.end() || !spec.per_key ? Use() : own->second;
  }

  std::map<std::string, Limit, std::less<>> limits_;
  Use all_;
  std::size_t bytes_max_;
};

}  // namespace brigade::node
