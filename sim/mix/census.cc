#include "sim/mix/census.h"

#include <algorithm>

#include "bucket/limit_kind.h"
#include "node/decide/throttle_limits.h"
#include "sim/cluster/machine.h"

namespace brigade::sim::mix {
namespace {

Tokens in_leases(const bucket::HeldLeases* held, Instant now) {
  Tokens sum;
  if (held != nullptr) {
    for (const bucket::HeldLeases::Lease& lease : held->leases()) {
      sum += now.fast < lease.until ? lease.left : Tokens{};
    }
  }
  return sum;
}

// In the log, the pool or the memory of a leader that may decide.
Tokens at_leader(const node::Replica& replica, const node::LedgerId& id, const std::string& text,
                 Instant now) {
  const node::OwnedBuckets* const owned = replica.owned();
  const node::TokenStore& store = replica.store();
  if (owned == nullptr || !owned->in_authority(now) || owned->change_under_way()) {
    return {};
  }
  if (const auto ledger = store.ledgers().find({.limit = id.limit, .key = {}});
      ledger != store.ledgers().end()) {
    return text.empty() ? ledger->second.pool().level : Tokens{};
  }
  const node::ConfigRecord* const policy = store.policy_of(id.limit, id.key, text);
  if (policy == nullptr
          ? !id.limit.starts_with(bucket::kImplicitNames)
          : !node::spends_tokens(policy->spec) || policy->spec.per_key == text.empty()) {
    return {};
  }
  // Nothing is decided until its record has come from another table.
  const bool moves =
      policy != nullptr &&
      !store.buckets().left_behind(policy->spec.name, id.key, store.meta().stamp).empty();
  return moves ? Tokens{} : owned->level(id, now, text);
}

Tokens spendable(const Stage& stage, const Bucket& bucket, bool with_advances) {
  const std::string name =
      bucket.limit == kThrottle
          ? node::ThrottleLimits(stage.config.key_seed).of(stage.throttle_request()).spec->name
          : bucket.limit;
  const node::LedgerId id{.limit = name, .key = stage.keys_of(name).hash(bucket.key)};
  const node::ShardId shard = stage.shard_of(bucket);
  Tokens sum;
  for (std::size_t i = 0; i < stage.world.machines(); ++i) {
    const Machine& machine = stage.world.machine(i);
    if (!machine.node) {
      continue;
    }
    const Instant now = machine.clock(stage.world.now());
    if (const auto found = machine.node->replicas().find(shard);
        found != machine.node->replicas().end()) {
      sum += std::max(Tokens{}, at_leader(*found->second, id, bucket.key, now));
    }
    if (const node::SharedLimit* limit =
            bucket.key.empty() ? machine.node->bucket({.limit = name, .key = {}}) : nullptr) {
      sum += (limit->share().valid(now) ? limit->share().level_at(now) : Tokens{}) +
             in_leases(&limit->held(), now);
    }
    sum += in_leases(machine.node->key_borrower().held(id.key), now);
    sum += with_advances ? machine.node->advances().spendable(id.key, now.fast) : Tokens{};
  }
  return sum;
}

}  // namespace

std::string find_excess(Stage& stage) {
  for (auto& [bucket, key] : stage.keys) {
    const double most =
        stage.limits.contains(bucket.limit) ? key.most_spendable() : model::kEndless;
    if (most == model::kEndless) {
      continue;
    }
    const double held = spendable(stage, bucket, !key.may_have_outdated_advances()).as_double();
    if (held > most + model::kRounding) {
      return "at " + model::to_text(stage.conditions.now * 1000) + " ms the nodes could spend " +
             model::to_text(held) + " of " + bucket.limit + " " + bucket.key + ", and at most " +
             model::to_text(most) + " were left";
    }
  }
  return {};
}

}  // namespace brigade::sim::mix
