// Remembers which limits and keys have lately refused more slots than they granted. While no leader
// answers, this node goes on refusing those (protocol 9.5). It is only a hint: a key that collides
// with another in the table is forgotten early.
//
// Threads: single-threaded (owner: SlotClient). Memory: 32 KiB from the first refusal on.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/key_hash.h"
#include "base/time.h"

namespace brigade::node {

class SlotPressure {
 public:
  // Longer than an election takes.
  static constexpr base::Duration kRemembered = base::seconds(3);
  static constexpr base::Duration kLeastPatience = base::milliseconds(100);

  void refused(const base::KeyHash& key, base::Duration round_trip, base::TimePoint now) {
    entries_.resize(kEntries);
    Entry& entry = entries_[key.low % kEntries];
    const int before = entry.tag == key.low && now < entry.until ? entry.lead : 0;
    entry = {.tag = key.low,
             .lead = std::min(before + 1, kLeadMax),
             .round_trip = round_trip,
             .until = now + kRemembered};
  }
  void granted(const base::KeyHash& key) {
    if (!entries_.empty() && entries_[key.low % kEntries].tag == key.low) {
      int& lead = entries_[key.low % kEntries].lead;
      lead = std::max(0, lead - 1);
    }
  }
  // How long a request waits for the leader before it is refused. Nothing: it is not refused.
  [[nodiscard]] std::optional<base::Duration> patience(const base::KeyHash& key,
                                                       base::TimePoint now) const {
    if (entries_.empty()) {
      return std::nullopt;
    }
    const Entry& entry = entries_[key.low % kEntries];
    if (entry.tag != key.low || now >= entry.until || entry.lead < kLeadNeeded) {
      return std::nullopt;
    }
    return std::max(kLeastPatience, 4 * entry.round_trip);
  }

 private:
  static constexpr std::size_t kEntries = 1024;
  static constexpr int kLeadNeeded = 4;
  static constexpr int kLeadMax = 16;
  struct Entry {
    std::uint64_t tag = 0;
    int lead = 0;  // of refusals over grants
    base::Duration round_trip{0};
    base::TimePoint until{};
  };

  std::vector<Entry> entries_;
};

}  // namespace brigade::node
