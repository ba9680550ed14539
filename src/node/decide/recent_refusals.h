// Remembers which buckets refused a request in the last second, so that a request of several limits
// can ask them first (protocol 6.10). It is only a hint: a bucket that collides with another in the
// table is forgotten early.
//
// Threads: single-threaded (owner: MultiAcquires). Memory: 64 KiB from the first refusal on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/time.h"
#include "node/types/key_space.h"

namespace brigade::node {

class RecentRefusals {
 public:
  static constexpr base::Duration kRemembered = base::seconds(1);

  void add(const KeyHash& bucket, base::TimePoint now) {
    slots_.resize(kSlots);
    last_until_ = now + kRemembered;
    slots_[bucket.low % kSlots] = {.tag = bucket.high, .until = last_until_};
  }
  [[nodiscard]] bool empty(base::TimePoint now) const {
    return slots_.empty() || now >= last_until_;
  }
  [[nodiscard]] bool contains(const KeyHash& bucket, base::TimePoint now) const {
    if (empty(now)) {
      return false;
    }
    const Slot& slot = slots_[bucket.low % kSlots];
    return slot.tag == bucket.high && now < slot.until;
  }

 private:
  static constexpr std::size_t kSlots = 4096;
  struct Slot {
    std::uint64_t tag = 0;
    base::TimePoint until{};
  };

  std::vector<Slot> slots_;
  base::TimePoint last_until_{};
};

}  // namespace brigade::node
