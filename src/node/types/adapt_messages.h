// What nodes and a shard's leader tell each other about limits whose rate adapts, and about limits
// with `watch` (protocol 10). Amounts are the clients' costs, not prices.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "adapt/controller.h"
#include "adapt/rate_state.h"
#include "adapt/watch_rule.h"
#include "base/ids.h"
#include "base/time.h"
#include "bucket/limit_spec.h"

namespace brigade::node {

// Whether nodes report about this limit.
[[nodiscard]] inline bool is_reported(const bucket::LimitSpec& spec) {
  return !spec.blocked() && !spec.has_ceilings() &&
         (spec.adapts_rate() || !spec.adapt.watch.empty());
}
// Floor and ceiling in slots or in tokens per second. Requires: is_reported(spec).
[[nodiscard]] adapt::Settings reported_settings(const bucket::LimitSpec& spec);
// Where such a limit starts. Slots start uncapped, because their own controller starts low.
[[nodiscard]] double first_limit(const adapt::Settings& settings);

// What a node found when it last looked at a service.
struct WatchSample {
  std::string problem;  // why the service is missing; empty: `load` is its load
  adapt::ServiceLoad load = {};
};

// Where the controller of a rate is. It counts requests, each of the mean cost.
struct RateProgress {
  adapt::RateState controller;
  double mean_cost = 1;
};

// What a leader has learned of a limit. Nodes keep the latest and tell it to the next leader.
struct AdaptMemory {
  std::uint64_t term = 0;  // 0: nothing is known
  std::uint64_t round = 0;
  adapt::Unit unit = adapt::Unit::kRate;
  adapt::Learned learned = {};
  // Only while outcomes move a rate. A leader that gets none starts from `learned`.
  std::optional<RateProgress> progress = {};

  [[nodiscard]] bool newer_than(const AdaptMemory& other) const {
    return term != other.term ? term > other.term : round > other.round;
  }
};

struct AdaptReport {
  std::string limit;
  // The time that the counts cover. 0: they count for nothing. The node is idle and only asks for a
  // notice, or it raises an alarm with the outcomes that its next report will count.
  base::Duration span{0};
  adapt::Tally tally = {};
  double admitted_cost = 0;
  double slots = 0;  // the most that one bucket had in use, in the shards that the node leads
  std::vector<WatchSample> samples = {};  // since the last report
  AdaptMemory known = {};
  double alarm = 0;  // the part of the rate to which the node has braked; 0: this is no alarm
};
struct AdaptReports {
  base::ShardId shard;
  std::uint64_t boot = 0;
  std::uint64_t sequence = 0;  // rises within a boot, so that no report counts twice
  std::vector<AdaptReport> all = {};
};

struct AdaptNotice {
  std::string limit;
  double present = 0;  // the rate, or the cap on slots
  adapt::Reason reason = adapt::Reason::kStart;
  double portion = 1;                 // the receiver's part of the demand
  base::Duration allowed_latency{0};  // 0: not known yet
  AdaptMemory memory = {};
};
struct AdaptNotices {
  std::vector<AdaptNotice> all;
};

// What a leader knows of the service that a limit watches.
struct WatchStatus {
  enum class State : std::uint8_t {
    kUnknown,    // the leader is new, and has not heard from all nodes yet
    kUnwatched,  // no node that the leader hears has `--watch` for this name
    kMissing,    // nodes look for the service, and none finds it
    kSampled,
  };
  std::string limit;
  State state = State::kUnknown;
  std::string problem = {};      // of kUnwatched and kMissing, as a sentence for operators
  adapt::ServiceLoad load = {};  // of kSampled: each figure from the busiest watcher
  std::uint32_t watchers = 0;    // nodes that find the service
};
[[nodiscard]] std::string_view to_text(WatchStatus::State state);

}  // namespace brigade::node
