#include "sim/adaptive/scenario.h"

#include <algorithm>
#include <utility>

#include "adapt/round.h"
#include "sim/adaptive/dice.h"

namespace brigade::sim::adaptive {
namespace {

// The workers halve, return and double.
std::vector<Phase> steps(double demand = 2.5) {
  std::vector<Phase> phases;
  for (const double workers : {1.0, 0.5, 1.0, 2.0}) {
    phases.push_back({.demand = demand, .workers = workers});
  }
  return phases;
}

// The same steps for a quota. There are always enough workers.
std::vector<Phase> quota_steps() {
  std::vector<Phase> phases = steps();
  for (Phase& phase : phases) {
    phase.quota = std::exchange(phase.workers, 9);
  }
  return phases;
}

// One phase as usual, then two that are different.
std::vector<Phase> turns_into(const Phase& later) {
  return {{.demand = later.demand}, later, later};
}

// One different phase between two usual ones.
std::vector<Phase> passes_through(const Phase& middle) {
  return {{.demand = middle.demand}, middle, {.demand = middle.demand}};
}

class Table {
 public:
  Scenario& add(std::string name, Targets targets, std::vector<Phase> phases) {
    return rows.emplace_back(
        Scenario{.name = std::move(name), .targets = targets, .phases = std::move(phases)});
  }
  std::vector<Scenario> rows;
};

void add_steps(Table& table) {
  table.add("steps, 0.8x", {97, 90}, steps(0.8));
  table.add("steps, 2.5x", {95, 86}, steps());
  table.add("steps, 10x", {95, 85}, steps(10));
  table.add("steps, 30 nodes", {95, 84}, steps()).nodes = 30;

  Scenario& fast = table.add("steps, 5 ms", {95, 54}, steps());
  fast.work = 0.005;
  fast.phase_length = 5;
  fast.deadline = 10;

  Scenario& slow = table.add("steps, 5 s", {94, 81}, steps());
  slow.work = 5;
  slow.phase_length = 600;

  Scenario& small = table.add("steps, 4 workers", {93, 76}, steps());
  small.workers = 4;
  small.deadline = 10;

  Scenario& large = table.add("steps, 400 workers", {95, 81}, steps());
  large.workers = 400;
  large.phase_length = 10;

  Scenario& uneven = table.add("steps, heavy tail", {95, 79}, steps());
  uneven.sigma = 1.5;
  uneven.deadline = 20;

  table.add("steps, thrashing", {85, 30}, steps()).thrashing = 0.5;
  table.add("steps, 5 % errors", {94, 85}, steps()).errors = 0.05;
}

void add_services(Table& table) {
  table.add("base latency doubles, 2.5x", {94, 89}, turns_into({.delay = 1})).deadline = 10;
  table.add("base latency doubles, 0.7x", {97, 94}, turns_into({.demand = 0.7, .delay = 1}))
      .deadline = 10;
  table.add("429 near 320/s", {96, 94}, quota_steps());

  Scenario& small_quota = table.add("429 near 10/s", {90, 88}, quota_steps());
  small_quota.workers = 1;
  small_quota.phase_length = 120;

  table.add("outage", {}, passes_through({.demand = 0.8, .down = true}));

  for (const bool per_key : {true, false}) {
    const std::vector<Phase> phases = turns_into({.demand = 0.8, .work = 4});
    Scenario& five = per_key ? table.add("1 of 5 servers slow, per key", {97, 0}, phases)
                             : table.add("1 of 5 servers slow, one limit", {0, 71}, phases);
    five.servers = 5;
    five.workers = 16;
    five.deadline = 15;
    five.per_key = per_key;
  }
}

void add_clients(Table& table) {
  table.add("retry storm", {97, 87}, passes_through({.demand = 0.8, .workers = 0.5})).retries = 3;

  const Phase idle{.demand = 0.05};
  table.add("idle, then 10x", {95, 89}, {idle, idle, idle, {.demand = 10}});

  Scenario& hour = table.add("an hour of overload", {96, 89}, turns_into({}));
  hour.work = 0.5;
  hour.phase_length = 1200;

  Scenario& batches = table.add("batches of 50, 0.2x", {}, turns_into({.demand = 0.2}));
  batches.batch = 50;
  batches.deadline = 10;

  table.add("1 % of outcomes missing", {}, steps()).unreported = 0.01;
  table.add("half of outcomes missing", {}, steps()).unreported = 0.5;
  table.add("no outcomes for 30 of 70 s", {0, 82}, passes_through({.mute = true}));
}

}  // namespace

bucket::LimitSpec limit_for(const Scenario& scenario, adapt::Unit unit) {
  const std::size_t servers = scenario.per_key ? 1 : scenario.servers;
  const auto ceiling = static_cast<std::uint32_t>(10 * servers * scenario.workers);
  const base::Duration work = adapt::to_duration(scenario.work);
  bucket::LimitSpec spec;
  spec.name = kLimit;
  if (unit == adapt::Unit::kSlots) {
    spec.per_key = scenario.per_key;
    spec.in_flight = ceiling;
    spec.hold = std::min(100 * work, bucket::kHoldMax);
    spec.adapt.min_slots = 1;
    return spec;
  }
  // The burst is what the ceiling gives in one latency, and at least in 100 ms.
  spec.set_rate({.amount = base::Tokens::whole(ceiling), .period = work});
  spec.burst = spec.rate.over(std::max(work, base::milliseconds(100)));
  spec.adapt.min_rate = {.amount = base::Tokens::whole(ceiling), .period = 100 * work};
  return spec;
}

std::vector<Scenario> all_scenarios() {
  Table table;
  table.add("steady, 0.5x", {99, 95}, turns_into({.demand = 0.5}));
  add_steps(table);
  add_services(table);
  add_clients(table);
  table.add("leader crashes every 30 s", {93, 89}, turns_into({})).leader_crashes = true;
  return std::move(table.rows);
}

Scenario random_scenario(std::uint64_t number) {
  Dice dice(number);
  const auto sometimes = [&](double probability, double value, double otherwise) {
    return dice.chance(probability) ? value : otherwise;
  };
  Scenario world;
  world.name = "random world " + std::to_string(number);
  world.workers = static_cast<std::size_t>(dice.log_uniform(4, 128));
  world.work = dice.log_uniform(0.02, 5);
  world.phase_length = 200 * world.work;
  world.sigma = dice.uniform(0.2, 1.3);
  world.deadline = dice.log_uniform(8, 30);
  world.thrashing = sometimes(0.25, dice.uniform(0, 0.5), 0);
  world.errors = sometimes(0.2, dice.uniform(0, 0.03), 0);
  world.retries = dice.chance(0.25) ? 2 : 0;
  world.nodes = 3 + dice.index(3);
  world.phases.resize(4);
  for (Phase& phase : world.phases) {
    phase.demand = dice.log_uniform(0.4, 5);
    phase.workers = dice.log_uniform(0.4, 2);
    phase.work = sometimes(0.3, dice.log_uniform(0.5, 2), 1);
    phase.delay = sometimes(0.3, dice.fraction(), 0);
  }
  return world;
}

}  // namespace brigade::sim::adaptive
