// Keys that get terms of their own and lose them, and buckets that are reset (protocol 4.9, 4.10).
// Such a key is judged as a limit that changes, by itself.
#include <algorithm>
#include <utility>

#include "node/store/key_limits.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

constexpr int kKeyTries = 3;

}  // namespace

void World::change_key(const BucketProbe& of, const std::optional<bucket::KeyTerms>& terms) {
  const Bucket bucket{.limit = of.limit, .key = of.key};
  const bucket::LimitSpec limit = *spec_of(of.limit);
  const auto [own, fresh] = own_specs_.try_emplace(bucket, specs_.size());
  if (fresh) {
    own_ids_.push_back({.limit = of.limit, .key = node::KeySpace(of.limit).hash(of.key)});
    specs_.push_back(limit);
    specs_.back().name = node::KeyLimits::name_of(own_ids_.back());
  }
  bucket::LimitSpec& spec = specs_[own->second];
  first_bursts_.emplace(spec.name, spec.burst);
  const base::Rate before = spec.rate;
  if (!terms) {
    spec.rate = limit.rate;
    spec.burst = limit.burst;
  } else if (!terms->blocked()) {  // else it drains at its last rate
    spec.set_rate(terms->rate);
    spec.burst = terms->burst;
  }
  fastest_[spec.name] = std::max({fastest_[spec.name], before, spec.rate});
  if (terms) {
    insist_on(node::PutOverride{.override_ = {.limit = of.limit,
                                              .node = {},
                                              .rule = {.terms = terms, .author = {}, .reason = {}},
                                              .key = of.key}},
              kKeyTries);
  } else {
    insist_on(node::DeleteOverride{.limit = of.limit, .node = {}, .key = of.key}, kKeyTries);
  }
}

const node::ConfigRecord* World::policy_in(const node::TokenStore& store, std::size_t spec) const {
  if (spec < declared_limits_) {
    return store.limit(specs_[spec].name);
  }
  const node::LedgerId& id = own_ids_[spec - declared_limits_];
  const bool decides = node::KeySpace(id.limit).home(id.key, config_.shards) == store.shard();
  return decides ? store.policy_of(id.limit, id.key) : nullptr;
}

// What is blocked drains at its last rate.
base::Rate World::rate_in(const node::TokenStore& store, const bucket::LimitSpec& spec) {
  const auto* known =
      spec.blocked() ? store.buckets().find(spec.name, {.high = 1, .low = 0}) : nullptr;
  return known == nullptr ? spec.rate : known->keys.terms().rate;
}

void World::reset(const BucketProbe& of) {
  ask(static_cast<std::size_t>(rng_.below(machines_.size())),
      node::ResetBucket{.limit = of.limit, .key = of.key});
}

// It is in the log, and was applied somewhere for the first time.
void World::note_key(const node::KeyChange& change) {
  const auto found = keys_.find(change.id.key);
  if (found == keys_.end()) {
    return;
  }
  const Bucket& bucket = found->second;
  last_leaders_.erase(bucket);  // its leader takes no tokens with it, but the change may
  if (change.act != node::KeyChange::Act::kReset) {
    const auto& terms = change.rule.terms;
    const Tokens burst = terms && !terms->blocked() ? terms->burst : spec_of(bucket.limit)->burst;
    Tokens& passing = passing_[node::KeyLimits::name_of(change.id)];
    passing = std::max(passing, burst);
  } else if (resets_.insert(change.request).second) {
    // An operator's grant: the bucket starts anew. One that is repeated is none.
    ++totals_.resets;
    queues_[bucket].restart(now_);
    if (const auto known = bursts_.find(bucket); known != bursts_.end()) {
      for (Lowering& lowering : known->second.lowerings) {
        lowering.queue.restart(now_);
      }
    }
  }
}

}  // namespace brigade::sim
