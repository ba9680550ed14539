// What goes wrong by chance: crashes, stops, partitions, pauses.
#include <algorithm>
#include <functional>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

constexpr Duration kDownMax = base::seconds(8);
constexpr Duration kLeaderDownMax = base::seconds(2);
constexpr Duration kCutMax = base::seconds(10);
constexpr Duration kPauseMax = base::seconds(6);

}  // namespace

void World::every(Duration mean, const std::function<void()>& act) {
  if (mean > Duration::zero()) {
    at(now_ + exponential(mean), [this, mean, act] {
      if (!well_) {
        act();
        every(mean, act);
      }
    });
  }
}

void World::end_faults() {
  well_ = true;
  config_.faults = Faults{};
  for (const auto& machine : machines_) {
    machine->cut = false;
    machine->deaf_to.clear();
    machine->late = Duration{0};
    machine->paused_until = now_;
    restart(machine->number);
    if (machine->stopping) {
      // It was told to stop, and may take its time for it.
      at(now_ + base::seconds(4), [this, &machine] { start_again(machine->number); });
    }
  }
}

Duration World::some(Duration most) {
  return Duration(static_cast<std::int64_t>(rng_.below(static_cast<std::uint64_t>(most.count()))));
}

void World::inject_faults() {
  const auto pick = [this] { return static_cast<std::size_t>(rng_.below(machines_.size())); };
  every(config_.faults.crash_every, [this, pick] {
    const std::size_t victim = pick();
    if (machines_[victim]->node) {
      crash(victim);
      at(now_ + some(kDownMax), [this, victim] { restart(victim); });
    }
  });
  every(config_.faults.leader_crash_every, [this] {
    crash_leader(node::ShardId(static_cast<std::uint32_t>(rng_.below(config_.shards))));
  });
  every(config_.faults.stop_every, [this, pick] {
    const std::size_t stopped = pick();
    stop(stopped);
    at(now_ + some(kDownMax), [this, stopped] { restart(stopped); });
  });
  every(config_.faults.partition_every, [this, pick] {
    const std::size_t machine = pick();
    const std::size_t other = pick();
    const bool one_way = rng_.below(2) == 0;
    cut(machine, one_way ? std::optional(other) : std::nullopt, some(kCutMax));
  });
  every(config_.faults.pause_every, [this, pick] {
    const std::size_t machine = pick();
    pause(machine, some(kPauseMax));
  });
}

void World::cut(std::size_t number, std::optional<std::size_t> from, Duration lasts) {
  Machine& machine = *machines_[number];
  if (from) {
    machine.deaf_to.insert(*from);
  } else {
    machine.cut = true;
  }
  at(now_ + lasts, [&machine, from] {
    if (from) {
      machine.deaf_to.erase(*from);
    } else {
      machine.cut = false;
    }
  });
}

void World::cut_region(std::size_t number, Duration lasts) {
  const std::size_t region = machines_[number]->region;
  for (const auto& one : machines_) {
    for (const auto& other : machines_) {
      if ((one->region == region) != (other->region == region)) {
        cut(one->number, other->number, lasts);
      }
    }
  }
}

void World::pause(std::size_t number, Duration lasts) {
  machines_[number]->paused_until = std::max(machines_[number]->paused_until, now_ + lasts);
  machines_[number]->stood_still = std::max(machines_[number]->stood_still, lasts);
}

void World::crash_leader(node::ShardId shard) {
  if (const auto victim = leader(shard)) {
    crash(*victim);
    at(now_ + some(kLeaderDownMax), [this, victim] { restart(*victim); });
  }
}

void World::isolate(std::size_t number, bool cut) {
  machines_[number]->cut = cut;
}

void World::hang_disk(std::size_t machine, Duration lasts) {
  machines_.at(machine)->disk_hangs_until = now_ + lasts;
}

void World::lose(std::size_t number, std::uint32_t permille) {
  machines_[number]->loss_permille = permille;
}

void World::slow_disk(std::size_t machine, Duration more) {
  machines_.at(machine)->slow_disk = more;
}

}  // namespace brigade::sim
