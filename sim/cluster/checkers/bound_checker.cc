#include "sim/cluster/checkers/bound_checker.h"

#include <algorithm>
#include <string>

namespace brigade::sim {

void BoundChecker::watch() {
  queues_.clear();
  for (const Watched& one : view_.watched()) {
    queues_.push_back(&admissions_.queue(one.bucket));
  }
}

// A change counts from when its leader stamped it. Until somebody has applied it, it may be any
// that was ever wished.
base::Rate BoundChecker::coming_rate(const Watched& one) const {
  const auto changes = [&](const Machine* machine) {
    const node::Replica* replica = view_.replicas(*machine)[one.home.value()];
    return replica != nullptr && replica->owned() != nullptr &&
           replica->owned()->changing(one.id.limit, one.id.key);
  };
  const base::Rate fastest = limits_.fastest(one.spec);
  const auto& leaders = view_.leaders();
  return fastest > base::Rate{} && std::any_of(leaders.begin(), leaders.end(), changes)
             ? fastest
             : base::Rate{};
}

base::Rate BoundChecker::rate_of(const Watched& one) const {
  return std::max({limits_.spec(one.spec).rate, view_.policy(one).rate, coming_rate(one)});
}

void BoundChecker::count_lost_as_spent(const Watched& one, Tokens size) {
  VirtualQueue& queue = *queues_[one.number];
  const Tokens lost = size - queue.level(scene_.now(), rate_of(one)) - spendable_.all(one);
  if (lost > Tokens{}) {
    queue.add(scene_.now(), lost);
  }
}

void BoundChecker::check(const Watched& one) {
  const bucket::LimitSpec& spec = limits_.spec(one.spec);
  const base::Rate rate = rate_of(one);
  const Tokens queue = queues_[one.number]->level(scene_.now(), rate);
  const Tokens phi = spendable_.all(one);
  const bool late = queues_[one.number]->late();
  const Tokens over = queue + phi - lowerings_.check(one, phi, rate, late) - spec.debt();
  scene_.totals().worst = std::max(scene_.totals().worst, over);
  if (over > scene_.rounding()) {
    scene_.fail("W exceeds the burst of " + spec.name + " " + one.bucket.key + " by " +
                std::to_string(over.as_double()) + " tokens (queue " +
                std::to_string(queue.as_double()) + ") at " + std::to_string(scene_.elapsed_us()) +
                " us");
  }
}

}  // namespace brigade::sim
