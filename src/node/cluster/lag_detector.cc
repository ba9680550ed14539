#include "node/cluster/lag_detector.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace brigade::node {
namespace {

constexpr double kLagFactor = 4;
constexpr double kSlowSyncMs = 20;
constexpr double kSlowLoopMs = 50;
// Longer than gossip takes to tell that the others are slow too.
constexpr int kLagSamples = 4;
constexpr int kWellSamples = 10;
// Samples of so many times the least threshold count also if good ones lie between them.
constexpr double kStallFactor = 5;
// One weighs more if it is longer, but never enough by itself. They fade so slowly that a node
// which stands still for over 2 % of the time comes to be slow.
constexpr double kStallWeighsMost = 3;
constexpr double kStallFades = 1.0 / 25;
constexpr int kLongestGap = 100;
constexpr int kLoopDoublings = 7;  // Doubling keeps a hot key from chasing its shard across nodes.
constexpr base::Duration kLoopMovesKept = std::chrono::minutes(30);

// Of an even number, the higher of the middle two.
double median_of(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

double with_stall(double stalls, double value, double least) {
  const double stall = kStallFactor * least;
  return value >= stall ? stalls + std::clamp(value / (2 * stall), 1.0, kStallWeighsMost)
                        : std::max(0.0, stalls - kStallFades);
}

}  // namespace

void LagDetector::Sign::observe(double value, double least, double others, int begins_after) {
  const double threshold = std::max(least, kLagFactor * others);
  const bool lags = value >= (on ? threshold / 2 : threshold);
  against = lags == on ? 0 : against + 1;
  const double before = std::exchange(stalls, with_stall(stalls, lags ? value : 0, least));
  usual_stalls = std::min(with_stall(usual_stalls, others, least), stalls + begins_after);
  if (stalls > before) {
    gap = before > 0 ? since_stall : 0;
  }
  since_stall = stalls > before ? 0 : std::min(since_stall + 1, kLongestGap);
  const bool has_stalled = stalls > before && stalls >= begins_after + 2 * usual_stalls;
  // A node that stalls now and then stays slow until its next stall is overdue.
  if (on && against >= kWellSamples + 2 * gap) {
    *this = {};
  } else if (!on && (against >= begins_after || has_stalled)) {
    on = true;
    against = 0;
  }
}

void LagDetector::observe(LoadReport& own, std::span<const LoadReport> others,
                          base::TimePoint now) {
  std::vector<double> syncs;
  std::vector<double> loops;
  for (const LoadReport& other : others.empty() ? std::span<const LoadReport>(&own, 1) : others) {
    syncs.push_back(other.sync_ms);
    loops.push_back(other.queue_ms);
  }
  disk_.observe(own.sync_ms, kSlowSyncMs, median_of(syncs), kLagSamples);
  // A hot key makes its next leader lag, so each move doubles the wait for the next.
  loop_moves_ = now < moves_forgotten_at_ ? loop_moves_ : 0;
  loop_.observe(own.queue_ms, kSlowLoopMs, median_of(loops), kLagSamples << loop_moves_);
  const auto slow_loops =
      std::ranges::count(others, true, &LoadReport::slow_loop) + (loop_.on ? 1 : 0);
  if (slow_loops > std::exchange(slow_loops_, slow_loops)) {
    loop_moves_ = std::min(loop_moves_ + 1, kLoopDoublings);
    moves_forgotten_at_ = now + kLoopMovesKept;
  }
  own.slow_disk = disk_.on;
  own.slow_loop = loop_.on;
  syncs.push_back(own.sync_ms);
  usual_sync_ = std::chrono::duration_cast<base::Duration>(
      std::chrono::duration<double, std::milli>(std::min(median_of(syncs), 1000.0)));
}

}  // namespace brigade::node
