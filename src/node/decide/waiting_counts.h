// How many requests wait at this node, for each limit and key, and whether another one may
// (protocol 15.4).
//
// Threads: single-threaded (owner: LocalLimits). Limits: kMost requests.
#pragma once

#include <algorithm>
#include <cstddef>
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

  // A limit, and a key within it, gets no more places than it leaves free. So none can take all.
  [[nodiscard]] bool has_room(const bucket::LimitSpec& spec, const KeyHash& key,
                              Bug bug = {}) const {
    const auto limit = limits_.find(spec.name);
    if (limit == limits_.end() || bug == Bug::kQueueOverfilled) {
      return all_ < kMost;
    }
    const std::size_t waiting = limit->second.since.size();
    const auto own = limit->second.by_key.find(key);
    const std::size_t of_key = own == limit->second.by_key.end() ? 0 : own->second;
    return waiting + all_ < kMost &&
           (spec.per_key && bug != Bug::kKeysShareRoom ? of_key + waiting < kMostOfKeys
                                                       : waiting < spec.queue.max_waiting);
  }
  void add(const LedgerId& ledger, base::TimePoint since) {
    Limit& limit = limits_[ledger.limit];
    limit.since.insert(since);
    ++limit.by_key[ledger.key];
    ++all_;
  }
  // Requires: it was added.
  void remove(const LedgerId& ledger, base::TimePoint since) {
    Limit& limit = limits_.at(ledger.limit);
    limit.since.erase(limit.since.find(since));
    --all_;
    if (limit.since.empty()) {
      limits_.erase(ledger.limit);
    } else if (--limit.by_key.at(ledger.key) == 0) {
      limit.by_key.erase(ledger.key);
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
  struct Limit {
    std::multiset<base::TimePoint> since;
    std::map<KeyHash, std::size_t> by_key;
  };

  std::map<std::string, Limit, std::less<>> limits_;
  std::size_t all_ = 0;
};

}  // namespace brigade::node
