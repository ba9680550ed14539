// Limits whose burst changes: what was admitted since each lowering is judged by itself (protocol
// 2.4).
#include <algorithm>

#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"

namespace brigade::sim {

// Several changes may be applied at once: what was in force in between counts.
void World::note_bursts(const node::Replica& replica, raft::Index since) {
  const raft::Log& log = replica.core().log();
  for (raft::Index i = std::max(since.next(), log.first()); i <= log.applied(); i = i.next()) {
    node::Command command;
    const raft::Entry& entry = log.at(i);
    const bool known = entry.kind == raft::EntryKind::kCommand && !entry.data.empty() &&
                       codec_.decode(entry.data.view(), command);
    if (const auto* ahead = known ? std::get_if<node::SpendAhead>(&command) : nullptr) {
      note_windows(replica.store().shard(), *ahead);
    }
    if (const auto* change = known ? std::get_if<node::Configure>(&command) : nullptr) {
      for (const bucket::LimitSpec& spec : change->limits) {
        passing_[spec.name] = std::max(passing_[spec.name], spec.burst);
      }
      std::for_each(change->keys.begin(), change->keys.end(),
                    [&](const node::KeyChange& key) { note_key(key); });
    }
  }
}

// Nothing where nobody decides, or where its leader is just changing it.
std::optional<Tokens> World::burst_in_force(const Watched& one) const {
  if (one.ledger != nullptr) {
    return one.ledger->effective_burst();
  }
  if (const auto strict = one.applied_ledgers->strict.find(one.at_home);
      strict != one.applied_ledgers->strict.end()) {
    return strict->second.burst;
  }
  std::optional<Tokens> most;
  for (const Decider& decider : deciders_[one.home.value()]) {
    if (decider.replica->owned()->changing(one.id.limit, one.id.key)) {
      return std::nullopt;
    }
    const node::ConfigRecord* config = decider.replica->store().policy_of(one.id.limit, one.id.key);
    const Tokens burst = config == nullptr ? Tokens{} : config->spec.burst;
    most = std::max(burst, most.value_or(burst));
  }
  return most;
}

// `phi`: what could be spent of it now. Returns what everything since the beginning is judged by.
Tokens World::check_lowerings(const Watched& one, Tokens phi, base::Rate rate, Tokens slack) {
  const auto first = first_bursts_.find(specs_[one.spec].name);
  if (first == first_bursts_.end()) {
    return specs_[one.spec].burst;
  }
  auto known = bursts_.find(one.bucket);
  if (known == bursts_.end()) {
    const Bursts begun{.in_force = first->second, .most = first->second, .lowerings = {}};
    known = bursts_.emplace(one.bucket, begun).first;
  }
  Bursts& bursts = known->second;
  const Tokens now = burst_in_force(one).value_or(bursts.in_force);
  const auto passing = passing_.find(specs_[one.spec].name);
  const Tokens most = passing == passing_.end() ? now : std::max(now, passing->second);
  bursts.most = std::max(bursts.most, most);
  if (totals_.events % 64 == 0) {
    // Once they are level, the older V says nothing that the next one does not say more strictly.
    const auto same = std::adjacent_find(
        bursts.lowerings.begin(), bursts.lowerings.end(), [&](Lowering& older, Lowering& next) {
          return older.queue.level(now_, rate) == next.queue.level(now_, rate);
        });
    if (same != bursts.lowerings.end()) {
      bursts.lowerings.erase(same);
    }
  }
  for (Lowering& lowering : bursts.lowerings) {
    lowering.most = std::max(lowering.most, most);
    const Tokens over = lowering.queue.level(now_, rate) + phi - lowering.most;
    if (over > slack) {
      fail(one.id.limit + " " + one.bucket.key + " had " + std::to_string(over.as_double()) +
           " tokens too many after its burst was lowered");
    }
  }
  // A strict decision may be told long after it was logged, and would count for the wrong V.
  if (now < bursts.in_force && !one.applied_ledgers->strict.contains(one.at_home)) {
    bursts.lowerings.push_back({.most = now, .queue = VirtualQueue()});
  }
  bursts.in_force = now;
  return bursts.most;
}

void World::charged(const Bucket& bucket, Tokens cost) {
  queues_[bucket].add(now_, cost);
  auto& [at, sum] = charged_now_[bucket];
  sum = (at == now_ ? sum : Tokens{}) + cost;
  at = now_;
}

// Nothing is admitted while a bucket is in debt (protocol 6.12): then V is above the burst.
void World::check_debt(const Bucket& bucket) {
  const bucket::LimitSpec* spec = spec_of(bucket.limit);
  VirtualQueue& queue = queues_[bucket];
  if (spec == nullptr || !spec->charges || queue.late()) {
    return;
  }
  const auto charged = charged_now_.find(bucket);
  const bool just_now = charged != charged_now_.end() && charged->second.first == now_;
  const Tokens over =
      queue.level(now_, spec->rate) - spec->burst - (just_now ? charged->second.second : Tokens{});
  if (over > Tokens::micro(static_cast<std::int64_t>(totals_.events) + 16)) {
    fail(bucket.limit + " " + bucket.key + " admitted while it was " +
         std::to_string(over.as_double()) + " tokens in debt");
  }
}

void World::spent(const Bucket& bucket, Tokens cost) {
  queues_[bucket].add(now_, cost);
  check_debt(bucket);
  check_window(bucket);
  if (const auto known = bursts_.find(bucket); known != bursts_.end()) {
    for (Lowering& lowering : known->second.lowerings) {
      lowering.queue.add(now_, cost);
    }
  }
}

}  // namespace brigade::sim
