// Wall clocks, which calendar windows follow: they run fast and jump.
#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

constexpr Duration kLookEvery = base::milliseconds(300);

}  // namespace

void World::run_wall_clocks(Duration day, std::int64_t wall_ms) {
  const auto after = [&](Duration time) {
    return wall_ms +
           time / base::milliseconds(1) * bucket::kMsPerDay / (day / base::milliseconds(1));
  };
  for (const auto& machine : machines_) {
    if (rng_.below(20) == 0) {
      machine->wall_ahead = some(4 * day) - 2 * day;
    } else if (rng_.below(8) == 0) {
      machine->wall_ahead = Duration{0};
    }
    if (now_ >= machine->paused_until) {
      show_wall_clock(*machine, after(machine->wall_ahead));
    }
  }
  at(now_ + kLookEvery, [this, day, next = after(kLookEvery)] { run_wall_clocks(day, next); });
}

void World::set_wall_clocks(std::int64_t wall_ms) {
  for (const auto& machine : machines_) {
    show_wall_clock(*machine, wall_ms, wall_ms - machine->wall_clock.ms_at(clock(*machine)));
  }
}

void World::set_wall_clocks(const std::vector<std::int64_t>& wall_ms, std::int64_t skipped_ms) {
  for (const auto& machine : machines_) {
    show_wall_clock(*machine, wall_ms[machine->number], skipped_ms);
  }
}

void World::show_wall_clock(Machine& machine, std::int64_t wall_ms, std::int64_t skipped_ms) {
  machine.wall_clock = {.read_ms = wall_ms, .read_at = clock(machine).slow};
  if (machine.node) {
    if (skipped_ms != 0) {
      machine.node->skip_wall_time(skipped_ms, clock(machine));
    }
    machine.node->wall_clock(wall_ms, clock(machine));
    settle(machine);
  }
}

}  // namespace brigade::sim
