// Calendar windows under wall clocks that jump: each is admitted one burst, however often a clock
// shows that it begins (protocol 6.13).
#include <utility>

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
    if (now_ >= machine->paused_until) {
      const Duration shown = now_.time_since_epoch() + machine->wall_ahead;
      show_wall_clock(*machine, kSomeTimeMs + shown / base::milliseconds(1) * kDayMs /
                                                  (day / base::milliseconds(1)));
    }
  }
  at(now_ + kLookEvery, [this, day] { run_wall_clocks(day); });
}

void World::set_wall_clocks(std::int64_t wall_ms) {
  for (const auto& machine : machines_) {
    show_wall_clock(*machine, wall_ms);
  }
}

void World::show_wall_clock(Machine& machine, std::int64_t wall_ms) {
  machine.wall_clock = {.read_ms = wall_ms, .read_at = clock(machine).slow};
  if (machine.node) {
    machine.node->wall_clock(wall_ms, clock(machine));
    settle(machine);
  }
}

// What is spent of a window that has ended by its owner's clock comes on top of the next quota.
void World::check_window(const Bucket& bucket) {
  const bucket::LimitSpec* spec = spec_of(bucket.limit);
  if (spec == nullptr || !spec->has_windows()) {
    return;
  }
  const node::KeySpace keys(bucket.limit);
  const node::KeyHash key = keys.hash(bucket.key);
  for (const auto& machine : machines_) {
    const Process& process = std::as_const(*machine).node;
    if (!process || !machine->wall_clock.known()) {
      continue;
    }
    const Instant now = clock(*machine);
    const auto replica = process->replicas().find(keys.home(key, config_.shards));
    if (replica == process->replicas().end() || replica->second->owned() == nullptr ||
        !replica->second->owned()->in_authority(now)) {
      continue;
    }
    const auto* logged = replica->second->store().buckets().find(bucket.limit, key);
    const auto shown = bucket::window_at(spec->window, machine->wall_clock.ms_at(now));
    if (logged != nullptr && logged->window < shown.begins_ms) {
      fail(machine->name + " admitted of " + bucket.limit + " in a window that it has not logged");
    }
  }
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
