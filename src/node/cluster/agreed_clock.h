// The wall time that a node uses: the median of its own clock and those of a few voters
// (protocol 8.9). A clock that has not answered counts as showing the last agreed time, carried
// forward. So only a majority can move that time.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/types/messages.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

class AgreedClock {
 public:
  // A clock this close to the agreed time is used as it is.
  static constexpr std::int64_t kCloseMs = 50;

  void read(std::int64_t own_ms, base::Instant now);
  [[nodiscard]] bool is_jump(std::int64_t own_ms, base::Instant now) const;
  [[nodiscard]] base::TimePoint next_round() const { return next_round_; }
  // The next round must ask all clocks: there is no agreed time, or a few would move it far.
  [[nodiscard]] bool needs_all() const { return !agreed_.known() || is_disputed_; }
  struct Round {
    std::size_t others = 0;  // that count, whether or not they answer
    bool are_all = true;
    bool waits = false;              // without others, the own clock does not count alone
    std::int64_t not_before_ms = 0;  // by the log
    bool follows = false;            // the others' agreed times count, and no machine's clock
    // Until there is an agreed time: the other voters of the shards that this node has, of so many.
    std::map<ShardId, std::set<NodeId>> voters = {};
    std::size_t shards = 0;
  };
  // Send the query to those others.
  ClockQuery begin_round(const Round& round, base::Instant now);
  // Requires: has_reading().
  [[nodiscard]] ClockReply answer(const ClockQuery& query, base::Instant now) const;
  void on(NodeId from, const ClockReply& reply, base::Instant now);
  // For simulations: so much time passes at once, on the wall clocks only.
  void skip(std::int64_t ms, base::Instant now);

  [[nodiscard]] bool has_reading() const { return own_.known(); }
  [[nodiscard]] bool has_answer_of(NodeId id) const { return readings_.contains(id); }
  // Both count the own clock.
  [[nodiscard]] std::size_t answers() const { return readings_.size() + 1; }
  [[nodiscard]] std::size_t clocks() const { return round_.others + 1; }
  [[nodiscard]] WallClock time(base::Instant now) const;
  // The median itself, which differs less from node to node than time() does.
  [[nodiscard]] std::int64_t micros(base::Instant now) const {
    const WallClock& clock = agreed_.known() ? agreed_ : own_;
    return clock.read_ms * 1000 + (now.slow - clock.read_at) / std::chrono::microseconds(1);
  }
  // How far the own clock is ahead.
  [[nodiscard]] std::int64_t offset_ms(base::Instant now) const;
  // To the farthest of the nodes that answer, when nothing is queued.
  [[nodiscard]] base::Duration round_trip() const;

 private:
  // Nullopt: it needs more readings.
  [[nodiscard]] std::optional<std::int64_t> first_time(base::Instant now);
  [[nodiscard]] bool shows_own_time(NodeId id, base::Instant now) const;
  [[nodiscard]] std::vector<ShardId> unanimous_shards(base::Instant now) const;
  // The own time, once all voters of all shards have shown it for a while.
  [[nodiscard]] std::optional<std::int64_t> time_of_voters(base::Instant now);
  void take_median(base::Instant now);

  WallClock own_;
  WallClock agreed_;
  Round round_;
  bool is_disputed_ = false;
  bool alone_ = false;
  std::map<NodeId, WallClock> readings_;  // of this round
  std::map<NodeId, base::Duration> round_trips_;
  std::map<NodeId, std::vector<ShardId>> unanimous_;  // as others told before the first time
  base::TimePoint unanimous_at_ = base::kNever;
  base::TimePoint round_began_{};
  base::TimePoint majority_at_ = base::kNever;
  base::TimePoint next_round_ = base::kNever;
};

}  // namespace brigade::node
