// Calendar windows under wall clocks that jump: each is admitted one burst, however often a clock
// shows that it begins (protocol 6.13).
#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

constexpr Duration kLookEvery = base::milliseconds(300);
constexpr std::int64_t kSomeTimeMs = 1'700'000'000'000;
constexpr std::int64_t kDayMs = 86'400'000;

}  // namespace

void World::run_wall_clocks(Duration day) {
  for (const auto& machine : machines_) {
    if (rng_.below(20) == 0) {
      machine->wall_ahead = some(4 * day) - 2 * day;
    } else if (rng_.below(8) == 0) {
      machine->wall_ahead = Duration{0};
    }
    if (machine->node && now_ >= machine->paused_until) {
      const Duration shown = now_.time_since_epoch() + machine->wall_ahead;
      machine->node->wall_clock(
          kSomeTimeMs + shown / base::milliseconds(1) * kDayMs / (day / base::milliseconds(1)),
          clock(*machine));
      settle(*machine);
    }
  }
  at(now_ + kLookEvery, [this, day] { run_wall_clocks(day); });
}

// It is in the log, and was applied somewhere for the first time.
void World::note_windows(node::ShardId shard, const node::SpendAhead& entry) {
  for (const node::AheadSpend& one : entry.spends) {
    const std::string& limit = one.ledger.limit;
    if (one.window == 0) {
      continue;
    }
    std::int64_t& last = windows_[{shard, limit}];
    const bool later = last != 0 && one.window > last;
    last = std::max(last, one.window);
    if (!later) {
      continue;
    }
    ++totals_.windows;
    for (const Watched& watched : watched_) {
      if (watched.home == shard && watched.bucket.limit == limit) {
        watched.queue->restart(now_);
      }
    }
  }
}

}  // namespace brigade::sim
