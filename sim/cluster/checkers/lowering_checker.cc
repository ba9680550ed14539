#include "sim/cluster/checkers/lowering_checker.h"

#include <algorithm>

namespace brigade::sim {

void LoweringChecker::spent(const Bucket& bucket, Tokens cost) {
  if (const auto known = bursts_.find(bucket); known != bursts_.end()) {
    for (Lowering& lowering : known->second.lowerings) {
      lowering.queue.add(scene_.now(), cost);
    }
  }
}

void LoweringChecker::restart(const Bucket& bucket) {
  if (const auto known = bursts_.find(bucket); known != bursts_.end()) {
    for (Lowering& lowering : known->second.lowerings) {
      lowering.queue.restart(scene_.now());
    }
  }
}

void LoweringChecker::note_burst(const std::string& limit, Tokens burst) {
  Tokens& passing = passing_[limit];
  passing = std::max(passing, burst);
}

// Nothing where nobody decides, or where its leader is just changing it.
std::optional<Tokens> LoweringChecker::burst_in_force(const Watched& one) const {
  if (one.ledger != nullptr) {
    return one.ledger->effective_burst();
  }
  if (const auto strict = one.applied_ledgers->strict.find(one.at_home);
      strict != one.applied_ledgers->strict.end()) {
    return strict->second.burst;
  }
  std::optional<Tokens> most;
  for (const Decider& decider : view_.deciders(one.home)) {
    if (decider.replica->owned()->changing(one.id.limit, one.id.key)) {
      return std::nullopt;
    }
    const node::ConfigRecord* config = decider.replica->store().policy_of(one.id.limit, one.id.key);
    const Tokens burst = config == nullptr ? Tokens{} : config->spec.burst;
    most = std::max(burst, most.value_or(burst));
  }
  return most;
}

Tokens LoweringChecker::check(const Watched& one, Tokens phi, base::Rate rate, bool late) {
  const auto first = limits_.first_burst(one.spec);
  if (!first) {
    return limits_.spec(one.spec).burst;
  }
  auto known = bursts_.find(one.bucket);
  if (known == bursts_.end()) {
    const Bursts begun{.in_force = *first, .most = *first, .lowerings = {}};
    known = bursts_.emplace(one.bucket, begun).first;
  }
  Bursts& bursts = known->second;
  const Tokens now = burst_in_force(one).value_or(bursts.in_force);
  const auto passing = passing_.find(limits_.spec(one.spec).name);
  const Tokens most = passing == passing_.end() ? now : std::max(now, passing->second);
  bursts.most = std::max(bursts.most, most);
  if (scene_.totals().events % 64 == 0) {
    // Once they are level, the older V says nothing that the next one does not say more strictly.
    const auto same = std::adjacent_find(
        bursts.lowerings.begin(), bursts.lowerings.end(), [&](Lowering& older, Lowering& next) {
          return older.queue.level(scene_.now(), rate) == next.queue.level(scene_.now(), rate);
        });
    if (same != bursts.lowerings.end()) {
      bursts.lowerings.erase(same);
    }
  }
  for (Lowering& lowering : bursts.lowerings) {
    lowering.most = std::max(lowering.most, most);
    const Tokens over = lowering.queue.level(scene_.now(), rate) + phi - lowering.most;
    if (over > scene_.rounding()) {
      scene_.fail(one.id.limit + " " + one.bucket.key + " had " + std::to_string(over.as_double()) +
                  " tokens too many after its burst was lowered");
    }
  }
  if (now < bursts.in_force && !late) {
    bursts.lowerings.push_back({.most = now, .queue = VirtualQueue()});
  }
  bursts.in_force = now;
  return bursts.most;
}

}  // namespace brigade::sim
