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

void BoundChecker::check(const Watched& one) {
  const bucket::LimitSpec& spec = limits_.spec(one.spec);
  const base::Rate rate = std::max({spec.rate, view_.policy(one).rate, coming_rate(one)});
  const Tokens queue = queues_[one.number]->level(scene_.now(), rate);
  const Tokens phi = spendable_.all(one);
  Tokens slack = scene_.rounding();
  if (queues_[one.number]->late() && one.applied_ledgers->reservations.empty()) {
    // Strict limits mint from entries' stamps, V drains from answers: a process that stood still
    // gives all of them at once, and waits for an answer for a second.
    slack += rate.over(base::seconds(7));
  }
  const Tokens over = queue + phi - lowerings_.check(one, phi, rate, slack) - spec.debt();
  scene_.totals().worst = std::max(scene_.totals().worst, over);
  if (over > slack) {
    scene_.fail("W exceeds the burst of " + spec.name + " " + one.bucket.key + " by " +
                std::to_string(over.as_double()) + " tokens (queue " +
                std::to_string(queue.as_double()) + ") at " + std::to_string(scene_.elapsed_us()) +
                " us");
  }
}

}  // namespace brigade::sim
