// The changes of limits and keys that a shard's leader has yet to propose (protocol 4.5, 4.11 and
// 6.24). They go one after the other, since each says what the leader has in memory.
//
// Threads: single-threaded (owner: ShardLeader). Limits: kMost changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "node/features/regions/leader/given_advances.h"
#include "node/leader/rotation.h"

namespace brigade::node {

class ChangeQueue {
 public:
  static constexpr std::size_t kMost = 8192;

  struct Change {
    std::optional<Requester> origin;  // nullopt: the leader's own
    Configure command;
    std::optional<std::string> mistake = {};  // why it is refused instead of proposed
  };

  // All must outlive this.
  ChangeQueue(const LeaderContext& context, OwnedBuckets& owned, GivenAdvances& advances,
              const Rotation& rotation)
      : context_(context), owned_(owned), advances_(advances), rotation_(rotation) {}

  // Returns false if the queue is full.
  bool add(const Requester& origin, Configure command, Instant now);
  // Has the overrides removed that have ended.
  void expire_overrides(std::int64_t wall_ms, ShardTime stamp, Instant now);
  // The same between two readings of the clock, for the quotas that hold requests, and before all
  // other changes. Call while requests may be waiting for it (Y3).
  void hurry_expiries(ShardTime stamp, Instant now);
  // Call with each applied command. `ledgers`: how many the store had before it.
  void look_for_quotas(const Command& command, std::size_t ledgers);
  // Queues the conversion of quotas that lack counters (protocol 6.18).
  void convert_quotas();
  // Removes the change whose turn has come. Propose or refuse it before the next call.
  [[nodiscard]] std::optional<Change> next(ShardTime stamp, Instant now);

  [[nodiscard]] const std::deque<Change>& all() const { return changes_; }
  [[nodiscard]] base::TimePoint next_deadline() const {
    return changes_.empty() || owned_.change_under_way() ? base::kNever : look_again_;
  }

 private:
  // The change of those keys that can be changed now.
  [[nodiscard]] Configure without_premature(std::vector<KeyChange> keys, ShardTime stamp,
                                            Instant now) const;
  // Winds down what must end before the first change, and returns whether it has.
  bool prepare_first(Instant now);

  const LeaderContext& context_;
  OwnedBuckets& owned_;
  GivenAdvances& advances_;
  const Rotation& rotation_;
  std::deque<Change> changes_;
  base::TimePoint look_again_ = base::kNever;
  base::TimePoint next_hurry_{};
  bool may_lack_counters_ = true;  // some quota may have to be converted
};

}  // namespace brigade::node
